/** Defines what change capture needs from the keyspace and from the shard. */
import type { DatabaseMap } from '#storage/keyspace/database-map.ts';
import type { Store } from '#storage/keyspace/store.ts';
import type { JsonDocuments } from '#storage/keyspace/types/json/api.ts';
import type { Lists } from '#storage/keyspace/types/list/api.ts';
import type { Streams } from '#storage/keyspace/types/stream/api.ts';
import type { StreamGroups } from '#storage/keyspace/types/stream/groups.ts';
import type { Strings } from '#storage/keyspace/types/string/api.ts';

export interface KeyspaceParts {
  readonly store: Store;
  readonly strings: Strings;
  readonly lists: Lists;
  readonly streams: Streams;
  readonly groups: StreamGroups;
  readonly documents: JsonDocuments;
  readonly databaseMap: DatabaseMap;
}

/** A primary that accepts writes. */
export interface CaptureShard {
  /** New outbox IDs must be later than this time, in milliseconds since the Unix epoch. */
  readonly outboxFloorMs: number;
  /** The limit on the log record of one unit. */
  readonly writeBytes: number;
  owns(slot: number): boolean;
  /** Returns true if a slot migration forbids changes to the slot now. */
  holdsWrites(slot: number): boolean;
}
