/**
 * Stores the catalog of search indexes (`#engine/search/catalog`) as opaque bytes. The keyspace holds it in the same
 * way as function libraries (libraries.ts), as at most one entry whose name is the catalog's version.
 */
import { type Libraries, type LibraryMap, NO_LIBRARIES } from './libraries.ts';

/** The format level that the catalog requires. */
export const CATALOG_LEVEL = 6;
/** A full member is slightly over `maxmemory`, and must still be able to rebuild its indexes after a restart. */
export const BACKFILL_TOLERANCE = 1.05;

/** Returns 0 if no index was ever defined. */
export function catalogVersion(catalog: LibraryMap): number {
  return Number(catalog.keys().next().value) || 0;
}

/** Replaces the stored catalog, unless that has the same version or a later one. */
export function installCatalog(stored: Libraries, catalog: LibraryMap): void {
  if (catalogVersion(catalog) <= catalogVersion(stored.all)) return;
  for (const version of stored.all.keys()) stored.delete(version);
  for (const entry of catalog.values()) stored.put(entry);
}

export function newestCatalog(catalogs: readonly (LibraryMap | undefined)[]): LibraryMap {
  return catalogs.reduce<LibraryMap>(
    (newest, next = NO_LIBRARIES) =>
      catalogVersion(next) > catalogVersion(newest) ? next : newest,
    NO_LIBRARIES,
  );
}

/** Returns true if keys and indexes of this size leave enough memory to build the indexes. */
export function fitsBackfill(memoryBytes: number, maxmemoryBytes: number): boolean {
  return maxmemoryBytes === 0 || memoryBytes <= maxmemoryBytes * BACKFILL_TOLERANCE;
}
