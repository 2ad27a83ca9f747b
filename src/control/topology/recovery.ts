/**
 * Plans the recovery of a shard that has permanently lost its majority: finds the surviving members, and validates a
 * request to continue with one of them. The functions are pure, and both the operator and local mode use them.
 *
 * Only an administrator can know that the other members will not return, so recovery never starts without a request.
 * The request names the shard, the member and the last entry of that member's log, as reported here, so a wrong or
 * stale request matches no member.
 */
import type { MemberStatus, RecoverRequest } from '#protocol/admin/wire.ts';
import { truncatedList } from '#api/truncated-list.ts';
import { generationOf } from '#base/generation.ts';
import { leaderAmong } from './membership.ts';
import { type PastOwnership, slotsLeftFor } from './resharding.ts';
import type { SeenMember, ShardView } from './shard.ts';

export interface Survivor {
  readonly name: string;
  readonly status: MemberStatus;
}

export interface Remainder {
  /** The number of voters in the last known configuration. */
  readonly voters: number;
  /** The voters that respond, with the newest log first. */
  readonly survivors: readonly Survivor[];
  /** Members that cannot open their data, each with its error code. */
  readonly damaged: readonly string[];
}

type LostShard = Pick<ShardView, 'name' | 'record' | 'formation' | 'members' | 'primary'>;

/** Returns the survivors of a shard without a majority. Null if it has a leader, could elect one, or is not formed. */
export function remainderOf({ record, formation, members }: LostShard): Remainder | null {
  if (record === undefined || formation.step !== 'formed') return null;
  if (leaderAmong(members) !== null) return null;
  const answering = members.flatMap(({ name, status }) =>
    status?.formed === true && status.voters.length > 0 ? [{ name, status }] : [],
  );
  const damaged = members.flatMap(({ name, status }) =>
    status?.damage ? [`${name} (${status.damage.code})`] : [],
  );
  const [newest, ...others] = answering.toSorted(byLog);
  if (newest === undefined) return { voters: record.voters.length, survivors: [], damaged };
  const { voters } = newest.status;
  const survivors = [newest, ...others].filter(({ status }) => voters.includes(status.memberId));
  return survivors.length > voters.length / 2
    ? null
    : { voters: voters.length, survivors, damaged };
}

/** Sorts by newest log, as Raft compares logs in an election. */
function byLog({ status: one }: Survivor, { status: other }: Survivor): number {
  return (other.lastTerm ?? 0) - (one.lastTerm ?? 0) || other.lastIndex - one.lastIndex;
}

/**
 * Describes the survivors and the administrator's options, as text that follows the shard's name.
 * @param commandFor returns the command that requests a recovery with the given argument.
 */
export function describeRemainder(
  { voters, survivors, damaged }: Remainder,
  shard: string,
  commandFor: (argument: string) => string,
): string {
  const [best] = survivors;
  const damage = `has damaged data on ${truncatedList(damaged)}, which is left untouched. It `;
  const lost = `${damaged.length > 0 ? damage : ''}has lost its majority`;
  if (best === undefined && damaged.length > 0) {
    return `${lost}: no intact member answers. Bring one back, put back a copy of the damaged files and restart their member, or restore a backup into a new cluster`;
  }
  if (best === undefined) return `${lost}: none of its ${voters} voters answers`;
  const logs = survivors.map(
    ({ name, status }) =>
      `${name} (log up to entry ${status.lastIndex} of term ${status.lastTerm ?? '?'})`,
  );
  const choice =
    damaged.length > 0
      ? 'Bring back the members that are missing, or put back a copy of the damaged files. Otherwise the shard can continue with one intact member, and loses the writes that this member lacks.'
      : 'It recovers automatically when the other voters return. Only if they are permanently lost, force it to continue with one surviving member. It then loses the writes that this member lacks.';
  return `${lost}: of ${voters} voters there is only ${truncatedList(logs)}. ${choice} For ${best.name}: ${commandFor(argumentFor(shard, best))}`;
}

function argumentFor(shard: string, { name, status }: Survivor): string {
  return `${shard}/${name}:${status.lastIndex}`;
}

export type RecoveryPlan =
  | { readonly member: string; readonly request: Omit<RecoverRequest, 'orderedMs'> }
  | { readonly isDone: true }
  /** The request is invalid and can never succeed. */
  | { readonly refused: string }
  /** The request must wait. */
  | { readonly waitsFor: string };

/**
 * Validates a recovery request and returns the action to take.
 * @param argument `<shard>/<member or memberId>:<index of its last entry>`
 */
export function planRecovery(
  argument: string,
  shards: readonly LostShard[],
  past: PastOwnership,
): RecoveryPlan {
  const [, shardName = '', survivorName = '', index = ''] =
    /^([^/]+)\/([^:]+):(\d+)$/.exec(argument) ?? [];
  if (survivorName === '') return { refused: `${argument || 'nothing'} is not SHARD/MEMBER:INDEX` };
  const shard = shards.find(({ name }) => name === shardName);
  if (shard === undefined) return { refused: `there is no shard ${shardName}` };
  const isMeant = ({ name, status }: SeenMember): boolean =>
    name === survivorName || status?.memberId === survivorName;
  const named = shard.members.find(isMeant);
  if (named === undefined) return { refused: `shard ${shardName} has no member ${survivorName}` };
  const remainder = remainderOf(shard);
  if (remainder === null) {
    // The recovery may have succeeded even though its response was lost.
    const { status } = named;
    const isDone = status?.leader === status?.memberId && generationOf(status?.term ?? 0) > 0;
    return isDone ? { isDone } : { refused: `shard ${shardName} has not lost its majority` };
  }
  const survivor = remainder.survivors.find(({ name }) => name === named.name);
  if (survivor === undefined)
    return { refused: `${named.name} is not a surviving voter of shard ${shardName}` };
  const { memberId, clusterId, lastIndex, lastTerm } = survivor.status;
  if (lastIndex !== Number(index)) {
    return { refused: `the last entry of ${named.name} is ${lastIndex}, not ${index}` };
  }
  const { slots: known = [] } = past.owners.find(({ name }) => name === shardName) ?? {};
  const had = [...survivor.status.slots, ...known];
  const slots = slotsLeftFor(shardName, had, shards, past);
  if ('waitsFor' in slots) return slots;
  return {
    member: named.name,
    request: { clusterId, shard: shardName, memberId, lastIndex, lastTerm, slots: slots.slots },
  };
}
