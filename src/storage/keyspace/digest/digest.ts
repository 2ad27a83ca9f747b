/**
 * Computes the digest of the keyspace (content-digest.ts) from a cached digest for each slot and the digest of the
 * function libraries, stored scripts and the index catalog.
 * Keys that a slot migration is still importing (transfer/staged-keys.ts) are not included and have
 * a separate digest.
 *
 * A change marks its slot as dirty, and only dirty slots are hashed again. The background refresh (digest-pass.ts) also
 * caches the digests of large values, which stay valid when other keys in their slot change.
 *
 * Invariants: the cached digest of a clean slot is correct; no digest is cached for a value that has changed.
 */
import { TABLE_COUNT } from '#storage/keyspace/databases.ts';
import { ContentDigest, digestText, type DigestWords } from './content-digest.ts';
import { addRecord, DigestPass, type DigestPassStore } from './digest-pass.ts';
import { ValueDigest } from './value-digest.ts';

const WORDS = 4;
const CHANGED = 1;
/** A pass is digesting the slot. A change in the meantime overwrites this with {@link CHANGED}. */
const IN_PROGRESS = 2;

/** The part of the store that the digest uses. */
interface DigestStore extends DigestPassStore {
  readonly slotless: readonly { readonly digest: DigestWords }[];
}

export class Digest {
  /** 0 for each slot whose cached digest is current. */
  readonly #dirty = new Uint8Array(TABLE_COUNT);
  readonly #store: DigestStore;
  readonly #slots = new Int32Array(TABLE_COUNT * WORDS);
  readonly #total = new Int32Array(WORDS);
  readonly #content = new ContentDigest();
  /** Cached digests of large values, by slot and key hash. */
  readonly #values = new Map<number, Map<number, ValueDigest>>();
  /** For each slot in progress, the sum of the pass that began it last. An earlier pass may have missed a change. */
  readonly #sums = new Map<number, ContentDigest>();

  constructor(store: DigestStore) {
    this.#store = store;
  }

  /** Resets the cache after all keys were deleted. */
  forget(): void {
    this.#dirty.fill(0);
    this.#slots.fill(0);
    this.#total.fill(0);
    this.#values.clear();
  }

  markAll(): void {
    this.#dirty.fill(CHANGED);
    this.#values.clear();
  }

  /** Marks a slot in which any key may have changed. */
  markSlot(slot: number): void {
    this.#dirty[slot] = CHANGED;
    this.#values.delete(slot);
  }

  /** Marks the key with this hash as created, changed or deleted. */
  markKey(slot: number, hash: number): void {
    this.#dirty[slot] = CHANGED;
    if (this.#values.size > 0) this.forgetValue(slot, hash);
  }

  /** 32 lower-case hexadecimal digits; all zero for an empty keyspace. */
  text(): string {
    const dirty = this.#dirty;
    for (const mark of [CHANGED, IN_PROGRESS]) {
      for (let slot = dirty.indexOf(mark); slot >= 0; slot = dirty.indexOf(mark, slot + 1)) {
        this.#digestSlot(slot);
      }
    }
    const { slotless } = this.#store;
    return digestText(
      this.#total.map((keys, word) =>
        slotless.reduce((sum, { digest }) => sum ^ digest[word], keys),
      ),
    );
  }

  /** Like {@link text}, but only for the keys in the slots from `first` to `last`. */
  textOf(first: number, last: number): string {
    new DigestPass(this.#store, first, last).step(Infinity);
    const sum = new Int32Array(WORDS);
    for (let slot = first; slot <= last; slot++) {
      for (let word = 0; word < WORDS; word++) sum[word] ^= this.#slots[slot * WORDS + word];
    }
    return digestText(sum);
  }

  /** Called when a pass reaches a slot. Returns false if the slot is clean. */
  beginSlot(slot: number, content: ContentDigest): boolean {
    if (this.#dirty[slot] === 0) return false;
    this.#sums.set(slot, content);
    this.#dirty[slot] = IN_PROGRESS;
    return true;
  }

  /** Caches the result of the pass, unless the slot changed or another pass began it in the meantime. */
  endSlot(slot: number, content: ContentDigest): void {
    if (this.#sums.get(slot) !== content) return;
    this.#sums.delete(slot);
    if (this.#dirty[slot] === IN_PROGRESS) this.#keep(slot, content);
  }

  /** Returns the partial or complete digest of a large value, creating it if none is cached. */
  ofValue(slot: number, hash: number, name: string): ValueDigest {
    const values = this.#values.get(slot) ?? new Map<number, ValueDigest>();
    const known = values.get(hash);
    if (known?.name === name) return known;
    const value = new ValueDigest(name);
    this.#values.set(slot, values.set(hash, value));
    return value;
  }

  forgetValue(slot: number, hash: number): void {
    const values = this.#values.get(slot);
    if (values?.delete(hash) === true && values.size === 0) this.#values.delete(slot);
  }

  #digestSlot(slot: number): void {
    const { table, index } = this.#store;
    const content = this.#content;
    content.clear();
    table.begin(index.rootOf(slot));
    for (let record = table.next(); record !== 0; record = table.next()) this.#add(record, content);
    this.#keep(slot, content);
  }

  #add(record: number, content: ContentDigest): void {
    const { index, reader } = this.#store;
    reader.read(record, index.heap);
    addRecord(reader, content);
  }

  #keep(slot: number, content: ContentDigest): void {
    for (let word = 0; word < WORDS; word++) {
      const at = slot * WORDS + word;
      this.#total[word] ^= this.#slots[at] ^ content.sum[word];
      this.#slots[at] = content.sum[word];
    }
    this.#dirty[slot] = 0;
  }
}
