/** Derives Events about shards, primaries and members from two successive statuses of a cluster. Pure. */
import type { MemoryClusterStatus, ShardStatus } from '#api/memorycluster-status.ts';
import type { BootstrapRecord } from '#protocol/admin/wire.ts';
import type { EventInput } from './event.ts';
import { findNamed } from './find-named.ts';

/** @param records the bootstrap records, by shard */
export function shardEvents(
  before: MemoryClusterStatus | undefined,
  status: MemoryClusterStatus,
  records: ReadonlyMap<string, BootstrapRecord | undefined>,
): readonly EventInput[] {
  const events: EventInput[] = [];
  for (const shard of status.shards) {
    const was = findNamed(before?.shards, shard.name);
    // A shard that has had a term only looked unformed, while its record was lost and its members started.
    if (shard.bootstrapped && was?.bootstrapped !== true && was?.term === undefined) {
      const note = `shard ${shard.name} is formed: ${shard.members.map(({ name }) => name).join(', ')}`;
      events.push({ type: 'Normal', reason: 'ShardFormed', action: 'Bootstrap', note });
    }
    events.push(
      ...newVoterEvents(records.get(shard.name), shard, was),
      ...removalEvents(shard, was),
    );
    if (
      was?.primary !== undefined &&
      shard.primary !== undefined &&
      was.primary !== shard.primary
    ) {
      const note = `shard ${shard.name}: the primary changed from ${was.primary} to ${shard.primary}`;
      events.push({ type: 'Normal', reason: 'PrimaryChanged', action: 'Observe', note });
    }
  }
  return events;
}

/** Returns Events for added or replaced members that have just become voters. */
function newVoterEvents(
  record: BootstrapRecord | undefined,
  shard: ShardStatus,
  was: ShardStatus | undefined,
): readonly EventInput[] {
  const first = record?.voters ?? [];
  return shard.members.flatMap(({ name, memberId = '', voter }): EventInput[] => {
    const before = was?.members.find((member) => member.name === name);
    const voted = before === undefined || (before.memberId === memberId && before.voter);
    if (!voter || voted || first.some((known) => known.memberId === memberId)) return [];
    const isOld = first.some((known) => known.name === name);
    const what = isOld ? 'rejoined with a new disk' : 'joined its shard';
    const note = `${name} ${what} and is now a voter with member ID ${memberId}`;
    const reason = isOld ? 'MemberReplaced' : 'MemberAdded';
    return [{ type: 'Normal', reason, action: 'Replace', note }];
  });
}

function removalEvents(shard: ShardStatus, was: ShardStatus | undefined): readonly EventInput[] {
  const names = new Set(shard.members.map(({ name }) => name));
  const gone = (was?.members ?? []).filter(({ name }) => !names.has(name));
  return gone.map(({ name }): EventInput => {
    const note = `${name} has left shard ${shard.name}`;
    return { type: 'Normal', reason: 'MemberRemoved', action: 'Remove', note };
  });
}

export function reshardingEvents(
  before: MemoryClusterStatus | undefined,
  { shards, pendingUpdates }: MemoryClusterStatus,
): readonly EventInput[] {
  const event = (reason: string, note: string): EventInput => {
    return { type: 'Normal', reason, action: 'Reshard', note };
  };
  const names = new Set(shards.map(({ name }) => name));
  const gone = (before?.shards ?? []).filter(
    ({ name, slots, bootstrapped }) => !names.has(name) && bootstrapped && slots.length === 0,
  );
  const [was, is] = [before?.pendingUpdates?.resharding, pendingUpdates?.resharding];
  return [
    ...gone.map(({ name }) => event('ShardRemoved', `shard ${name} is empty and was removed`)),
    ...(before !== undefined && was === undefined && is !== undefined
      ? [event('Resharding', 'slot migration started; all slots remain available')]
      : []),
    ...(was !== undefined && is === undefined
      ? [event('Resharded', `slots are distributed across ${shards.length} shards`)]
      : []),
  ];
}
