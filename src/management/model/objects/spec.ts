/** Reads, edits and compares specs as plain JSON. Fields that the schema does not declare are always kept. */
import { KINDS, type Kind } from '#api/kinds.ts';
import type { Fields, Node } from '#api/schema/schema.ts';
import { invariant } from '#base/invariant.ts';
import { fieldAt, isRecord } from '#kube/object.ts';

export type Spec = Readonly<Record<string, unknown>>;

export function fieldsOf({ schema }: Node): Fields {
  return schema.type === 'object' ? schema.fields : {};
}

/** @param path a declared field below `spec`, such as `storage.size` */
export function nodeAt(kind: Kind, path: string): Node {
  return path.split('.').reduce((node, name) => {
    invariant(name in fieldsOf(node), 'the schema declares the field');
    return fieldsOf(node)[name];
  }, KINDS[kind].spec);
}

export function valueAt(spec: Spec, path: string): unknown {
  return fieldAt(spec, ...path.split('.'));
}

export function valueOrDefault(kind: Kind, spec: Spec, path: string): unknown {
  return valueAt(spec, path) ?? nodeAt(kind, path).fallback;
}

/** Returns a copy with the value at `path`. Undefined unsets the field. */
export function withValue(spec: unknown, path: string, value: unknown): Spec {
  const [name, ...rest] = path.split('.');
  const copy = isRecord(spec) ? { ...spec } : {};
  copy[name] = rest.length === 0 ? value : withValue(copy[name], rest.join('.'), value);
  if (copy[name] === undefined) delete copy[name];
  return copy;
}

/** Omits the fields that have an empty default value. Other empty values, such as a label selector, are significant. */
export function compactSpec(kind: Kind, spec: unknown): Spec {
  return isRecord(spec) ? (compact(KINDS[kind].spec, spec) as Spec) : {};
}

function compact({ schema }: Node, value: unknown): unknown {
  if (schema.type === 'list' && Array.isArray(value)) {
    return value.map((item) => compact(schema.item, item));
  }
  if (schema.type !== 'object' || !isRecord(value)) return value;
  const entries = Object.entries(value).flatMap(([name, given]) => {
    if (!Object.hasOwn(schema.fields, name)) return [[name, given]];
    const node = schema.fields[name];
    const kept = compact(node, given);
    const hasEmptyDefault = node.fallback === '' || typeof node.fallback === 'object';
    return hasEmptyDefault && isSameJson(kept, node.fallback) ? [] : [[name, kept]];
  });
  return Object.fromEntries(entries);
}

export function isSameJson(one: unknown, other: unknown): boolean {
  if (Array.isArray(one) && Array.isArray(other)) {
    return one.length === other.length && one.every((item, at) => isSameJson(item, other[at]));
  }
  if (!isRecord(one) || !isRecord(other)) return one === other;
  return Object.keys({ ...one, ...other }).every((name) => isSameJson(one[name], other[name]));
}

/** Returns the JSON merge patch that turns `before` into `after`. */
export function patchBetween(before: Spec, after: Spec): Spec {
  const entries = Object.keys({ ...before, ...after }).flatMap((name) => {
    const [old, next] = [before[name], Object.hasOwn(after, name) ? after[name] : null];
    if (isSameJson(old, next)) return [];
    return [[name, isRecord(old) && isRecord(next) ? patchBetween(old, next) : next]];
  });
  return Object.fromEntries(entries) as Spec;
}
