/** Keeps this member's indexes in agreement with the catalog in its keyspace. Nothing is allocated before the first. */
import type { Steps } from '#base/steps.ts';
import { NO_LIBRARIES } from '#storage/keyspace/libraries.ts';
import { Catalog, EMPTY_CATALOG, UNKNOWN_INDEX } from '#engine/search/catalog/catalog.ts';
import { SearchError } from '#engine/search/errors.ts';
import { Indexes } from '#engine/search/index/indexes.ts';
import type { IndexStatistics, SearchIndex } from '#engine/search/index/search-index.ts';
import type { SearchHost } from './host.ts';

export class LocalIndexes {
  /** Null until an index is defined. */
  all: Indexes | null = null;
  readonly #host: SearchHost;
  #catalog = EMPTY_CATALOG;

  constructor(host: SearchHost) {
    this.#host = host;
  }

  /** Creates and drops indexes if the catalog has changed, and returns it. */
  currentCatalog(): Catalog {
    const host = this.#host;
    const stored = host.isLoading ? NO_LIBRARIES : host.keyspace.indexCatalog.all;
    if (stored !== this.#catalog.stored) {
      this.#catalog = new Catalog(stored);
      this.all ??= new Indexes(host.keyspace, host.vectors, host);
      this.all.define(this.#catalog.indexes);
    }
    if (!host.isLoading) host.vectors.discardRestored();
    return this.#catalog;
  }

  require(id: number): SearchIndex {
    this.currentCatalog();
    const index = this.all?.get(id);
    if (index === undefined) throw new SearchError(UNKNOWN_INDEX);
    return index;
  }

  /** Counts every acknowledged write, but reports the progress of a backfill without waiting for it. */
  *statisticsOf(id: number): Steps<IndexStatistics> {
    const index = this.require(id);
    const { backfillScanned, backfillTotal } = index.statistics();
    if (backfillScanned >= backfillTotal) yield* index.catchUp();
    return index.statistics();
  }
}
