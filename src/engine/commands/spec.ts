/**
 * Types for declaring commands. Each command or subcommand has one spec, which define.ts builds. A file has one command
 * or a family of variants, and its tests are in the same folder.
 *
 * The server reads everything that it must know about a command without running it (arity, flags, ACL categories, key
 * positions, what the reply waits for, the COMMAND reply) from the spec. Shared code names individual commands only in
 * special cases, such as those that run immediately inside MULTI (command-index.ts). The fields and values match Redis'
 * COMMAND, COMMAND DOCS and key specifications, but the descriptive text is our own.
 */
import type { Arguments } from '#protocol/resp/arguments.ts';
import type { ReplyWriter } from '#protocol/resp/reply.ts';
import type { NodePort } from './node-port.ts';
import type { SessionPort } from './session-port.ts';
import type { KeyspacePort } from './keyspace-port.ts';

/** Redis' command flags, as COMMAND INFO spells them. */
export type CommandFlag =
  | 'write'
  | 'readonly'
  | 'denyoom'
  | 'admin'
  | 'pubsub'
  | 'noscript'
  | 'blocking'
  | 'loading'
  | 'stale'
  | 'skip_monitor'
  | 'skip_slowlog'
  | 'fast'
  | 'no_auth'
  | 'may_replicate'
  | 'no_mandatory_keys'
  | 'no_async_loading'
  | 'no_multi'
  | 'movablekeys'
  | 'allow_busy';

/** Redis' ACL categories without their `@`; `fast`/`slow` are added from the flags. */
export type AclCategory =
  | 'keyspace'
  | 'read'
  | 'write'
  | 'set'
  | 'sortedset'
  | 'list'
  | 'hash'
  | 'string'
  | 'bitmap'
  | 'hyperloglog'
  | 'geo'
  | 'stream'
  | 'pubsub'
  | 'admin'
  | 'fast'
  | 'slow'
  | 'blocking'
  | 'dangerous'
  | 'connection'
  | 'transaction'
  | 'scripting'
  | 'json'
  | 'search'
  | 'bloom';

export type CommandGroup =
  | 'generic'
  | 'string'
  | 'hash'
  | 'list'
  | 'set'
  | 'sorted-set'
  | 'stream'
  | 'bitmap'
  | 'hyperloglog'
  | 'geo'
  | 'bloom'
  | 'json'
  | 'search'
  | 'pubsub'
  | 'scripting'
  | 'transactions'
  | 'connection'
  | 'server'
  | 'cluster';

/** How a command accesses the keys of one key spec (Redis' key spec flags). */
export type KeyFlag =
  | 'RO'
  | 'RW'
  | 'OW'
  | 'RM'
  | 'access'
  | 'update'
  | 'insert'
  | 'delete'
  | 'not_key'
  | 'incomplete'
  | 'variable_flags';

/** Returns the index of the first key of a key spec, or -1 if the arguments have none. */
export type KeyLocator = (args: Arguments) => number;

/** The positions of keys among the arguments. `index` 0 is the command's name. */
export interface KeySpec {
  readonly flags: readonly KeyFlag[];
  /** With `variable_flags`, returns the flags that apply to these arguments. */
  readonly flagsFor?: (args: Arguments) => readonly KeyFlag[];
  readonly begin:
    | { readonly index: number }
    /**
     * COMMAND reports the keyword to clients. Also provide `locate` if the option can be repeated, or if another
     * option's value can equal the keyword. The server then uses `locate` instead of the first match.
     */
    | { readonly keyword: string; readonly startFrom: number; readonly locate?: KeyLocator }
    /** COMMAND reports this as `unknown`, because only the command's own logic can find the key. */
    | { readonly locate: KeyLocator };
  readonly find: /** `last` is relative to the first key. A negative value counts from the end of the arguments (-1 is the last). */
    | { readonly last: number; readonly step: number; readonly limit: number }
    | { readonly keyNumIndex: number; readonly first: number; readonly step: number }
    /** With an unknown begin, the located argument is the only key. */
    | { readonly unknown: true };
  readonly notes?: string;
}

/** The positions of the channel arguments that need ACL permission. */
export interface ChannelSpec {
  readonly first: number;
  /** If true, all arguments from `first` onward are channels. Otherwise only `first` is. */
  readonly toEnd: boolean;
  /** The arguments are patterns, so the user's ACL must contain exactly the same pattern. */
  readonly arePatterns: boolean;
}

/**
 * The commits that a reply waits for, besides the command's own effects (rule W2 in docs/internals/write-path.md):
 * - `keys`: the hazards of the keys that the command accessed.
 * - `whole`: the newest batch.
 * - `own-writes`: the latest effects of the same connection (the command does not read the keyspace).
 * - `none`: nothing (the command does not read the keyspace).
 */
export type ReplyScope = 'keys' | 'whole' | 'own-writes' | 'none';

/** One argument as COMMAND DOCS describes it. */
export interface ArgumentDoc {
  readonly name: string;
  readonly type:
    | 'string'
    | 'integer'
    | 'double'
    | 'key'
    | 'pattern'
    | 'unix-time'
    | 'pure-token'
    | 'oneof'
    | 'block';
  readonly token?: string;
  /** The text shown in a usage line. Defaults to the name. */
  readonly displayText?: string;
  /** The version that added the argument, if later than the command. */
  readonly since?: string;
  readonly deprecatedSince?: string;
  readonly keySpecIndex?: number;
  readonly flags?: readonly ('optional' | 'multiple' | 'multiple_token')[];
  readonly arguments?: readonly ArgumentDoc[];
}

/**
 * Everything that a running command may access. One object is reused for all commands, and its fields refer to the
 * running command.
 */
export interface CommandContext {
  /** The arguments, with keys under their internal keyspace names. */
  readonly args: Arguments;
  /** The arguments as the client sent them. */
  readonly given: Arguments;
  readonly reply: ReplyWriter;
  readonly keyspace: KeyspacePort;
  /** The internal index of the connection's database in the keyspace (`#storage/keyspace/databases.ts`). */
  readonly physicalDb: number;
  readonly session: SessionPort;
  readonly node: NodePort;
  /**
   * Runs the commands that MULTI queued as part of the running command, and writes the EXEC reply: an array, null if a
   * watched key has changed, or EXECABORT.
   */
  runQueued(): void;
  /**
   * Returns the internal name of the key in argument `at` in another database, and allows the command to access that
   * key too.
   */
  keyInDatabase(at: number, database: number): Uint8Array;
  /** Swaps two databases, for SWAPDB. */
  swapDatabases(one: number, other: number): void;
}

export interface CommandSpec {
  /** The lowercase name. For a subcommand, it excludes the container's name. */
  readonly name: string;
  /** The number of arguments, including the command and subcommand names. A negative value -n means at least n. */
  readonly arity: number;
  readonly group: CommandGroup;
  readonly since: string;
  readonly deprecated?: { readonly since: string; readonly replacedBy: string } | undefined;
  readonly summary: string;
  readonly complexity: string;
  readonly flags: readonly CommandFlag[];
  readonly categories: readonly AclCategory[];
  readonly keys: readonly KeySpec[];
  /** The command needs only the names, types, expiry and access times of its keys, so it loads no cold value. */
  readonly ignoresValues?: true | undefined;
  readonly channels?: ChannelSpec | undefined;
  readonly scope: ReplyScope;
  /**
   * The format level of the data that the command can create, if it is above the baseline. The command is rejected
   * until every member of the shard can read that level.
   */
  readonly formatLevel?: 9 | undefined;
  readonly arguments?: readonly ArgumentDoc[] | undefined;
  readonly tips?: readonly string[] | undefined;
  /** The text of a HELP subcommand. */
  readonly helpLines?: readonly string[] | undefined;
  /** Returns true if argument `i` is a secret, which command logs then replace with `(redacted)`. */
  readonly hides?: ((args: Arguments, i: number) => boolean) | undefined;
  /** The command exists only on members that run with `enable-test-commands`. */
  readonly forTests?: true | undefined;
  /**
   * The subcommands of a container such as CLIENT or CLUSTER. A container has a `run` only if it can be called without
   * a subcommand, like COMMAND.
   */
  readonly subcommands?: readonly CommandSpec[] | undefined;
  /**
   * Checks the arguments, then reads and changes the keyspace and writes exactly one reply. Must not throw
   * for anything a client can send.
   */
  readonly run?: ((context: CommandContext) => void) | undefined;
}
