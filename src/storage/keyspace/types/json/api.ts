/**
 * The API through which commands and indexes read and change JSON documents. The keyspace stores, logs and copies a
 * document's pages without interpreting them; `#storage/json` does that.
 */
import { type PageMap, PAGE_NAME_BYTES, pageName } from '#storage/data/json/page-map.ts';
import { concat } from '#storage/json/buffers.ts';
import { JsonDocument } from '#storage/json/document/document.ts';
import type { PageSource, Patch } from '#storage/json/document/pages.ts';
import { Budget, checkSize, MAX_DOCUMENT_BYTES } from '#storage/json/limits.ts';
import { selectAll } from '#storage/json/path/select.ts';
import type { Path } from '#storage/json/path/syntax.ts';
import { EFFECT, type EffectWriter } from '#storage/keyspace/effects/effects.ts';
import { MAX_COPIED_BYTES } from '#storage/keyspace/effects/undo-log.ts';
import { TYPE_JSON } from '#storage/keyspace/record.ts';
import type { TypeStore } from '#storage/keyspace/types/type-store.ts';
import type { Values } from '#storage/keyspace/values.ts';

/** Removed bytes are restored in several rows, each of which copies the page. A larger removal takes one long row. */
const MAX_SPLIT_BYTES = 64 * MAX_COPIED_BYTES;

type PatchWriter = Pick<EffectWriter, 'begin' | 'bytes' | 'integer'>;

export function pageMapIn(values: Values): PageMap {
  return values.of(TYPE_JSON) as PageMap;
}

export class JsonDocuments {
  readonly #store: TypeStore;
  readonly #map: PageMap;

  constructor(store: TypeStore) {
    this.#store = store;
    this.#map = pageMapIn(store.values);
  }

  /** Returns the pages of this record (`Keyspace.found`). They are valid until the document changes or moves. */
  pagesOf(record: number): PageSource {
    const root = this.#store.records.rootOf(record);
    return { page: (id) => this.#map.get(root, id) };
  }

  /** Returns the compact text of each match, possibly as a view of the arena. Throws a JsonError at a limit. */
  textsAt(record: number, path: Path, budget = new Budget()): Uint8Array[] {
    const document = new JsonDocument(this.pagesOf(record), budget);
    let bytes = 0;
    return selectAll(document, path.segments).map((node) => {
      const text = document.text(node);
      bytes += text.length;
      checkSize(bytes, MAX_DOCUMENT_BYTES);
      return text;
    });
  }

  /**
   * Applies a patch to the key, which must be a document or absent. The key is deleted with its last page, which
   * happens to the partial copy of a migrating document.
   */
  patch(key: Uint8Array, keyStart: number, keyEnd: number, patch: Patch): void {
    const store = this.#store;
    const { page, start, end, bytes } = patch;
    const root = store.openForChange(key, keyStart, keyEnd, TYPE_JSON);
    const old = this.#map.get(root, page);
    if (
      bytes.length === 0 &&
      end - start === old.length &&
      this.#map.size === Math.sign(old.length)
    ) {
      if (!store.removeLocated(true)) return;
    } else {
      if (store.large.any)
        store.large.beforeElement(root, pageName(page).bytes, 0, PAGE_NAME_BYTES);
      if (store.keeping) this.#keep(key, keyStart, keyEnd, patch, old);
      if (!store.changed(this.#splice(root, old, patch))) return;
    }
    writePatch(store.recorder, key, keyStart, keyEnd, patch);
  }

  /** Returns the new root. */
  #splice(root: number, old: Uint8Array, { page, start, end, bytes }: Patch): number {
    if (bytes.length === end - start) {
      old.set(bytes, start);
      return root;
    }
    const isWhole = end - start === old.length;
    this.#map.set(
      root,
      page,
      isWhole ? bytes : concat([old.subarray(0, start), bytes, old.subarray(end)]),
    );
    return this.#map.root;
  }

  /** Writes the undo rows. The last row is applied first, and removes the bytes that the patch added. */
  #keep(key: Uint8Array, keyStart: number, keyEnd: number, patch: Patch, old: Uint8Array): void {
    const { undo } = this.#store;
    const { page, start } = patch;
    const rowBytes = patch.end - start > MAX_SPLIT_BYTES ? patch.end - start : MAX_COPIED_BYTES;
    for (let from = start, isLast = false; !isLast && undo.possible; from += rowBytes) {
      const to = Math.min(from + rowBytes, patch.end);
      isLast = to === patch.end;
      const end = isLast ? start + patch.bytes.length : start;
      writePatch(undo, key, keyStart, keyEnd, { page, start, end, bytes: old.subarray(from, to) });
      undo.end();
    }
  }
}

function writePatch(
  out: PatchWriter,
  key: Uint8Array,
  keyStart: number,
  keyEnd: number,
  { page, start, end, bytes }: Patch,
): void {
  out.begin(EFFECT.jsonPatch, key, keyStart, keyEnd);
  out.bytes(pageName(page).bytes, 0, PAGE_NAME_BYTES);
  out.integer(start);
  out.integer(end - start);
  out.bytes(bytes, 0, bytes.length);
}
