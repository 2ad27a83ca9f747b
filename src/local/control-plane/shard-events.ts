/** Derives Events about primaries and members from the successive statuses of a local cluster. */
import type { MemberStatus, ShardStatus } from '#api/memorycluster-status.ts';
import type { EventNote } from './file-store.ts';

export class ShardEvents {
  /** The shards of the last status. A shard keeps its last primary during an election. */
  #shards = new Map<string, ShardStatus>();

  /** Returns the changes since the previous call. */
  next(shards: readonly ShardStatus[]): readonly EventNote[] {
    const before = this.#shards;
    this.#shards = new Map(shards.map((one) => [one.name, { ...before.get(one.name), ...one }]));
    return shards.flatMap((shard) => {
      const was = before.get(shard.name);
      if (was === undefined) return [];
      return [
        ...shard.members.flatMap((one) => memberEvents(was, one)),
        ...primaryEvents(was, shard),
      ];
    });
  }
}

function memberEvents(was: ShardStatus, { name, state }: MemberStatus): EventNote[] {
  const wasAvailable = was.members.some((one) => one.name === name && one.state === 'available');
  if (!wasAvailable || state !== 'unreachable') return [];
  return [{ type: 'Warning', reason: 'MemberUnreachable', note: `${name} does not respond` }];
}

function primaryEvents(was: ShardStatus, { name, primary }: ShardStatus): EventNote[] {
  if (was.primary === undefined || primary === undefined || primary === was.primary) return [];
  const note = `shard ${name}: the primary changed from ${was.primary} to ${primary}`;
  return [{ type: 'Normal', reason: 'PrimaryChanged', note }];
}
