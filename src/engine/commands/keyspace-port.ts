/** The part of the keyspace that commands use. Commits, undo, replication and maintenance belong to the shard. */
import type { Keyspace } from '#storage/keyspace/keyspace.ts';

type Lookups =
  | 'beginLookUps'
  | 'elementCount'
  | 'find'
  | 'findByPattern'
  | 'findKey'
  | 'inspect'
  | 'peek'
  | 'peekAccess';
type Prefetching = 'addPrefetchKey' | 'beginPrefetch' | 'endPrefetch' | 'runPrefetch';
type FoundKey =
  | 'accessCount'
  | 'accessedAtSeconds'
  | 'encodingName'
  | 'expiresAtMs'
  | 'found'
  | 'memoryOfFound'
  | 'rdbFormOfFound'
  | 'value'
  | 'visitFound';
type AllKeys =
  | 'countKeysInSlot'
  | 'digest'
  | 'forEachKey'
  | 'randomKey'
  | 'scan'
  | 'scanOrder'
  | 'scanSlots'
  | 'size'
  | 'sizeOf';
type Changes =
  | 'copy'
  | 'delete'
  | 'deleteForReplace'
  | 'flush'
  | 'flushAll'
  | 'newValue'
  | 'overwrite'
  | 'rename'
  | 'setAccessInfo'
  | 'setExpiry'
  | 'setString';
type ValueTypes = 'apiOf' | 'hashes' | 'lists' | 'sets' | 'sortedSets' | 'streamGroups' | 'streams';
type Parts =
  'captures' | 'events' | 'indexCatalog' | 'libraries' | 'random' | 'scratch' | 'statistics';
type State =
  'expiryCutoffMs' | 'isLfu' | 'isReplicating' | 'keepsExpired' | 'limits' | 'nowMs' | 'role';
type Memory = 'heldBytes' | 'hotBytes' | 'memoryBytes';

export interface KeyspacePort
  extends Readonly<
      Pick<
        Keyspace,
        Lookups | Prefetching | FoundKey | AllKeys | Changes | ValueTypes | Parts | State | Memory
      >
    >,
    Pick<Keyspace, 'awaitedBatch' | 'countsLookUps'> {
  readonly effects: { readonly length: number };
}
