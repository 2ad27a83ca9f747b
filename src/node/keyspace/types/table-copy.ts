/**
 * Copies what is a table when it is large, in the order of hashes: hashes, sets and sorted sets. So each element either
 * was copied, and its changes are passed on, or will be, with all changes until then.
 */
import type { EffectReader } from '#node/keyspace/effects/reader.ts';
import { type Copying, PartCopy } from '#node/keyspace/transfer/part-copy.ts';

const FIRST_COUNT = 8;
const MOST_AT_ONCE = 256;

/** What {@link Hash}, {@link SetValue} and {@link SortedSet} have in common for that. */
interface ScannedTable {
  scan(cursor: number, count: number, visit: () => void): number;
}

/** For each effect of the type, the number of operand bytes between the key and the element's name. */
export type ElementOffsets = Readonly<Partial<Record<number, number>>>;

export class CopiedTable extends PartCopy {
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

  override step(mostLength: number): boolean {
    const { out } = this.copying;
    do {
      const { length } = out;
      const wanted = Math.floor(((mostLength - length) * this.#copied) / (this.#bytes + 1));
      const count = this.#copied === 0 ? FIRST_COUNT : Math.min(Math.max(1, wanted), MOST_AT_ONCE);
      this.#cursor = this.#table.scan(this.#cursor, count, this.#visit);
      this.#bytes += out.length - length;
    } while (this.#cursor !== 0 && out.length < mostLength);
    return this.#cursor === 0;
  }

  override pass(effect: EffectReader): boolean {
    const offset = this.#offsets[effect.op];
    if (offset === undefined) return false;
    effect.openOperands();
    effect.skip(offset);
    effect.readBytes();
    const { bytes, valueStart, valueEnd } = effect;
    // tables of keys and of elements have the same hash
    const hash = this.copying.store.table.hashOf(bytes, valueStart, valueEnd) >>> 0;
    if (hash < this.#cursor) this.passWhole(effect);
    return true;
  }
}
