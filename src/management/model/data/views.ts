/** Declares the views of a cluster's data. Names and values are escaped text: see `escapes.ts`. */

/** The display name of each type, by the name that TYPE returns. */
export const KEY_TYPES = {
  string: 'String',
  hash: 'Hash',
  list: 'List',
  set: 'Set',
  zset: 'Sorted set',
  stream: 'Stream',
  'ReJSON-RL': 'JSON',
  'MBbloom--': 'Bloom filter',
} as const;

export type KeyType = keyof typeof KEY_TYPES;

export function isKeyType(name: string): name is KeyType {
  return Object.hasOwn(KEY_TYPES, name);
}

export interface LoginView {
  /** Null if no user is logged in. */
  readonly user: string | null;
  readonly isOpenAccess: boolean;
  /** The reason that the cluster ended the last login, or ''. */
  readonly endReason: string;
  readonly databases: number;
}

/** The start of a byte string. */
export interface Excerpt {
  readonly text: string;
  readonly omittedBytes: number;
}

/** The position of a scan is valid on all members of its shard, because they share a hash seed. */
export interface Cursor {
  readonly position: string;
  readonly shard: string;
}

export interface KeyQuery {
  /** A glob pattern, an exact name, or '' for all keys. */
  readonly pattern: string;
  readonly type: KeyType | null;
  readonly cursor: Cursor | null;
}

export interface KeySummary {
  readonly name: Excerpt;
  /** Null if unknown, for example because the user has no access to the key. */
  readonly type: KeyType | null;
}

export interface KeyPage {
  /** May repeat the keys of earlier pages. */
  readonly keys: readonly KeySummary[];
  /** Null if the scan is complete. */
  readonly next: Cursor | null;
  /** The approximate number of keys that this request examined. */
  readonly examined: number;
  /** A digest of the slot assignment. If it differs between pages, the scan may have missed keys. */
  readonly layout: string;
  /** The number of matching keys that did not fit within the reply limits. */
  readonly omitted: number;
}

export interface ValueQuery {
  readonly key: string;
  /** The path within a JSON document, or '' for its root. */
  readonly path: string;
  readonly cursor: Cursor | null;
}

export interface ElementTable {
  readonly kind: 'table';
  readonly columns: readonly string[];
  readonly rows: readonly (readonly Excerpt[])[];
  /** The number of rows that did not fit within the reply limits, and that no other page contains. */
  readonly omitted: number;
}

export type ValueContent =
  | ElementTable
  | { readonly kind: 'bytes'; readonly offset: number; readonly value: Excerpt }
  | { readonly kind: 'json'; readonly value: Excerpt }
  | { readonly kind: 'error'; readonly message: string };

export interface ValuePage {
  readonly content: ValueContent;
  readonly next: Cursor | null;
}

/** A number is null if the user's ACL denies the command that reads it. */
export interface KeyView extends ValuePage {
  readonly type: KeyType;
  readonly shard: string;
  /** Negative if the key does not expire. */
  readonly ttlMs: number | null;
  readonly memoryBytes: number | null;
  /** The number of bytes in a string or of elements in a collection. Null for JSON. */
  readonly length: number | null;
}

export interface IndexField {
  readonly name: string;
  readonly identifier: string;
  readonly type: string;
  readonly options: string;
}

export interface IndexDetails {
  readonly keyType: string;
  readonly prefixes: readonly string[];
  readonly fields: readonly IndexField[];
  readonly documents: number;
  readonly memoryBytes: number;
  /** Null unless existing keys are still being indexed. */
  readonly backfillPercent: number | null;
  readonly failures: number;
  readonly lastError: string;
  readonly lastErrorKey: string;
}

export type IndexView = { readonly name: string } & (IndexDetails | { readonly error: string });

export interface SlowCommand {
  readonly member: string;
  /** RFC 3339. */
  readonly time: string;
  readonly durationUs: number;
  readonly command: string;
  readonly client: string;
}

export interface SlowLog {
  /** Newest first. */
  readonly commands: readonly SlowCommand[];
  readonly unread: readonly Unread[];
}

export interface PromptRequest {
  readonly line: string;
  /** The shard that receives a command without keys. */
  readonly shard: string;
  /** The cluster's name, to confirm a destructive command. */
  readonly confirmation: string;
}

export interface PromptResult {
  readonly outcome: 'reply' | 'error' | 'needs-confirmation';
  /** The command without secrets. Display this instead of the typed line. */
  readonly echo: string;
  /** The reply, the error, or the consequence to confirm. */
  readonly output: string;
  /** Null if no member replied. */
  readonly source: { readonly shard: string; readonly member: string } | null;
}

export interface RankedKey {
  readonly name: Excerpt;
  readonly shard: string;
  readonly amount: number;
}

/** A member that could not be read. */
export interface Unread {
  readonly member: string;
  readonly reason: string;
}

export interface HotKeys {
  /** The amounts are microseconds of execution time per second. */
  readonly byCpu: readonly RankedKey[];
  /** The amounts are bytes of requests and replies per second. */
  readonly byNetwork: readonly RankedKey[];
  readonly unread: readonly Unread[];
}

export interface LargeKeys {
  /** The amounts are bytes of memory. */
  readonly keys: readonly RankedKey[];
  readonly measured: number;
  /** False if a limit ended the scan, or if a key could not be measured. */
  readonly isComplete: boolean;
  readonly unread: readonly Unread[];
}
