/**
 * Polls the members past a switchover. For a moment, the old primary has stepped down and the new one has no lease yet.
 * A poll at that moment would report an outage, with a Warning Event, for a change that was planned.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { MemoryClusterStatus, ShardStatus } from '#api/memorycluster-status.ts';
import type { ObservedMember } from '#operator/controllers/memorycluster/observed.ts';
import { primaryOf } from '#control/topology/shard.ts';

type Members = ReadonlyMap<string, ObservedMember>;

/** A shard that has no primary for longer than this is reported as unavailable. */
const SWITCHOVER_MS = 3000;
const PAUSE_MS = 50;

/**
 * Polls the members `names`. Shards that seem to be in a switchover are polled again for up to `limitMs`. The other
 * members are then polled once more, so that all statuses are from the same moment.
 *
 * @param onWait is called before each pause
 */
export async function pollPastSwitchover(
  names: readonly string[],
  poll: (names: readonly string[]) => Promise<readonly ObservedMember[]>,
  previous: MemoryClusterStatus | undefined,
  { onWait, limitMs = SWITCHOVER_MS }: { readonly onWait: () => void; readonly limitMs?: number },
): Promise<Members> {
  const members = new Map<string, ObservedMember>();
  const refresh = async (some: readonly string[]): Promise<void> => {
    for (const member of await poll(some)) members.set(member.name, member);
  };
  await refresh(names);
  const untilMs = performance.now() + limitMs;
  let newest = new Set(names);
  for (;;) {
    const switching = (previous?.shards ?? []).filter((one) => isSwitchingOver(members, one));
    if (switching.length > 0 && performance.now() < untilMs) {
      onWait();
      await sleep(PAUSE_MS);
      newest = new Set(switching.flatMap((shard) => shard.members.map(({ name }) => name)));
      await refresh(names.filter((name) => newest.has(name)));
      continue;
    }
    const older = names.filter((name) => !newest.has(name));
    if (older.length === 0) return members;
    // Another shard may have begun a switchover meanwhile, so the check repeats.
    await refresh(older);
    newest = new Set(names);
  }
}

/** Returns true if a shard that was serving has no primary, although its last primary did not fail. */
function isSwitchingOver(members: Members, shard: ShardStatus): boolean {
  if (shard.state !== 'available' && shard.state !== 'degraded') return false;
  const last = members.get(shard.primary ?? '');
  if (last === undefined || (last.status === null && last.pod?.deleting !== true)) return false;
  const primary = primaryOf(shard.members.flatMap(({ name }) => members.get(name) ?? []));
  return primary?.status.quorum !== true;
}
