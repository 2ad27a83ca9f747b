/** JSON documents. The order of members and the notation of numbers and escapes do not count as differences. */
import { quote } from '#base/printable.ts';
import { isDeepStrictEqual } from 'node:util';
import { readBoth, type ValueType } from './value-type.ts';

/** Keeps all digits of a 64-bit integer. */
function exactInteger(_name: string, value: unknown, context?: { source?: string }): unknown {
  if (typeof value !== 'number' || !Number.isInteger(value)) return value;
  const text = context?.source ?? '';
  return BigInt(/^-?\d{1,20}$/.test(text) ? text : value);
}

function parse(text: string | null): unknown {
  return text === null
    ? undefined
    : JSON.parse(Buffer.from(text, 'latin1').toString(), exactInteger);
}

/** Returns the path of the first value that differs between two unequal values. */
function pathOfDifference(a: unknown, b: unknown): string {
  if (!(a instanceof Object && b instanceof Object) || Array.isArray(a) !== Array.isArray(b))
    return '';
  const [first, second] = [a, b].map((value) => new Map<string, unknown>(Object.entries(value)));
  for (const name of [...first.keys(), ...second.keys()]) {
    if (isDeepStrictEqual(first.get(name), second.get(name))) continue;
    const step = Array.isArray(a) ? `[${name}]` : `.${name}`;
    return step + pathOfDifference(first.get(name), second.get(name));
  }
  return '';
}

export const JSON_DOCUMENT: ValueType = {
  readSmall: (name) => ['JSON.GET', name],
  isSameSmall: (a, b) => a === b,
  async difference(transfer) {
    const [a, b] = await readBoth(transfer, (key) => key('JSON.GET').then(parse));
    if (isDeepStrictEqual(a, b)) return null;
    return `path ${quote(Buffer.from(`$${pathOfDifference(a, b)}`).toString('latin1'))} differs`;
  },
  async rebuild({ source, target }) {
    const text = await source<string | null>('JSON.GET');
    if (text !== null) await target('JSON.SET', '.', text);
  },
};
