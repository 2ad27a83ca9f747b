/** Represents search arguments. Long ones are usually vectors, so they become strings only on demand. */
import { fromLatin1, latin1 } from '#base/bytes.ts';
import { slabArray } from '#engine/vectors/slab.ts';

/** A string has one character for each byte. Bytes are aligned for a Float32Array. */
export type Argument = string | Uint8Array;

const MAX_STRING_BYTES = 255;
/** Each argument is converted once, because expressions can use one parameter thousands of times. */
const strings = new WeakMap<Uint8Array, string>();

/** Copies bytes[start, end). */
export function copyArgument(bytes: Uint8Array, start = 0, end = bytes.length): Argument {
  if (end - start <= MAX_STRING_BYTES) return latin1(bytes, start, end);
  const copy = slabArray(Uint8Array, end - start);
  copy.set(bytes.subarray(start, end));
  return copy;
}

export function stringOf(argument: Argument): string {
  if (typeof argument === 'string') return argument;
  const string = strings.get(argument) ?? latin1(argument);
  strings.set(argument, string);
  return string;
}

export function bytesOf(argument: Argument): Uint8Array {
  return typeof argument === 'string' ? fromLatin1(argument) : argument;
}
