/**
 * Decides whether a committed effect can be applied to its key without damaging a data structure. The result depends
 * only on the effect and on the key's content, so all members with the same data agree.
 *
 * An effect that is harmless but finds nothing to change, such as the removal of a missing field, passes this check.
 * applier.ts detects that case and reports it as a conflict too.
 */
import type { ByteReader } from '#base/bytes.ts';
import { DATABASE_COUNT, DATABASE_MAP_TABLE } from '#storage/keyspace/databases.ts';
import { STRING_RAW, TYPE_NAMES } from '#storage/keyspace/record.ts';
import type { Store } from '#storage/keyspace/store.ts';
import { readsFinite } from '#storage/keyspace/types/effect-handler.ts';
import type { EffectOwner } from '#storage/keyspace/types/instances.ts';
import { setFits } from '#storage/keyspace/types/string/effects.ts';
import { EFFECT } from './effects.ts';

const NO_KEY = 'the key does not exist';
const OUT_OF_RANGE = 'an operand is out of range';

type CheckStore = Pick<Store, 'locate' | 'locateKey' | 'records' | 'slot'>;

/**
 * The methods return why the effect on the key bytes[keyStart, keyEnd) cannot be applied, or null if it can. The
 * reader must be at the operands of a complete effect, and is there again afterwards.
 */
export class EffectCheck {
  readonly #store: CheckStore;

  constructor(store: CheckStore) {
    this.#store = store;
  }

  /** Checks a `set`, which replaces a value of any type and is the only effect allowed on the database map. */
  ofSet(reader: ByteReader, keyStart: number, keyEnd: number): string | null {
    const operandsAt = reader.at;
    const store = this.#store;
    store.locateKey(reader.bytes, keyStart, keyEnd);
    const fits = store.slot === DATABASE_MAP_TABLE ? isDatabaseMap(reader) : setFits(reader);
    reader.at = operandsAt;
    return fits ? null : OUT_OF_RANGE;
  }

  /** Checks an effect that belongs to a type. */
  ofTypeEffect(
    { type, kind, handler }: EffectOwner,
    op: number,
    reader: ByteReader,
    keyStart: number,
    keyEnd: number,
  ): string | null {
    const operandsAt = reader.at;
    const store = this.#store;
    const record = store.locate(reader.bytes, keyStart, keyEnd);
    if (record === 0) {
      if (kind === 'changes') return NO_KEY;
    } else {
      const found = store.records.typeOf(record);
      if (found !== type) return `the key holds a ${TYPE_NAMES[found]}`;
    }
    const fits = store.slot !== DATABASE_MAP_TABLE && handler.fits(op, reader, record);
    reader.at = operandsAt;
    return fits ? null : OUT_OF_RANGE;
  }

  /** Checks an effect that applies to a key of any type. */
  ofKeyEffect(op: number, reader: ByteReader, keyStart: number, keyEnd: number): string | null {
    const operandsAt = reader.at;
    const store = this.#store;
    const record = store.locateKey(reader.bytes, keyStart, keyEnd);
    if (record === 0) return NO_KEY;
    const fits = store.slot !== DATABASE_MAP_TABLE && this.#operandsFit(op, reader, record);
    reader.at = operandsAt;
    return fits ? null : OUT_OF_RANGE;
  }

  #operandsFit(op: number, reader: ByteReader, record: number): boolean {
    if (op === EFFECT.setExpiry) return readsFinite(reader);
    if (op === EFFECT.rename || op === EFFECT.copy) return this.#isOtherKey(reader, record);
    return true;
  }

  /** The destination of a rename or copy is a client's key, and not the source. */
  #isOtherKey(reader: ByteReader, source: number): boolean {
    const start = reader.skipShortBlock();
    const store = this.#store;
    return (
      store.locateKey(reader.bytes, start, reader.at) !== source &&
      store.slot !== DATABASE_MAP_TABLE
    );
  }
}

/**
 * True if the operands of a `set` are a valid database map (keyspace/database-map.ts): a permutation, without an
 * expiry.
 */
function isDatabaseMap(reader: ByteReader): boolean {
  if (reader.uint8() !== STRING_RAW << 1) return false;
  const start = reader.skipShortBlock();
  const physicalDbs = reader.bytes.subarray(start, reader.at);
  if (physicalDbs.length !== DATABASE_COUNT) return false;
  return physicalDbs.every(
    (physicalDb, at) => physicalDb < DATABASE_COUNT && physicalDbs.indexOf(physicalDb) === at,
  );
}
