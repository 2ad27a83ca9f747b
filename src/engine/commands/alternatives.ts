/**
 * Names the alternative to each Redis command that Holdfast does not support. The error keeps Redis' text for an
 * unknown command at its start, because clients match on it.
 */
import { LATER_COMMANDS } from '#protocol/acl/redis-commands.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';

/** Each row has the commands, with `|` before a subcommand, and their alternative. */
const ROWS: readonly (readonly [string, string])[] = [
  [
    'acl|setuser acl|deluser acl|load acl|save',
    'Define users with the User and ACL resources, and set spec.aclName in the MemoryCluster.',
  ],
  [
    'save bgsave bgrewriteaof',
    'Writes are already stored in the transaction log. For a copy, run "holdfast backup".',
  ],
  [
    'sync psync replconf',
    'Holdfast does not replicate to Redis servers or tools. For an RDB file, run "holdfast backup" and then "holdfast export".',
  ],
  [
    'replicaof slaveof cluster|replicate',
    'To add replicas, set spec.numReplicasPerShard in the MemoryCluster. To import the data of a Redis server, restore its RDB file.',
  ],
  ['failover cluster|failover', 'To change the primary, run "holdfast failover".'],
  [
    'cluster|addslots cluster|addslotsrange cluster|delslots cluster|delslotsrange cluster|flushslots cluster|setslot',
    'Slots are assigned automatically. To change the shards, set spec.numShards in the MemoryCluster.',
  ],
  [
    'cluster|meet cluster|forget cluster|reset',
    'To add or remove members, set spec.numShards or spec.numReplicasPerShard in the MemoryCluster.',
  ],
  [
    'cluster|bumpepoch cluster|set-config-epoch cluster|saveconfig',
    'Each shard stores its epoch and slots automatically, so no command is needed.',
  ],
  ['migrate restore-asking', 'To copy a key to another server, use DUMP and RESTORE.'],
  [
    'shutdown',
    'To restart the members, run "holdfast restart". To stop them, set spec.suspend in the MemoryCluster.',
  ],
  [
    'module|load module|loadex module|unload',
    'Holdfast cannot load modules. For server-side code, use FUNCTION LOAD.',
  ],
  ['script|debug', 'Holdfast has no Lua debugger. Use redis.log() and read the log of the member.'],
  ['config|resetstat', 'Counters restart with the member. Compare two readings of INFO instead.'],
  ['debug', 'DEBUG is available only in a cluster started with "holdfast local --test-commands".'],
];

/** By the full lowercase name of a command, such as `sync` or `acl|setuser`. */
export const ALTERNATIVES: ReadonlyMap<string, string> = new Map(
  ROWS.flatMap(([names, advice]) => names.split(' ').map((name) => [name, advice] as const)),
);

/** The commands that are unknown only below engine version 7.3. */
const LATER: ReadonlyMap<string, string> = new Map(
  LATER_COMMANDS.map(({ name }) => [
    name,
    'To use it, set spec.engineVersion to "7.3" or later in the MemoryCluster.',
  ]),
);

/** The other types of Redis' Bloom module, by the prefix of their commands. */
const MODULE_TYPES: ReadonlyMap<string, string> = new Map([
  ['cf', 'Holdfast has no cuckoo filters. Use a Bloom filter, or a set if you delete items.'],
  ['cms', 'Holdfast has no count-min sketches. Count with HINCRBY.'],
  ['topk', 'Holdfast has no top-k sketches. Count with ZINCRBY.'],
  ['tdigest', 'Holdfast has no t-digests. Store the samples in a sorted set.'],
]);

/** No name in the table is longer. */
const MAX_NAME_BYTES = 32;

/**
 * Appends the alternative, if there is one, to the `error` for the unknown command or subcommand in `args`.
 *
 * @param hasContainer true if only the subcommand is unknown
 */
export function withAlternative(error: string, args: Arguments, hasContainer = false): string {
  const word = (i: number): string =>
    i < args.count && args.end(i) - args.start(i) <= MAX_NAME_BYTES
      ? args.text(i).toLowerCase()
      : '';
  const adviceFor = (name: string): string | undefined => ALTERNATIVES.get(name) ?? LATER.get(name);
  const advice =
    (hasContainer ? ALTERNATIVES.get(word(0)) : adviceFor(word(0))) ??
    adviceFor(`${word(0)}|${word(1)}`) ??
    MODULE_TYPES.get(word(0).split('.')[0]);
  if (advice === undefined) return error;
  // The error for an unknown command ends with its arguments, so the advice must not look like one of them.
  return error.endsWith('.') ? `${error} ${advice}` : `${error.trimEnd()} (Hint: ${advice})`;
}
