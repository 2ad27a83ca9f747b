/**
 * Chooses the next member to restart so that it gets its new pod template. An outdated member that is unhealthy goes
 * first, without waiting, because the restart may repair it. A healthy member restarts only while all members of the
 * cluster are healthy, and therefore one at a time. Log members restart first, then replicas, and then primaries, each
 * primary after a switchover. By then, clients know the new addresses of most replicas.
 *
 * A member with a full disk counts as unhealthy but is an exception: it may still be needed for reads and deletes, and
 * it may lack the disk space to start again. It restarts only while the rest of its shard is reachable, and never while
 * it is the primary. A member that only awaits its probes needs no repair, so the rollout waits for it.
 */

/** A member as observed. */
export interface RolloutMember {
  readonly name: string;
  readonly shard: string;
  readonly role: 'primary' | 'replica' | 'log' | 'unformed';
  /** True if the member is ready, reachable and caught up. */
  readonly healthy: boolean;
  /** True if the member reports that it is ready, and only its pod's probes have yet to confirm that. */
  readonly awaitsProbes?: boolean;
  /**
   * Set if the member reports a full disk. `reachable` is true if it knows a leader and its pod is not being deleted.
   */
  readonly fullDisk?: { readonly reachable: boolean };
  /** True if its pod runs the desired template. */
  readonly current: boolean;
}

export type RolloutStep =
  | { readonly step: 'done' }
  /** Restart `member`. `switchover` requests a switchover first, if another data member can take over. */
  | { readonly step: 'restart'; readonly member: string; readonly switchover: boolean }
  /** Wait until these members are healthy. */
  | { readonly step: 'wait'; readonly unhealthy: readonly string[] };

const RESTART_ORDER = { unformed: 0, log: 1, replica: 2, primary: 3 } as const;

export function nextRolloutStep(members: readonly RolloutMember[]): RolloutStep {
  const outdated = members.filter((member) => !member.current);
  if (outdated.length === 0) return { step: 'done' };
  const broken = outdated.find((member) => !member.healthy && isSafeToRestart(member, members));
  if (broken !== undefined) return { step: 'restart', member: broken.name, switchover: false };
  const unhealthy = members.filter((member) => !member.healthy).map((member) => member.name);
  if (unhealthy.length > 0) return { step: 'wait', unhealthy };
  const [next] = outdated.toSorted(
    (one, other) =>
      RESTART_ORDER[one.role] - RESTART_ORDER[other.role] || (one.name < other.name ? -1 : 1),
  );
  const switchover =
    next.role === 'primary' &&
    members.some((other) => other.shard === next.shard && other.role === 'replica');
  return { step: 'restart', member: next.name, switchover };
}

/** True if restarting this unhealthy member does not reduce its shard's service. */
function isSafeToRestart(member: RolloutMember, members: readonly RolloutMember[]): boolean {
  if (member.fullDisk === undefined) return member.awaitsProbes !== true;
  if (member.role === 'primary') return false;
  return members
    .filter(({ shard, name }) => shard === member.shard && name !== member.name)
    .every(({ healthy, fullDisk }) => healthy || fullDisk?.reachable === true);
}
