/** Reads JSON numbers and computes with them: exactly if operands and result are 64-bit integers, else as doubles. */
import { latin1 } from '#base/bytes.ts';
import { JSON_ERRORS, JsonError } from '#storage/json/errors.ts';

/** A bigint is within the range of a signed 64-bit integer. */
export type JsonNumber = number | bigint;
export type Operation = 'add' | 'multiply';

const INTEGER = /^-?\d{1,19}$/;

function isInt64(value: bigint): boolean {
  return BigInt.asIntN(64, value) === value;
}

export function parseNumber(text: Uint8Array): JsonNumber {
  const written = latin1(text);
  if (!INTEGER.test(written)) return Number(written);
  const integer = BigInt(written);
  return isInt64(integer) ? integer : Number(written);
}

/** Returns the text of the result. */
export function compute(operation: Operation, left: JsonNumber, right: JsonNumber): string {
  if (typeof left === 'bigint' && typeof right === 'bigint') {
    const exact = operation === 'add' ? left + right : left * right;
    if (isInt64(exact)) return String(exact);
  }
  const result = operation === 'add' ? Number(left) + Number(right) : Number(left) * Number(right);
  if (!Number.isFinite(result)) throw new JsonError(JSON_ERRORS.overflow);
  // A rounded result must not be mistaken for an exact integer later.
  return Math.abs(result) > Number.MAX_SAFE_INTEGER ? result.toExponential() : String(result);
}
