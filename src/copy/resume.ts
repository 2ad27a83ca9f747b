/** Decides whether a state file still describes both sides, so that resuming destroys no data. */
import {
  type Activity,
  activityOf,
  type Calls,
  callsBeyond,
  describeCalls,
  isComparable,
} from './activity.ts';
import type { Sides } from './client/client.ts';
import { type History, lostPrimary } from './client/history.ts';
import { type CompareOptions, compareSides } from './compare.ts';
import { RefusedError } from '#clients/redis/errors.ts';
import type { Losses } from './losses.ts';

export interface Checkpoint {
  readonly source: readonly History[];
  readonly losses: Losses | null;
  /** The target's counters at the start of the run, and the commands that the run has sent to it. */
  readonly target: Activity;
  readonly sent: Calls;
}

/** A run that is killed may have sent more of these commands than its last checkpoint has. */
const WHOLE_VALUE_WRITES = ['restore', 'unlink', 'function', 'ft.create'];
/** It also sends these, but so do applications. */
const PIECE_WRITES =
  'append rpush sadd zadd hset hpexpireat pexpireat json.set bf.loadchunk xadd xdel xtrim xsetid xgroup xclaim rename'.split(
    ' ',
  );

export function checkSource({ source }: Sides, checkpoint: Checkpoint | null, file: string): void {
  const lost = lostPrimary(checkpoint?.source ?? [], source.topology.primaries);
  if (lost === undefined) return;
  throw new RefusedError(
    `primary ${lost.address} of the source has restarted, was replaced or became a replica since the last run, and may have lost data that the target has: if the source is intact, delete ${file} and copy again with --mirror`,
  );
}

/** Returns true if the counters cover the whole period. After a reset, they lack the copy's own writes. */
function countsSince({ target, sent }: Checkpoint, now: Activity): boolean {
  if (now.writes === null || !isComparable(target, now)) return false;
  const uncounted = callsBeyond(sent, callsBeyond(now.writes, target.writes ?? {}));
  return !('restore' in uncounted || 'unlink' in uncounted);
}

/** Throws if another client may have written a value that the copy would overwrite or delete. */
export async function checkTarget(
  sides: Sides,
  checkpoint: Checkpoint | null,
  options: Pick<CompareOptions, 'parallel' | 'onProgress'>,
): Promise<void> {
  const refusal = (fault: string): RefusedError =>
    new RefusedError(
      `${fault}, so resuming could overwrite newer data: to overwrite it, add --replace or --mirror`,
    );
  const now = await activityOf(sides.target);
  if (checkpoint !== null && countsSince(checkpoint, now)) {
    const others = callsBeyond(now.writes ?? {}, checkpoint.target.writes ?? {}, checkpoint.sent);
    const names = Object.keys(others).filter((name) => !WHOLE_VALUE_WRITES.includes(name));
    if (names.length === 0) return;
    if (names.some((name) => !PIECE_WRITES.includes(name)))
      throw refusal(`another client has written to the target (${describeCalls(others)})`);
  }
  // Without proof from the counters, the copy may only add keys.
  const { different, extra } = await compareSides(sides, { ...options, skipsIndexes: true });
  if (different + extra === 0) return;
  throw refusal(
    `${different + extra} keys of the target differ from the source, and its statistics cannot exclude another writer`,
  );
}
