/**
 * The interface through which a value type checks and applies its effects and the inverse changes ("rows") that it
 * wrote to the undo log. effects/applier.ts calls it.
 */
import type { ByteReader } from '#base/bytes.ts';

/** What an operation requires of its key. */
export type EffectKind =
  /** The key has the type or does not exist. */
  | 'creates'
  /** The key exists and has the type. */
  | 'changes'

  /** The operation occurs only in the undo log, and is not checked. */
  | 'undo';

/** The operations of a type, by their numbers in `EFFECT` and `UNDO`. */
export type EffectKinds = Readonly<Partial<Record<number, EffectKind>>>;

/** Both methods receive the reader positioned at the operands of a complete effect, directly after the key. */
export interface EffectHandler {
  /**
   * Returns false if applying the operands would damage the value. The key is known to match the effect's kind.
   * The result must depend only on the operands and the value, so that all members agree.
   * @param record the key's record, or 0 if the key does not exist.
   */
  fits(op: number, reader: ByteReader, record: number): boolean;
  /**
   * Reads all operands and applies the operation to the key reader.bytes[keyStart, keyEnd). Returns false if the value
   * lacks an element that the operation expects.
   */
  apply(op: number, reader: ByteReader, keyStart: number, keyEnd: number): boolean;
}

/** Reads a 64-bit float operand and tests that it is finite. */
export function readsFinite(reader: ByteReader): boolean {
  return Number.isFinite(reader.float64());
}

/** For the default case of a handler's switch. */
export function unknownOp(op: number): never {
  throw new RangeError(`operation ${op} is declared by a type whose handler does not implement it`);
}
