/**
 * The command framework: one command is one declared spec and one `run`, in one file, its test beside it.
 *
 * Whatever the server must know about a command before or without running it (arity, flags, ACL
 * categories, where its keys are, what its reply waits for, what COMMAND answers) is read from the
 * spec; no shared code names a command. Fields and values are those of Redis' COMMAND, COMMAND DOCS and
 * key specifications; the words are our own.
 */
import type { Keyspace } from '#node/keyspace/keyspace.ts';
import type { Arguments } from '#node/resp/arguments.ts';
import type { ReplyWriter } from '#node/resp/reply.ts';
import type { NodePort } from './node-port.ts';
import type { SessionPort } from './session-port.ts';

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
  | 'scripting';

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
  | 'pubsub'
  | 'scripting'
  | 'transactions'
  | 'connection'
  | 'server'
  | 'cluster';

/** What a command does to the keys of one key spec (Redis' key spec flags). */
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

/** Where keys stand among the arguments; `index` 0 is the command's name. */
export interface KeySpec {
  readonly flags: readonly KeyFlag[];
  /** With `variable_flags`: what these arguments do with the key. */
  readonly flagsFor?: (args: Arguments) => readonly KeyFlag[];
  readonly begin:
    | { readonly index: number }
    /**
     * COMMAND shows the keyword to clients. Give `locate` too if the option can be repeated, or if another option's
     * value can be spelled like the keyword: the server then uses that in place of the first match.
     */
    | { readonly keyword: string; readonly startFrom: number; readonly locate?: KeyLocator }
    /** COMMAND shows it as `unknown`: only the command's own rule finds the one key. */
    | { readonly locate: KeyLocator };
  readonly find: /** `last` counts from the first key; negative from the end of the arguments (-1 is the last). */
    | { readonly last: number; readonly step: number; readonly limit: number }
    | { readonly keyNumIndex: number; readonly first: number; readonly step: number }
    /** With an unknown begin: that argument alone. */
    | { readonly unknown: true };
  readonly notes?: string;
}

/** Where channels stand among the arguments that a user must be allowed. */
export interface ChannelSpec {
  readonly first: number;
  /** All arguments from `first` on, instead of that one. */
  readonly toEnd: boolean;
  /** They are patterns, of which a user needs the very same. */
  readonly arePatterns: boolean;
}

/**
 * What a reply waits for besides the command's own effects (rule W2): `keys` for the hazards of the keys
 * that the keyspace noted while it ran, `whole` for the newest index, `own-writes` for the last effects of its
 * connection's commands (no keyspace read), `none` for nothing (no keyspace read).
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
  /** What a usage line shows; the name when absent. */
  readonly displayText?: string;
  /** When later than its command. */
  readonly since?: string;
  readonly deprecatedSince?: string;
  readonly keySpecIndex?: number;
  readonly flags?: readonly ('optional' | 'multiple' | 'multiple_token')[];
  readonly arguments?: readonly ArgumentDoc[];
}

/** Everything a running command may touch. One serves all commands: what it has is that of the one that runs. */
export interface CommandContext {
  /** Keys among them have the names under which the keyspace has them. */
  readonly args: Arguments;
  /** The same as the client sent them. */
  readonly given: Arguments;
  readonly reply: ReplyWriter;
  readonly keyspace: Keyspace;
  /** Where the connection's database is in the keyspace (`#node/keyspace/databases.ts`). */
  readonly place: number;
  readonly session: SessionPort;
  readonly node: NodePort;
  /**
   * Runs what MULTI queued as a part of the running command, and writes the reply of EXEC: an array, null when a
   * watched key has changed, or EXECABORT.
   */
  runQueued(): void;
  /** Returns the name that the key in argument `at` has in a database, and lets the command touch that key too. */
  keyInDatabase(at: number, database: number): Uint8Array;
  /** SWAPDB of two databases. */
  swapDatabases(one: number, other: number): void;
}

export interface CommandSpec {
  /** Lower case; of a subcommand without its container's name. */
  readonly name: string;
  /** Number of arguments with the name (and subcommand); negative: at least that many. */
  readonly arity: number;
  readonly group: CommandGroup;
  readonly since: string;
  readonly deprecated?: { readonly since: string; readonly replacedBy: string };
  readonly summary: string;
  readonly complexity: string;
  readonly flags: readonly CommandFlag[];
  readonly categories: readonly AclCategory[];
  readonly keys: readonly KeySpec[];
  readonly channels?: ChannelSpec;
  readonly scope: ReplyScope;
  /** It can make what is new in that format level: refused until every member of the shard reads that. */
  readonly formatLevel?: 2 | 3;
  readonly arguments?: readonly ArgumentDoc[];
  readonly tips?: readonly string[];
  /** Is argument `i` a secret? Logs of commands then show `(redacted)` in its place. */
  readonly hides?: (args: Arguments, i: number) => boolean;
  /** Known only to nodes that run with `enable-test-commands`; to others it is an unknown command. */
  readonly forTests?: true;
  /** A container (CLIENT, CLUSTER…) has subcommands and a `run` only if it may stand alone (COMMAND). */
  readonly subcommands?: readonly CommandSpec[];
  /**
   * Checks the arguments, then reads and changes the keyspace and writes exactly one reply. Must not throw
   * for anything a client can send.
   */
  readonly run?: (context: CommandContext) => void;
}
