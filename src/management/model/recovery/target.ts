/** Converts the target of a recovery to the fields of a resource, and reads the resulting plan from its status. */
import type { TargetFields } from '#api/point-in-time.ts';
import type { RecoveryTarget, ShardCut } from '#protocol/backup/archive-tasks.ts';
import { fieldAt, type KubeObject, listAt, numberAt, stringAt } from '#kube/object.ts';
import { formatTime } from './time.ts';

export interface ReplayPlan {
  readonly clusterId: string;
  readonly namespace?: string;
  readonly timeMs: number;
  readonly base: string;
  readonly cuts: readonly ShardCut[];
}

/** Omits the fields that have their defaults. */
export function targetSpec({ time, base, indexes }: RecoveryTarget): Partial<TargetFields> {
  return {
    ...(time === 'beforeFlush'
      ? { beforeFlush: true }
      : { time: time === 'latest' ? time : formatTime(time) }),
    ...(base === '' ? {} : { base }),
    ...(Object.keys(indexes).length === 0 ? {} : { indexes }),
  };
}

/** Returns true if `restoreFrom` or the spec of a Snapshot selects a past state. */
export function selectsPast(fields: unknown): boolean {
  return stringAt(fields, 'time') !== '' || fieldAt(fields, 'beforeFlush') === true;
}

/** Returns null unless the status of the Snapshot or MemoryCluster has a plan. */
export function replayPlanOf({ status }: KubeObject): ReplayPlan | null {
  const point = fieldAt(status, 'recoveryPoint') ?? fieldAt(status, 'restore', 'recoveryPoint');
  if (point === undefined) return null;
  return {
    clusterId: stringAt(point, 'clusterId'),
    namespace: stringAt(point, 'namespace'),
    timeMs: Date.parse(stringAt(point, 'time')),
    base: stringAt(point, 'base'),
    cuts: listAt(point, 'cuts').map((cut) => ({
      shard: stringAt(cut, 'shard'),
      index: numberAt(cut, 'index'),
      timeMs: Date.parse(stringAt(cut, 'time')),
    })),
  };
}
