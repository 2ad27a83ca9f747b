/**
 * Decodes a request body and checks it against the operation's schema, which the SDK's own codecs do not do. No error
 * message contains a value, because a value may be a password.
 */
import type { NormalizedSchema } from '@smithy/core/schema';
import type { StaticStructureSchema } from '@smithy/types';
import { decode } from 'cborg';
import { isRecord } from '#kube/object.ts';
import { Fault, invalidValue } from './fault.ts';
import { readForm } from './query.ts';
import type { Protocol } from './route.ts';

/** The longest list in these APIs is that of GetMetricData. */
const MAX_LIST_ITEMS = 500;
const UTF8 = new TextDecoder('utf-8', { fatal: true });

export function readInput(protocol: Protocol, body: Buffer, schema: NormalizedSchema): object {
  let decoded: unknown;
  try {
    decoded = decodeBody(protocol, body, schema);
  } catch {
    throw new Fault('SerializationException', `the request body is not valid ${protocol} data`);
  }
  return checkStructure(decoded, schema, '');
}

function decodeBody(protocol: Protocol, body: Buffer, schema: NormalizedSchema): unknown {
  if (body.length === 0) return {};
  if (protocol === 'json') return JSON.parse(UTF8.decode(body));
  if (protocol === 'query') return readForm(UTF8.decode(body), schema);
  // The SDK's CBOR decoder trusts lengths and exponents: eight bytes make it allocate 500 MiB. Tag 1 is a time.
  return decode(body, { tags: { 1: (content) => content() } });
}

function checkStructure(value: unknown, schema: NormalizedSchema, path: string): object {
  if (!isRecord(value)) throw invalidValue(`${path || 'the request'} must be an object`);
  const members = [...schema.structIterator()];
  const prefix = path === '' ? '' : `${path}.`;
  const unknown = Object.keys(value).find((key) => !members.some(([name]) => name === key));
  if (unknown !== undefined) {
    throw invalidValue(`Holdfast does not know the parameter ${prefix}${unknown}`);
  }
  // A structure's schema lists the required members first, and ends with their number.
  const requiredCount = (schema.getSchema() as StaticStructureSchema)[6] ?? 0;
  const checked: Record<string, unknown> = {};
  for (const [index, [name, member]] of members.entries()) {
    const given = value[name] ?? null;
    if (given !== null) checked[name] = check(given, member, prefix + name);
    else if (index < requiredCount) throw invalidValue(`${prefix}${name} is required`);
  }
  return checked;
}

function check(value: unknown, schema: NormalizedSchema, path: string): unknown {
  const expected = (what: string): never => {
    throw invalidValue(`${path} must be ${what}`);
  };
  if (schema.isStructSchema()) return checkStructure(value, schema, path);
  if (schema.isListSchema()) {
    return Array.isArray(value) && value.length <= MAX_LIST_ITEMS
      ? value.map((item, index) => check(item, schema.getValueSchema(), `${path}[${index}]`))
      : expected(`a list of at most ${MAX_LIST_ITEMS} items`);
  }
  if (schema.isTimestampSchema()) {
    const time = new Date(typeof value === 'number' ? value * 1000 : Number.NaN);
    return Number.isNaN(time.getTime()) ? expected('a timestamp') : time;
  }
  // Every number in the requests of the served operations is a 32-bit integer.
  if (schema.isNumericSchema()) {
    return typeof value === 'number' && (value | 0) === value ? value : expected('an integer');
  }
  if (schema.isBooleanSchema()) return typeof value === 'boolean' ? value : expected('a boolean');
  return typeof value === 'string' && value.isWellFormed() ? value : expected('a string');
}
