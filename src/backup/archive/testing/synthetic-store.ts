/** Adds computed ranges to the archive in a folder, so that a test can use millions. Each has one idle entry. */
import { writeEnvelope } from '#backup/archive/envelope.ts';
import { FolderStore } from '#backup/store/folder.ts';
import type { Store, StoredObject } from '#backup/store/store.ts';
import type { Range, RangeHeader } from '#backup/timeline/chain.ts';
import { parseRangeName, rangeName, rangesFolder } from '#backup/timeline/names.ts';
import { ByteWriter } from '#base/bytes.ts';
import { encodeFrames, positionOf } from '#storage/feed/frames.ts';
import { encodeEffects, FIRST_PART, KIND_EFFECTS, LAST_PART } from '#storage/feed/payload.ts';
import type { Entry } from '#protocol/log/entry.ts';

export const ARCHIVE_ID = { cluster: 'shop', clusterId: 'id' };
export const RANGE_MS = 1000;

/** Returns the range at this distance, from 1, after the stored range `tail`. */
export function syntheticRange(tail: RangeHeader, distance: number): Range {
  const entryAt = (at: number): Entry => {
    const payload = new ByteWriter(16);
    encodeEffects(
      payload,
      tail.timeMs + at * RANGE_MS,
      FIRST_PART | LAST_PART,
      new Uint8Array(0),
      0,
      0,
    );
    return { index: tail.last.index + at, term: 1, kind: KIND_EFFECTS, payload: payload.written };
  };
  const entry = entryAt(distance);
  const header = {
    ...tail,
    sequence: tail.sequence + distance,
    after: distance === 1 ? tail.last : positionOf(entryAt(distance - 1)),
    last: positionOf(entry),
    timeMs: tail.timeMs + distance * RANGE_MS,
    digests: [],
  };
  return { header, entries: encodeFrames([entry]) };
}

export class SyntheticStore extends FolderStore {
  /** The first index of the oldest computed range that is not removed. */
  firstIndex: number;
  readonly #lastIndex: number;
  readonly #tail: RangeHeader;
  readonly #folder: string;

  constructor(path: string, tail: RangeHeader, count: number) {
    super(path);
    this.#tail = tail;
    this.firstIndex = tail.last.index + 1;
    this.#lastIndex = tail.last.index + count;
    this.#folder = rangesFolder(ARCHIVE_ID, tail.chain);
  }

  override list(prefix: string): AsyncIterable<StoredObject> {
    if (this.#folder.startsWith(prefix) || prefix.startsWith(this.#folder))
      throw new Error(`a sorted listing of ${prefix} would hold all ranges in memory`);
    return super.list(prefix);
  }

  /** Yields the computed ranges in descending order. */
  override async *scan(prefix: string): AsyncIterable<StoredObject> {
    yield* super.scan(prefix);
    if (!this.#folder.startsWith(prefix) && !prefix.startsWith(this.#folder)) return;
    const digits = prefix.slice(this.#folder.length);
    const low = Math.max(this.firstIndex, Number(digits.padEnd(16, '0')));
    for (let at = Math.min(this.#lastIndex, Number(digits.padEnd(16, '9'))); at >= low; at--)
      yield { name: rangeName(ARCHIVE_ID, this.#tail.chain, at), sizeBytes: 500, modifiedMs: 1 };
  }

  override async *read(name: string, from = 0): AsyncIterable<Uint8Array> {
    const index = this.#computedIndex(name);
    if (index === null) {
      yield* super.read(name, from);
      return;
    }
    const { header, entries } = syntheticRange(this.#tail, index - this.#tail.last.index);
    let pieces: Uint8Array[] = [];
    const create: Store['create'] = async (_name, _size, content) => {
      pieces = await Array.fromAsync(content);
    };
    await writeEnvelope({ create }, name, header, [entries]);
    yield* pieces;
  }

  /** Computed ranges must be removed oldest first. */
  override async remove(names: readonly string[]): Promise<void> {
    for (const name of names) {
      const index = this.#computedIndex(name);
      if (index === null) await super.remove([name]);
      else if (index === this.firstIndex) this.firstIndex++;
      else throw new Error(`${name} was removed before an older range`);
    }
  }

  #computedIndex(name: string): number | null {
    const index = parseRangeName(name) ?? 0;
    return this.firstIndex <= index && index <= this.#lastIndex ? index : null;
  }
}
