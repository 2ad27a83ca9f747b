/**
 * The operator that leads is killed with -9 at random moments of 3 → 5 → 3 shards, under load: each change comes to its
 * end, and nothing acknowledged is lost. Only with E2E_FULL; E2E_SEED gives the moments of a former run.
 */
import { randomInt } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { Change } from './change.ts';
import { ClientPod } from './client-pod.ts';
import { memoryCluster, Namespace } from './cluster.ts';
import { underLoad } from './load.ts';
import { SYSTEM_NAMESPACE } from './setup.ts';
import { expectShards } from './shape.ts';
import { eventually, kubectl, sleep } from './shell.ts';
import { IS_FULL } from './size.ts';

const KILLS = 20;
/** How long an operator leads at most before it is killed. */
const MOST_LIFE_MS = 3000;
const SEED = Number(process.env['E2E_SEED'] ?? randomInt(2 ** 31));
/** In the operator's pod, which has no other process of Node. */
const KILL = `for p in /proc/[0-9]*; do case $(readlink $p/exe) in */node) kill -9 \${p#/proc/};; esac; done`;

function system(...words: string[]): Promise<string> {
  return kubectl(['-n', SYSTEM_NAMESPACE, ...words]);
}

/** A pod that is deleted stops in good order, and process 1 cannot be killed from within: so Node must not be it. */
async function setKillable(shareProcessNamespace: true | null): Promise<void> {
  const deployment = (await system('get', 'deployments', '-o', 'name')).trim();
  const patch = { spec: { template: { spec: { shareProcessNamespace } } } };
  await system('patch', deployment, '-p', JSON.stringify(patch));
  await system('rollout', 'status', deployment, '--timeout=180s');
}

function holder(): Promise<string> {
  return system('get', 'leases', '-o', 'jsonpath={.items[0].spec.holderIdentity}');
}

async function kill(pod: string): Promise<void> {
  // The shell may end with the container; whether it has done its work, the pod says.
  await system('exec', pod, '--', 'sh', '-c', KILL).catch(() => '');
  await eventually(`${pod} was killed`, 60_000, async () => {
    const codes = await system('get', 'pod', pod, '-o', 'jsonpath={..terminated.exitCode}');
    return codes.includes('137') ? true : undefined;
  });
  // Kubernetes would start it again after ever longer waits, and a change would get on unseen until its Lease is over.
  await system('delete', 'pod', pod, '--grace-period=1');
  const path = '/spec/holderIdentity';
  const release = JSON.stringify([
    { op: 'test', path, value: pod },
    { op: 'replace', path, value: '' },
  ]);
  const lease = (await system('get', 'leases', '-o', 'name')).trim();
  await eventually('its Lease is free', 60_000, async () =>
    (await holder()) === pod ? system('patch', lease, '--type=json', '-p', release) : true,
  );
}

describe.runIf(IS_FULL)('an operator that is killed', () => {
  const random = new Prng(SEED);
  let namespace: Namespace;
  let kills = 0;

  beforeAll(async () => {
    console.log(`e2e: E2E_SEED=${SEED}`);
    await setKillable(true);
    namespace = await Namespace.create('e2e-operator-killed');
    await namespace.apply(memoryCluster('shop', { numShards: 3 }));
    await namespace.ready('shop');
    await namespace.settled('shop');
  });

  afterAll(async () => {
    await setKillable(null);
    await namespace.drop();
  });

  /** Each direction gets its share of the kills. */
  async function reshard(numShards: number): Promise<void> {
    const change = await Change.begin(namespace, 'shop', { numShards });
    for (const most = Math.min(KILLS, kills + KILLS / 2); kills < most; kills++) {
      const pod = await eventually('one leads', 90_000, async () => (await holder()) || undefined);
      await sleep(random.below(MOST_LIFE_MS));
      if (await change.isInForce()) break;
      const [{ status }] = await Promise.all([namespace.cluster('shop'), kill(pod)]);
      const doing = status.conditions.find(({ type }) => type === 'Reconciling');
      console.log(`e2e: kill ${kills + 1}: ${doing?.message ?? 'nothing is told yet'}`);
    }
    await change.inForce();
    await expectShards(namespace, 'shop', numShards);
  }

  test(`${KILLS} times leaves no change of shards unfinished`, { timeout: 3_600_000 }, async () => {
    const pod = await ClientPod.start(namespace, { caConfigMap: 'shop-ca' });
    const load = { namespace, pod, settings: { HOST: 'shop', PACE_MS: '100' } };
    const isDone = (): boolean => kills === KILLS;
    const verdicts = await underLoad(load, 'operator killed', async () => {
      while (!isDone()) {
        await reshard(5);
        await reshard(3);
      }
    });
    for (const { violations } of verdicts) expect(violations.slice(0, 5)).toEqual([]);
  });
});
