/** Reads the state of a source that belongs to no slot: its function libraries and search indexes. */
import { printable } from '#base/printable.ts';
import { hasCode } from '#clients/redis/errors.ts';
import { Info } from '#clients/redis/info.ts';
import { usesDictionaries } from '#clients/redis/word-lists.ts';
import type { StoredIndex } from '#engine/search/catalog/catalog.ts';
import type { RedisSourceConfig } from '#protocol/replicator/config.ts';
import type { Finding } from '#protocol/replicator/status.ts';
import { withNode } from '#replicator/redis/endpoint.ts';
import { readIndexes, selectIndexes, type SourceIndex } from './indexes.ts';
import { findConflict, readLibraries, type SourceLibrary } from './libraries.ts';

export interface SourceDefinitions {
  /** The code of each library. Null for a single primary, whose stream carries the FUNCTION commands. */
  readonly libraries: readonly string[] | null;
  readonly indexes: readonly StoredIndex[];
  /** With an error, the libraries cannot be copied. */
  readonly findings: readonly Finding[];
}

export async function readDefinitions(
  config: RedisSourceConfig,
  primaries: readonly string[],
  aliases: readonly string[],
): Promise<SourceDefinitions> {
  const isMerged = primaries.length > 1;
  const denied = new Set<string>();
  const withDictionaries: string[] = [];
  const unlessDenied = <T>(reading: Promise<T[]>, subject: string): Promise<T[]> =>
    reading.catch((error: unknown) => {
      if (!hasCode(error, 'NOPERM')) throw error;
      denied.add(subject);
      return [];
    });
  const read = (address: string): Promise<[SourceLibrary[], SourceIndex[]]> =>
    withNode(config, address, async (connection) => {
      const info = new Info(await connection.call(['INFO', 'memory', 'modules', 'commandstats']));
      if (usesDictionaries(info)) withDictionaries.push(address);
      const hasSearch = info.rows('module').some(({ name }) => name === 'search');
      return [
        isMerged ? await unlessDenied(readLibraries(connection, address, info), 'libraries') : [],
        hasSearch ? await unlessDenied(readIndexes(connection, aliases), 'indexes') : [],
      ];
    });
  const results = await Promise.all(primaries.map(read));
  const libraries = results.flatMap(([ofPrimary]) => ofPrimary);
  const { indexes, skipped } = selectIndexes(results.flatMap(([, ofPrimary]) => ofPrimary));
  if (denied.has('indexes')) skipped.push('all indexes (grant +ft._list +ft.info +ft.syndump)');
  if (withDictionaries.length > 0)
    skipped.push('all spelling dictionaries (the source cannot list them)');
  const conflict = denied.has('libraries')
    ? 'the login may not read the function libraries of the source; grant +function|list'
    : findConflict(libraries);
  const findings: Finding[] = [];
  if (conflict !== '')
    findings.push({ severity: 'error', code: 'LibraryConflict', message: printable(conflict) });
  if (skipped.length > 0) {
    const message = `this search data is not copied, so create replacements after the promotion: ${skipped.join(', ')}`;
    findings.push({ severity: 'warning', code: 'IndexesSkipped', message: printable(message) });
  }
  const codes = [...new Set(libraries.map(({ code }) => code))].sort();
  return { libraries: isMerged ? codes : null, indexes, findings };
}
