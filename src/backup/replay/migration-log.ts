/**
 * Records the slot migrations that took effect in one shard. The members' own ledger evaluates the entries, so a
 * RELEASE after an ABORT, or a repeated IMPORT, is ignored here as it was there.
 */
import type { ArchivedMigration } from '#backup/timeline/chain.ts';
import { encodeMigrationEntry, type Span } from '#protocol/slots/entries.ts';
import { type ExportRecord, importKey, type Ledger } from '#protocol/slots/ledger.ts';

/** An export, with the index and time of its RELEASE entry. */
export type Release = ExportRecord & Omit<ArchivedMigration, 'entry'>;

export interface PreparedImport {
  readonly preparedIndex: number;
  /** The index of the OWN entry; Infinity until it is applied. */
  ownIndex: number;
}

export class MigrationLog {
  /** In log order. */
  readonly releases: Release[] = [];
  readonly #imports = new Map<string, PreparedImport>();
  readonly #ledger: Ledger;

  /** @param ledger the shard's state before the first entry. */
  constructor(ledger: Ledger) {
    this.#ledger = ledger;
  }

  apply({ index, timeMs, entry }: ArchivedMigration): void {
    if (entry.op === 'release') {
      const leaving = this.#ledger.leaving.get(entry.number);
      if (leaving?.outcome === 'undecided') this.releases.push({ ...leaving, index, timeMs });
    } else if (entry.op === 'prepared' || entry.op === 'own') {
      this.#recordImport(index, entry.op, entry.from, entry.number);
    }
    this.#ledger.apply(encodeMigrationEntry(entry));
  }

  /** Returns this shard's side of a migration that the shard `from` has released. */
  importOf(from: string, release: Release): PreparedImport | undefined {
    return this.#imports.get(migrationId(from, release));
  }

  #recordImport(index: number, op: 'prepared' | 'own', from: string, number: number): void {
    const coming = this.#ledger.coming.get(importKey(from, number));
    if (coming === undefined) return;
    const id = migrationId(from, coming);
    const prepared = this.#imports.get(id);
    if (op === 'own' && prepared !== undefined) prepared.ownIndex = index;
    if (op === 'prepared' && coming.preparedMs === 0) {
      this.#imports.set(id, { preparedIndex: index, ownIndex: Infinity });
    }
  }
}

/** A shard with a reused name repeats migration numbers, but the epoch of a slot rises with each change of owner. */
function migrationId(
  from: string,
  { number, first, last, epoch }: Span & Pick<ExportRecord, 'number' | 'epoch'>,
): string {
  return [from, number, first, last, epoch].join('/');
}
