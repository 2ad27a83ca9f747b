/**
 * Polls the members past a switchover. For a moment, the old primary has stepped down and the new one has no lease yet.
 * A poll at that moment would report an outage, with a Warning Event, for a change that was planned.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import type { ObservedMember } from '#operator/controllers/memorycluster/observed.ts';
import { primaryOf } from '#control/topology/shard.ts';

type Members = ReadonlyMap<string, ObservedMember>;

/** A shard that has no primary for longer than this is reported as unavailable. */
const SWITCHOVER_MS = 3000;
const PAUSE_MS = 50;

/** Returns the result of `poll`, which is repeated for up to `limitMs` while a shard seems to be in a switchover. */
export async function pollPastSwitchover(
  poll: () => Promise<Members>,
  previous: MemoryClusterStatus | undefined,
  limitMs = SWITCHOVER_MS,
): Promise<Members> {
  let members = await poll();
  const untilMs = performance.now() + limitMs;
  while (isSwitchingOver(members, previous) && performance.now() < untilMs) {
    await sleep(PAUSE_MS);
    members = await poll();
  }
  return members;
}

/** Returns true if a shard that was serving has no primary, although its last primary did not fail. */
function isSwitchingOver(members: Members, previous: MemoryClusterStatus | undefined): boolean {
  return (previous?.shards ?? []).some((shard) => {
    if (shard.state !== 'available' && shard.state !== 'degraded') return false;
    const last = members.get(shard.primary ?? '');
    if (last === undefined || (last.status === null && last.pod?.deleting !== true)) return false;
    const primary = primaryOf(shard.members.flatMap(({ name }) => members.get(name) ?? []));
    return primary?.status.quorum !== true;
  });
}
