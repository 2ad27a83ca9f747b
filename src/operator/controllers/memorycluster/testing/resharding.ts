/** Models the members of a cluster that adds and removes shards. The model executes the plan of each reconcile. */
import type { BootstrapRecord, MemberStatus, MigrationStatus } from '#protocol/admin/wire.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { ANNOTATIONS, LABELS } from '#api/names.ts';
import type { ConditionValue } from '#api/schema/blocks.ts';
import { invariant } from '#base/invariant.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import type { KubeObject } from '#kube/object.ts';
import { stringAt } from '#kube/object.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import { memberListOf } from '#operator/controllers/memorycluster/membership/member-list.ts';
import type { ObservedMember, Observed } from '#operator/controllers/memorycluster/observed.ts';
import { type Plan, plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  changed,
  CLUSTER_ID,
  created,
  NOW,
  running,
  serving,
  withApplied,
} from './observations.ts';
import { countSlots, type SlotTransfer } from '#control/topology/assignment/balance.ts';
import { totalBytes } from '#control/topology/capacity.ts';
import { divide } from '#control/topology/assignment/slot-assignment.ts';
import { slotRangeText, type SlotRange } from '#control/topology/slots.ts';
import { assignmentConfigMap } from '#operator/controllers/memorycluster/resharding/slot-assignment.ts';

export const IDLE: MigrationStatus = {
  slotsToGo: 0,
  moving: null,
  importing: 0,
  lastFailure: null,
};
/** Number of slots that migrate between two reconciles. */
const PACE = 3000;
/** Provides the state of any newly created member. */
const MADE = running({ spec: { numShards: 8, numReplicasPerShard: 0 } });

export class Cluster {
  observed: Observed;
  last: Plan;
  readonly events: string[] = [];
  /** The size of each slot's keys. */
  readonly slotBytes = new Float64Array(SLOT_COUNT).fill(1);
  /** The members' state on the volumes of a deleted cluster. */
  #disks: Observed['members'] = new Map();

  constructor(numShards: number, status: Partial<MemberStatus> = { moves: IDLE }) {
    const spec = { numShards, numReplicasPerShard: 0 };
    const records = plan(running({ spec }), NOW).actions.filter(({ type }) => type === 'create');
    const base = withApplied(serving({ spec }), records);
    const members = [...base.members.keys()].map(
      (name) => [name, changed(base, name, status)] as const,
    );
    this.observed = { ...base, members: new Map(members) };
    this.last = plan(this.observed, NOW);
  }

  desiredShards(numShards: number, more: object = {}): void {
    const spec = { numShards, numReplicasPerShard: 0, ...more };
    const { cluster, object } = created({ spec, generation: 2 });
    this.observed = { ...this.observed, cluster, object };
  }

  /** Empties every disk of a shard and deletes its bootstrap record, as an administrator would. */
  lose(shard: string): void {
    const records = new Map(this.observed.records);
    records.delete(shard);
    const live = new Map(this.observed.live);
    live.delete(`ConfigMap/shop-${shard}-identity`);
    this.#replace({ records, live });
    for (const { name, status } of this.observed.members.values()) {
      const made = MADE.members.get(name)?.status ?? null;
      if (status?.shard === shard && made !== null) this.#change(name, { ...made, moves: IDLE });
    }
  }

  /** Deletes and recreates the cluster. Only its volumes and their data remain, except those of the shard `lost`. */
  remake(numShards: number, lost = ''): void {
    const { live, members } = this.observed;
    const isKept = (name: string): boolean => !name.startsWith(`shop-${lost}-`);
    this.#disks = new Map([...members].filter(([name]) => isKept(name)));
    const claims = [...live].filter(
      ([, { kind, metadata }]) => kind === 'PersistentVolumeClaim' && isKept(metadata.name),
    );
    this.#replace({ records: new Map(), retired: new Map(), live: new Map(claims) });
    this.#replace({ previous: undefined, isAdopted: false, members: new Map() });
    this.desiredShards(numShards, { storage: { adoptClusterId: CLUSTER_ID } });
  }

  /** Plans one reconcile and executes its actions. */
  reconcile(): Plan {
    this.#appear();
    this.last = plan(this.observed, NOW);
    this.events.push(...this.last.events.map(({ reason }) => reason));
    for (const action of this.last.actions) this.#do(action);
    this.observed = { ...this.observed, previous: this.last.status };
    return this.last;
  }

  /** Reconciles until no change is in progress. */
  settle(): readonly string[] {
    const reported = new Set<string>();
    for (let round = 0; round < 100; round++) {
      const { status } = this.reconcile();
      const reconciling = condition(status, 'Reconciling');
      if (reconciling === undefined && round > 2) return [...reported];
      if (reconciling !== undefined) reported.add(`${reconciling.reason}: ${reconciling.message}`);
      const isServed = ['Ready', 'SlotsAssigned'].every(
        (type) => condition(status, type)?.status === 'True',
      );
      invariant(
        isServed,
        `all slots are served all the time: ${JSON.stringify(status.conditions)}`,
      );
    }
    throw new Error(`resharding did not finish: ${[...reported].join(', ')}`);
  }

  /** Returns the number of slots of each shard. */
  sizes(): Readonly<Record<string, number>> {
    const { shards } = this.last.status;
    return Object.fromEntries(
      shards.map(({ name, slots }) => [name, countSlots(slots.map(parse))]),
    );
  }

  names(kind: string): readonly string[] {
    const prefix = `${kind}/`;
    const keys = [...this.observed.live.keys()].filter((key) => key.startsWith(prefix));
    return keys.map((key) => key.slice(prefix.length)).toSorted();
  }

  /** Starts the pods of new StatefulSets and removes the pods of deleted ones. */
  #appear(): void {
    const { cluster, live } = this.observed;
    if (!cluster.ok) throw new Error('the spec cannot be read');
    const members = memberListOf(this.observed, cluster.value.spec).map(
      ({ name }): ObservedMember => {
        const set = live.get(`StatefulSet/${name}`);
        if (set === undefined) return { name, pod: null, status: null, error: '', peersHash: '' };
        const known = this.observed.members.get(name);
        if (known !== undefined && known.status !== null) return known;
        const made = this.#disks.get(name) ?? changed(MADE, name, { moves: IDLE });
        const path = ['spec', 'template', 'metadata', 'annotations', ANNOTATIONS.specHash];
        const pod = made.pod && { ...made.pod, ready: true, specHash: stringAt(set, ...path) };
        return { ...made, pod };
      },
    );
    this.#replace({
      members: new Map(members.map((observedMember) => [observedMember.name, observedMember])),
    });
  }

  #do(action: Action): void {
    switch (action.type) {
      case 'apply':
      case 'create':
        this.#write(action.manifest);
        return;
      case 'bootstrap':
        this.#bootstrap(action.member, action.record);
        return;
      case 'store-settings':
        this.#replace({ settings: action.settings });
        return;
      case 'put-settings': {
        const { shard } = this.#status(action.member);
        const { revision } = action.settings;
        for (const { name, status } of this.observed.members.values()) {
          if (status?.shard === shard) this.#change(name, { settingsRevision: revision });
        }
        return;
      }
      case 'put-moves':
        this.#migrate(action.member, action.to);
        return;
      case 'divide-slots': {
        const { cluster, object } = this.observed;
        if (!cluster.ok) throw new Error('the spec cannot be read');
        const { name, uid = '' } = object.metadata;
        const identity = { name, uid, namespace: 'app', clusterDomain: 'cluster.local' };
        const context = {
          ...identity,
          spec: cluster.value.spec,
          operatorNamespace: '',
          userId: 1000,
        };
        const memoryBytes = totalBytes(action.members.map((name) => this.#status(name)));
        const measured = { survey: action.survey, bytes: this.slotBytes, memoryBytes };
        this.#write(assignmentConfigMap(context, divide(action.shards, measured)));
        return;
      }
      case 'mark-retired': {
        const object = this.observed.live.get(`${action.kind}/${action.name}`);
        if (object !== undefined) this.#write(labelled(object, action.state));
        return;
      }
      case 'retire-shard': {
        const { shard, slots } = this.#status(action.member);
        invariant(slots.length === 0, 'only an empty shard is retired');
        const record = this.observed.records.get(shard);
        if (record === undefined) throw new Error(`${shard} has no record`);
        const records = new Map(this.observed.records);
        records.delete(shard);
        const retired = new Map(this.observed.retired).set(shard, record);
        this.#replace({ records, retired, retiring: new Set() });
        return;
      }
      case 'remove-member':
        this.#remove(`StatefulSet/${action.member}`);
        return;
      case 'remove-object':
        this.#remove(`${action.kind}/${action.name}`);
        return;
      default:
    }
  }

  #write(object: KubeObject): void {
    const { kind, metadata } = object;
    this.#replace({ live: new Map(this.observed.live).set(`${kind}/${metadata.name}`, object) });
    const shard = metadata.labels?.[LABELS.shard] ?? '';
    if (kind !== 'ConfigMap' || shard === '') return;
    const record = JSON.parse(stringAt(object, 'data', 'record.json')) as BootstrapRecord;
    const { records, retiring } = this.observed;
    const isAdopted = metadata.labels?.[LABELS.adopted] === 'true';
    if (isAdopted) this.#replace({ isAdopted });
    const isGoing = metadata.labels?.[LABELS.retired] === 'soon';
    this.#replace({
      records: new Map(records).set(shard, record),
      retiring: isGoing ? new Set([...retiring, shard]) : retiring,
    });
  }

  #remove(key: string): void {
    const live = new Map(this.observed.live);
    live.delete(key);
    this.#replace({ live });
  }

  #bootstrap(name: string, record: BootstrapRecord): void {
    const isPrimary = name.endsWith('-001');
    const voters = record.voters.map(({ memberId }) => memberId);
    const others = record.voters.slice(1);
    this.#change(name, {
      clusterId: CLUSTER_ID,
      formed: true,
      record,
      role: isPrimary ? 'primary' : 'log',
      ready: true,
      term: 1,
      lease: isPrimary,
      leader: voters[0],
      voters,
      quorum: true,
      slots: record.slots.map(slotRangeText),
      maxmemoryBytes: 2 ** 30,
      followers: isPrimary
        ? others.map((voter) => ({ ...voter, caughtUp: true, lostLog: false }))
        : [],
    });
  }

  /** Migrates the first slots of the first goal. */
  #migrate(member: string, to: readonly SlotTransfer[]): void {
    const [gift] = to;
    if (gift === undefined) return;
    const [[first, last]] = gift.slots;
    const end = Math.min(last, first + PACE - 1);
    const target = [...this.observed.members.values()].find(
      ({ status }) => status?.shard === gift.shard && status.role === 'primary',
    );
    if (target === undefined) throw new Error(`${gift.shard} has no primary`);
    const left = this.#status(member)
      .slots.map(parse)
      .flatMap(([from, until]): SlotRange[] => {
        if (until < first || from > end) return [[from, until]];
        const parts: SlotRange[] = [
          [from, first - 1],
          [end + 1, until],
        ];
        return parts.filter(([start, stop]) => start <= stop);
      });
    this.#change(member, { slots: left.map(slotRangeText) });
    const had = this.#status(target.name).slots;
    this.#change(target.name, { slots: [...had, slotRangeText([first, end])] });
  }

  #status(name: string): MemberStatus {
    const status = this.observed.members.get(name)?.status ?? null;
    if (status === null) throw new Error(`${name} does not run`);
    return status;
  }

  #change(name: string, status: Partial<MemberStatus>): void {
    const members = new Map(this.observed.members);
    this.#replace({ members: members.set(name, changed(this.observed, name, status)) });
  }

  #replace(change: Partial<Observed>): void {
    this.observed = { ...this.observed, ...change };
  }
}

function labelled(object: KubeObject, state: string): KubeObject {
  const { metadata } = object;
  const labels = { ...metadata.labels, [LABELS.retired]: state };
  return { ...object, metadata: { ...metadata, labels } };
}

function parse(text: string): SlotRange {
  const [first, last = first] = text.split('-').map(Number);
  return [first, last];
}

export function condition(status: MemoryClusterStatus, type: string): ConditionValue | undefined {
  return status.conditions.find((candidate) => candidate.type === type);
}
