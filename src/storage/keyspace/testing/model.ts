/**
 * A reference model of the keyspace, made of JavaScript objects, that tests compare the real keyspace with. Bytes are
 * Latin-1 characters.
 */
import { fromLatin1 } from '#base/bytes.ts';
import { copyOfStream, describeStream, type ModelStream } from './stream-model.ts';

export type ModelValue =
  | { readonly type: 'string'; text: string }
  | ModelHash
  | { readonly type: 'list'; elements: string[] }
  | { readonly type: 'set'; readonly members: Set<string> }
  | { readonly type: 'zset'; readonly scores: Map<string, number> }
  | ModelStream;

export interface ModelHash {
  readonly type: 'hash';
  readonly fields: Map<string, string>;
  /** The expiry times of the fields that have one. */
  readonly times: Map<string, number>;
}

export interface ModelKey {
  value: ModelValue;
  expiresAtMs: number;
}

export type Model = Map<string, ModelKey>;

/** Returns a canonical description: equal values have equal text. */
export function describe({ value, expiresAtMs }: ModelKey): string {
  return `${value.type} until ${expiresAtMs}: ${content(value)}`;
}

/** Describes every key and its content. */
export function describeAll(model: Model): Map<string, string> {
  return new Map([...model].map(([key, held]) => [key, describe(held)]));
}

function content(value: ModelValue): string {
  switch (value.type) {
    case 'string':
      return value.text;
    case 'hash':
      return JSON.stringify([[...value.fields].sort(byFirst), [...value.times].sort(byFirst)]);
    case 'list':
      return JSON.stringify(value.elements);
    case 'set':
      return JSON.stringify([...value.members].sort());
    case 'stream':
      return describeStream(value);
    default:
      return JSON.stringify([...value.scores].sort(byFirst));
  }
}

function byFirst(a: readonly [string, unknown], b: readonly [string, unknown]): number {
  return a[0] < b[0] ? -1 : 1;
}

export function copyOf(value: ModelValue): ModelValue {
  switch (value.type) {
    case 'string':
      return { ...value };
    case 'hash':
      return { type: 'hash', fields: new Map(value.fields), times: new Map(value.times) };
    case 'list':
      return { type: 'list', elements: [...value.elements] };
    case 'set':
      return { type: 'set', members: new Set(value.members) };
    case 'stream':
      return copyOfStream(value);
    default:
      return { type: 'zset', scores: new Map(value.scores) };
  }
}

/** Builds a model hash from stored field values, which start with an expiry time if `isTimed`. */
export function hashOf(values: Iterable<readonly [string, string]>, isTimed: boolean): ModelHash {
  const hash: ModelHash = { type: 'hash', fields: new Map(), times: new Map() };
  for (const [field, value] of values) {
    hash.fields.set(field, isTimed ? value.slice(8) : value);
    const time = isTimed ? new DataView(fromLatin1(value).buffer).getFloat64(0, true) : 0;
    if (time !== 0) hash.times.set(field, time);
  }
  return hash;
}
