/** JSON documents. The order of members and the notation of numbers and escapes do not count as differences. */
import { readsEqual, type ValueType } from './value-type.ts';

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

export const JSON_DOCUMENT: ValueType = {
  isEqual: (transfer) => readsEqual(transfer, (key) => key('JSON.GET').then(parse)),
  async rebuild({ source, target }) {
    const text = await source<string | null>('JSON.GET');
    if (text !== null) await target('JSON.SET', '.', text);
  },
};
