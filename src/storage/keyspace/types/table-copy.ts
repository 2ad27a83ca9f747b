/**
 * Copies a large hash, set or sorted set to another shard for a slot migration, in steps, in the order of its elements'
 * hash values. Changes to an element that is already copied are forwarded to that shard. Any other element is copied
 * later, in its state at that time.
 */
import type { EffectReader } from '#storage/keyspace/effects/reader.ts';
import { type Copying, PartCopy } from '#storage/keyspace/transfer/part-copy.ts';

const FIRST_COUNT = 8;
const MAX_AT_ONCE = 256;

/** The part of {@link Hash}, {@link SetValue} and {@link SortedSet} that the copy uses. */
interface ScannedTable {
  scan(cursor: number, count: number, visit: () => void): number;
}

/** For each effect of the type, the number of operand bytes between the key and the element's name. */
export type ElementOffsets = Readonly<Partial<Record<number, number>>>;

export class TableCopy extends PartCopy {
  /** All elements below this hash were copied. */
  #cursor = 0;
  #copied = 0;
  #bytes = 0;
  readonly #table: ScannedTable;
  readonly #offsets: ElementOffsets;
  readonly #visit: () => void;

  /** @param visit copies the element that the table is at. */
  constructor(copying: Copying, table: ScannedTable, offsets: ElementOffsets, visit: () => void) {
    super(copying);
    this.#table = table;
    this.#offsets = offsets;
    this.#visit = () => {
      this.#copied++;
      visit();
    };
  }

  override step(maxLength: number): boolean {
    const { out } = this.copying;
    do {
      const { length } = out;
      const wanted = Math.floor(((maxLength - length) * this.#copied) / (this.#bytes + 1));
      const count = this.#copied === 0 ? FIRST_COUNT : Math.min(Math.max(1, wanted), MAX_AT_ONCE);
      this.#cursor = this.#table.scan(this.#cursor, count, this.#visit);
      this.#bytes += out.length - length;
    } while (this.#cursor !== 0 && out.length < maxLength);
    return this.#cursor === 0;
  }

  override forward(effect: EffectReader): boolean {
    const offset = this.#offsets[effect.op];
    if (offset === undefined) return false;
    effect.openOperands();
    effect.skip(offset);
    effect.readBytes();
    const { bytes, valueStart, valueEnd } = effect;
    // Key tables and element tables use the same hash function.
    const hash = this.copying.store.table.hashOf(bytes, valueStart, valueEnd) >>> 0;
    if (hash < this.#cursor) this.forwardWhole(effect);
    return true;
  }
}
