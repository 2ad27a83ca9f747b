/** Describes the shards for the replicator. It remembers IDs and slots, so that a failover changes no configuration. */
import type { ShardAccess } from '#protocol/backup/task.ts';
import { parseSlotRange } from '#base/slot.ts';
import { LOOPBACK } from '#local/ports.ts';
import type { ClusterState } from '#local/state.ts';
import type { ShardView } from '#control/topology/shard.ts';
import { equalSlotRanges } from '#control/topology/slots.ts';

export class TargetShards {
  readonly #memberIds = new Map<string, string>();
  readonly #slots = new Map<string, ShardAccess['slots']>();

  /** Returns null until the slots of every shard are known. */
  describe(shards: readonly ShardView[], { ports, served }: ClusterState): ShardAccess[] | null {
    for (const shard of shards) this.#remember(shard);
    if (served === true && shards.some(({ name }) => !this.#slots.has(name))) return null;
    const initial = equalSlotRanges(shards.length);
    return shards.map((shard, at) => ({
      name: shard.name,
      slots: this.#slots.get(shard.name) ?? [initial[at]],
      members: shard.members
        .filter(({ name }) => Object.hasOwn(ports, name))
        .map(({ name, kind }) => ({
          name,
          kind,
          memberId: this.#memberIds.get(name) ?? '',
          host: LOOPBACK,
          adminPort: ports[name].admin,
        })),
    }));
  }

  #remember({ name, primary, members }: ShardView): void {
    const slots = primary?.status.slots ?? [];
    if (slots.length > 0) this.#slots.set(name, slots.map(parseSlotRange));
    for (const { name: member, status } of members) {
      if (status !== null) this.#memberIds.set(member, status.memberId);
    }
  }
}
