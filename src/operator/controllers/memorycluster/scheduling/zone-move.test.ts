/** Tests moves between zones against a scheduler that ignores preferences, and a pool whose zones come and go. */
import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { scaled, SEED } from '#base/testing/seeds.ts';
import { fieldAt, listAt, stringAt } from '#kube/object.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import type { Plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  NOW,
  reasonOf,
  withChangedClaims,
} from '#operator/controllers/memorycluster/testing/observations.ts';
import {
  LOG,
  NO_ROOM,
  PRIMARY,
  REPLICA,
  SimulatedCluster,
} from '#operator/controllers/memorycluster/testing/reconciles.ts';
import { crowdedVoter, evaluateSpread } from '#control/topology/zones.ts';
import { placeholderPod, requiredNodeTerms } from './placeholder-pod.ts';
import { SEARCH_MS } from './zone-move.ts';

const CASES = scaled(8);
const ZONES = ['zone-a', 'zone-b', 'zone-c'];
const MEMBERS = [PRIMARY, REPLICA, LOG];
const POLICIES = [undefined, 'Required', 'Preferred', 'Disabled'];

const nodeIn = (zone: string): string => zone.replace('zone', 'node');

function allows(podSpec: unknown, zone: string): boolean {
  const [term] = requiredNodeTerms(podSpec);
  return [...listAt(term, 'matchExpressions'), ...listAt(term, 'matchFields')].every((rule) => {
    const isListed = listAt(rule, 'values').some((one) => one === zone || one === nodeIn(zone));
    return isListed === (stringAt(rule, 'operator') === 'In');
  });
}

/** A member stops only while the others are healthy, and loses its volume only after a placeholder has a node. */
function expectSafe({ members, placeholders }: Observed, action: Action): void {
  if (action.type !== 'mark-retired' && action.type !== 'restart-pod') return;
  const own = action.type === 'restart-pod' ? action.pod : '';
  expect(
    [...members.values()].filter(({ pod }) => pod?.ready !== true && pod?.name !== own),
  ).toEqual([]);
  if (action.type === 'restart-pod') return;
  expect([...placeholders.pods.values()]).toMatchObject([
    { spec: { nodeName: expect.any(String) } },
  ]);
}

/** A shard whose volumes are all in zone-a. Each reconcile checks the safety rules. */
class CrowdedCluster extends SimulatedCluster {
  /** The zones in which the autoscaler can provide a node. */
  pool = ['zone-a'];
  readonly volumes = new Map(MEMBERS.map((name) => [`${name}-1`, 'zone-a']));
  readonly #placeholders = new Map<string, unknown>();

  constructor(zoneSpread = 'Preferred', reclaimPolicy = 'Retain') {
    super({ topology: { zoneSpread }, storage: { reclaimPolicy } });
    for (const name of MEMBERS) this.setPod(name, { zone: 'zone-a', node: 'node-a' });
    this.observed = { ...this.observed, zones: this.pool };
    this.scheduler = (name) => {
      if (!this.#placeholders.has(name)) return {};
      const zone = this.#zoneFor(this.#placeholders.get(name));
      return zone === undefined ? NO_ROOM : { spec: { nodeName: nodeIn(zone) } };
    };
    this.#observeNodesAndVolumes();
  }

  run(count: number, crashes = false): Plan['status'] {
    const before = this.observed;
    const { actions, context, status } = this.reconcile(crashes);
    for (const action of actions) {
      if (action.type === 'create-placeholders' && context !== null) {
        for (const one of action.requests)
          this.#placeholders.set(one.name, placeholderPod(context, one)['spec']);
      }
      expectSafe(before, action);
      if (action.type === 'restart-pod') this.#schedule(action.pod.slice(0, -2));
    }
    this.#observeNodesAndVolumes();
    return count > 1 ? this.run(count - 1) : status;
  }

  #zoneFor(podSpec: unknown): string | undefined {
    const zones = [...this.volumes.values(), ...this.#reserved(), ...this.pool];
    return zones.find((zone) => allows(podSpec, zone));
  }

  #reserved(): readonly string[] {
    const nodes = [...this.observed.placeholders.pods.values()].map((pod) =>
      stringAt(pod, 'spec', 'nodeName'),
    );
    return ZONES.filter((zone) => nodes.includes(nodeIn(zone)));
  }

  #schedule(member: string): void {
    const podSpec = fieldAt(
      this.observed.live.get(`StatefulSet/${member}`),
      'spec',
      'template',
      'spec',
    );
    const claim = this.observed.members.get(member)?.pod?.claim ?? '';
    const zone = this.volumes.get(claim) ?? this.#zoneFor(podSpec);
    if (zone === undefined || !allows(podSpec, zone))
      throw new Error(`${member} was stopped and fits no node`);
    this.volumes.set(claim, zone);
    this.setPod(member, { zone, node: nodeIn(zone) });
  }

  #observeNodesAndVolumes(): void {
    const zones = [
      ...new Set([
        ...this.volumes.values(),
        ...this.#reserved(),
        ...this.observed.zones.filter((zone) => this.pool.includes(zone)),
      ]),
    ];
    this.observed = withChangedClaims({ ...this.observed, zones }, ({ metadata, ...claim }) => {
      const zone = this.volumes.get(metadata.name);
      const selected =
        zone === undefined ? {} : { 'volume.kubernetes.io/selected-node': nodeIn(zone) };
      const annotations = { ...metadata.annotations, ...selected };
      return { ...claim, metadata: { ...metadata, annotations, creationTimestamp: NOW } };
    });
  }
}

test(`after any changes of the topology and the pool, a cluster settles and can gain spread (seed ${SEED})`, () => {
  const random = new Prng(SEED);
  const someZones = (): string[] => ZONES.filter(() => random.chance(0.6));
  for (let round = 0; round < CASES; round++) {
    const initial = POLICIES[2 + random.below(2)];
    const cluster = new CrowdedCluster(initial, random.chance(0.5) ? 'Retain' : 'Delete');
    for (let step = 0; step < 6; step++) {
      cluster.pool = someZones();
      const zones = random.chance(0.3) ? someZones() : [];
      cluster.write({ topology: { zoneSpread: POLICIES[random.below(4)], zones } });
      cluster.run(1 + random.below(16), random.chance(0.3));
    }
    const reverted = cluster.write({}).run(25);
    expect(['Accepted', 'Reconciling', 'Stalled'].map((type) => reasonOf(reverted, type))).toEqual([
      'Accepted',
      '',
      '',
    ]);
    expect(cluster.observed.placeholders.pods.size).toBe(0);
    cluster.pool = ZONES;
    const spread = cluster.write({ topology: { zoneSpread: 'Required' } }).run(45);
    expect(['ZoneSpread', 'Reconciling'].map((type) => reasonOf(spread, type))).toEqual([
      'Spread',
      '',
    ]);
  }
});

test(`moves spread a shard of any size, and never choose the primary (seed ${SEED})`, () => {
  const random = new Prng(SEED);
  for (let round = 0; round < 500; round++) {
    const voters = Array.from({ length: [3, 5, 6, 7][random.below(4)] }, (_, at) => ({
      name: `${at}`,
      shard: '0001',
      kind: at === 0 || random.chance(0.5) ? ('data' as const) : ('log' as const),
      zone: ZONES[random.below(3)],
    }));
    const settled = new Set(['0']);
    for (let move = crowdedVoter(voters, '0'); move !== null; move = crowdedVoter(voters, '0')) {
      const { voter, full } = move;
      expect(settled).not.toContain(voter.name);
      settled.add(voter.name);
      const free = ZONES.filter((zone) => !full.includes(zone));
      voter.zone = free[random.below(free.length)];
    }
    expect(evaluateSpread(voters).reason).toBe('Spread');
  }
});

test.each(['Retain', 'Delete'])(
  'by default, two restarts spread a shard into zones that had no node (%s)',
  (policy) => {
    const cluster = new CrowdedCluster('Preferred', policy).write({ topology: {} });
    cluster.pool = ZONES;
    expect(cluster.run(40).availabilityMode).toBe('MultiAZ');
    expect(cluster.disruptions.filter((line) => !line.startsWith('remove'))).toEqual(
      [REPLICA, LOG].flatMap((name) => [`mark-retired ${name}-1`, `restart-pod ${name}-0`]),
    );
  },
);

test('with one zone, the search disturbs nothing and ends', () => {
  const cluster = new CrowdedCluster().write({ topology: {} });
  const status = cluster.run(5);
  expect(reasonOf(status, 'Reconciling') + reasonOf(status, 'Stalled')).toBe('');
  expect(cluster.observed.placeholders.pods.size).toBe(1);
  cluster.now = new Date(Date.parse(NOW) + SEARCH_MS).toISOString();
  cluster.run(2);
  expect(cluster.observed.placeholders.pods.size).toBe(0);
  expect(cluster.disruptions).toEqual([]);
});

test('an operator upgrade moves no member whose template 0.2.0 wrote', () => {
  const cluster = new CrowdedCluster().write({ topology: {} });
  cluster.pool = ZONES;
  for (const name of MEMBERS) {
    const podSpec = fieldAt(
      cluster.observed.live.get(`StatefulSet/${name}`),
      'spec',
      'template',
      'spec',
    );
    Reflect.deleteProperty(podSpec as object, 'topologySpreadConstraints');
  }
  cluster.run(10);
  expect(cluster.disruptions).toEqual([]);
});
