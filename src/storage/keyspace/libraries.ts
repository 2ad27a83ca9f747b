/**
 * Stores function libraries, each with a name and a source text. Like keys, they are logged, undone, digested and
 * included in snapshots. They belong to no slot and survive FLUSHALL. Further instances hold the scripts of
 * SCRIPT LOAD (stored-scripts.ts), the catalog of search indexes (index-catalog.ts) and the following state.
 *
 * Invariant: a library map is immutable, and each change replaces it. A caller that holds a map therefore has a stable
 * view, and can detect any change by comparing references.
 */
import { ByteRange } from '#base/byte-range.ts';
import { ByteReader, ByteWriter, fromLatin1, latin1 } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import { invariant } from '#base/invariant.ts';
import {
  CATALOG,
  ContentDigest,
  type DigestWords,
  FOLLOWING_RECORD,
  LIBRARY,
  SCRIPT,
} from './digest/content-digest.ts';
import { EFFECT, type EffectWriter } from './effects/effects.ts';

export interface Library {
  /** Letters, digits and underscores. */
  readonly name: string;
  readonly source: Uint8Array;
}

/** Libraries by name. */
export type LibraryMap = ReadonlyMap<string, Library>;

/**
 * Limit on all libraries together, as {@link bytesOf} counts them. They are stored in the snapshot header, which is
 * read all at once.
 */
export const MAX_LIBRARY_BYTES = 16 * 1024 * 1024;
/** What a library takes besides its name and text. */
const OVERHEAD_BYTES = 256;

export const NO_LIBRARIES: LibraryMap = new Map();

/** The effects and the digest type that distinguish the instances. */
export const FUNCTIONS = {
  put: EFFECT.libraryPut,
  delete: EFFECT.libraryDelete,
  type: LIBRARY,
} as const;
export const SCRIPTS = {
  put: EFFECT.scriptPut,
  delete: EFFECT.scriptDelete,
  type: SCRIPT,
} as const;
export const INDEX_CATALOG = {
  put: EFFECT.catalogPut,
  delete: EFFECT.catalogDelete,
  type: CATALOG,
} as const;
export const FOLLOWING = {
  put: EFFECT.followingPut,
  delete: EFFECT.followingDelete,
  type: FOLLOWING_RECORD,
} as const;
type Kind = typeof FUNCTIONS | typeof SCRIPTS | typeof INDEX_CATALOG | typeof FOLLOWING;

/** Returns the memory that is accounted for a library. */
export function bytesOf({ name, source }: Library): number {
  return OVERHEAD_BYTES + name.length + source.length;
}

/** Encodes libraries as a section of the snapshot header. The result is empty if there are none. */
export function encodeLibraries(libraries: LibraryMap): Uint8Array {
  const writer = new ByteWriter(256);
  for (const { name, source } of libraries.values()) {
    writer.string(name);
    writer.block(source);
  }
  return writer.copy();
}

/** The inverse of {@link encodeLibraries}. Throws TruncatedError. */
export function decodeLibraries(bytes: Uint8Array): LibraryMap {
  const reader = new ByteReader(bytes);
  const libraries = new Map<string, Library>();
  while (reader.left > 0) {
    const name = reader.string();
    libraries.set(name, { name, source: reader.block().slice() });
  }
  return libraries;
}

/** Returns the libraries' contribution to the keyspace digest. */
export function digestOfLibraries(libraries: LibraryMap, kind: Kind): DigestWords {
  const content = new ContentDigest();
  const range = new ByteRange();
  for (const { name, source } of libraries.values()) {
    const key = fromLatin1(name);
    range.set(key, viewOf(key), 0, key.length);
    content.begin(kind.type, 0, range);
    range.set(source, viewOf(source), 0, source.length);
    content.addString(range);
  }
  return content.sum;
}

/** The part of the store that records changes of libraries. */
interface LibraryStore {
  readonly recorder: EffectWriter;
  readonly recording: boolean;
  readonly openBatch: number;
  awaitedBatch: number;
}

export class Libraries {
  readonly #store: LibraryStore;
  readonly #kind: Kind;
  #all = NO_LIBRARIES;
  #bytes = 0;
  #digest: DigestWords | null = null;
  /** The previous libraries for each uncommitted batch that changed them. */
  #before: { readonly batch: number; readonly all: LibraryMap }[] = [];

  constructor(store: LibraryStore, kind: Kind) {
    this.#kind = kind;
    this.#store = store;
  }

  /** The current libraries. A command whose reply depends on them must use {@link read}. */
  get all(): LibraryMap {
    return this.#all;
  }

  /** The memory that they take, in bytes. */
  get bytes(): number {
    return this.#bytes;
  }

  get digest(): DigestWords {
    return (this.#digest ??= digestOfLibraries(this.#all, this.#kind));
  }

  /** The batch of the last change; 0 if it is committed. */
  get uncommittedBatch(): number {
    return this.#before.at(-1)?.batch ?? 0;
  }

  /**
   * Returns the libraries to a command, whose reply then waits for their last change to commit (rule W2 in
   * docs/internals/write-path.md).
   */
  read(): LibraryMap {
    const store = this.#store;
    const batch = this.uncommittedBatch;
    if (batch > store.awaitedBatch) store.awaitedBatch = batch;
    return this.#all;
  }

  /** Adds a library or replaces the one with the same name. The source is not copied. */
  put(library: Library): void {
    const name = fromLatin1(library.name);
    const all = new Map(this.#all);
    all.set(library.name, library);
    if (this.#change(all)) {
      const { recorder } = this.#store;
      recorder.begin(this.#kind.put, name, 0, name.length);
      recorder.bytes(library.source, 0, library.source.length);
    }
  }

  /** Deletes a library, which must exist. */
  delete(libraryName: string): void {
    const name = fromLatin1(libraryName);
    const all = new Map(this.#all);
    invariant(all.delete(libraryName), 'the library to delete exists');
    if (this.#change(all)) {
      this.#store.recorder.begin(this.#kind.delete, name, 0, name.length);
    }
  }

  /** Whether `op` is an effect on this instance. */
  owns(op: number): boolean {
    return op === this.#kind.put || op === this.#kind.delete;
  }

  /** Applies the effect `op`, whose key is bytes[start, end). Returns false if a deleted library does not exist. */
  apply(op: number, reader: ByteReader, bytes: Uint8Array, start: number, end: number): boolean {
    const name = latin1(bytes, start, end);
    if (op === this.#kind.delete) {
      if (!this.#all.has(name)) return false;
      this.delete(name);
      return true;
    }
    const from = reader.skipShortBlock();
    this.put({ name, source: bytes.slice(from, reader.at) });
    return true;
  }

  /** Replaces the libraries with those from a snapshot. */
  load(all: LibraryMap): void {
    this.#before = [];
    this.#set(all);
  }

  /** Returns to a state from earlier in the running execution unit. */
  rollBack(all: LibraryMap): void {
    this.#set(all);
  }

  committed(batch: number): void {
    const before = this.#before;
    while (before.length > 0 && before[0].batch <= batch) before.shift();
  }

  /** Reverts the changes of all batches after `afterBatch`. */
  undo(afterBatch: number): void {
    const first = this.#before.findIndex(({ batch }) => batch > afterBatch);
    if (first < 0) return;
    this.#set(this.#before[first].all);
    this.#before.length = first;
  }

  /** Installs the new map. Returns true if the caller must record the effect. */
  #change(all: LibraryMap): boolean {
    const { recording, openBatch } = this.#store;
    if (recording && this.#before.at(-1)?.batch !== openBatch) {
      this.#before.push({ batch: openBatch, all: this.#all });
    }
    this.#set(all);
    if (recording) this.#store.awaitedBatch = openBatch;
    return recording;
  }

  #set(all: LibraryMap): void {
    this.#all = all;
    this.#digest = null;
    this.#bytes = 0;
    for (const library of all.values()) this.#bytes += bytesOf(library);
  }
}

/** Whether `op` changes a function library, a stored script, the index catalog or the following state. */
export function isLibraryOp(op: number): boolean {
  return op >= EFFECT.libraryPut && op <= EFFECT.followingDelete;
}
