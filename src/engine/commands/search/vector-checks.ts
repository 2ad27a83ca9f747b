/** Decides whether a write is checked against the vector fields of the search indexes. */
import { isAtLeast } from '#base/engine-version.ts';
import type { CommandContext } from '#engine/commands/spec.ts';

/** From engine version 8.0 on, an unusable vector is stored and counts as an indexing failure, as in Redis. */
export function refusesUnusableVectors({ keyspace, node, session }: CommandContext): boolean {
  if (keyspace.indexCatalog.all.size === 0 || session.database !== 0) return false;
  // A followed source has already accepted the value.
  return !keyspace.isReplicating && !isAtLeast(node.engine.version, '8.0');
}
