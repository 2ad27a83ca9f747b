/** Simulates a following cluster of two shards across reconciles, for tests. */
import type { SplitCheck } from '#protocol/backup/archiver.ts';
import type { Fill } from '#control/topology/capacity.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { type Plan, plan } from '#operator/controllers/memorycluster/plan.ts';
import type { CutoverResult, ReplicatorStatus } from '#protocol/replicator/status.ts';
import type { FollowingState } from '#storage/following/state.ts';
import { after, archived, ARCHIVED_SPEC, NOW_MS } from './archived.ts';
import { changed, CLUSTER_ID, created, serving } from './observations.ts';

export const REDIS_SPEC = { follow: { redis: { host: 'redis', secretName: 'login' } } };
const STANDBY_SPEC = { ...ARCHIVED_SPEC, numShards: 2, follow: { archive: { clusterName: 'b' } } };
const POLICY = { apiVersion: 'v1', kind: 'NetworkPolicy', metadata: { name: 'shop.replicator' } };

export function replicatorStatus(more: Partial<ReplicatorStatus>): ReplicatorStatus {
  return {
    clusterId: CLUSTER_ID,
    epoch: 1,
    phase: 'following',
    findings: [],
    doneBytes: 0,
    totalBytes: 0,
    seeds: [],
    streams: [],
    lagMs: null,
    error: null,
    stopReason: null,
    ...more,
  };
}

/** Epoch 0 is a shard that has never followed. The position's time is `offset` seconds after the start. */
export function shardState(epoch: number, offset = 0): FollowingState {
  const position = { offset, timeMs: NOW_MS + offset * 1000, detail: '' };
  return { epoch, isFollowing: epoch > 0, token: '', positions: { a: position }, stopReason: null };
}

export class FollowingCluster {
  readonly states: Map<string, FollowingState>;
  readonly annotations: Record<string, string> = {};
  spec: object = {};
  previous: Observed['previous'];
  replicator: ReplicatorStatus | null = null;
  cutover: (CutoverResult & { readonly request?: string }) | null = null;
  splitCheck: SplitCheck | null = null;
  seconds = 0;
  /** The memory of each primary after the cutover check; null if they do not respond. */
  fill: Fill | null = { memoryBytes: 0, maxmemoryBytes: 0 };
  readonly #base = archived(STANDBY_SPEC, serving({ spec: { numShards: 2 } }));

  constructor(epoch: number) {
    this.states = new Map(['0001', '0002'].map((shard) => [shard, shardState(epoch)]));
    this.settle();
  }

  /** With `crashes`, the operator promotes at most one shard and writes no status. */
  reconcile(crashes = false): Plan {
    const result = plan(this.#observe(), after(this.seconds));
    for (const action of result.actions) {
      if (action.type !== 'promote-shard') continue;
      const { member, epoch, token } = action;
      const [, shard] = member.split('-');
      const state = this.states.get(shard) ?? shardState(0);
      this.states.set(shard, { ...state, epoch, token, isFollowing: false });
      if (crashes) break;
    }
    if (!crashes) this.previous = result.status;
    return result;
  }

  settle(crashAt = -1): Plan {
    for (let at = 0; at < 4; at++) this.reconcile(at === crashAt);
    return this.reconcile();
  }

  request(name: string, value: string): this {
    this.annotations[`holdfast.dev/${name}`] = value;
    return this;
  }

  result(name: string): string | undefined {
    return this.previous?.commands.findLast((run) => run.name === name)?.result;
  }

  readOnlyShards(): number {
    return [...this.states.values()].filter(({ isFollowing }) => isFollowing).length;
  }

  #observe(): Observed {
    const { annotations, fill, previous, replicator, states } = this;
    const base = this.#base;
    const { object, cluster } = created({ spec: { ...STANDBY_SPEC, ...this.spec }, annotations });
    const cutover = this.cutover && { ...this.cutover, clusterId: CLUSTER_ID, epoch: 1 };
    const members = [...base.members.keys()].map((name) => {
      const following = states.get(name.split('-')[1]) ?? shardState(0);
      return [name, changed(base, name, { following })] as const;
    });
    const fills = new Map(fill && ['0001', '0002'].map((shard) => [shard, fill]));
    return {
      ...base,
      object,
      cluster,
      previous,
      live: new Map(base.live).set('NetworkPolicy/shop.replicator', POLICY),
      members: new Map(members),
      archiver: base.archiver && {
        ...base.archiver,
        status: base.archiver.status && {
          ...base.archiver.status,
          ...(this.splitCheck && { splitCheck: this.splitCheck }),
        },
      },
      following: { replicator, problem: '', cutover, states: new Map(states), fills },
    };
  }
}
