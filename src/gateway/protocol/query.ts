/** Implements the AWS query protocol, which STS and older CloudWatch clients use: a form in, and XML out. */
import type { NormalizedSchema } from '@smithy/core/schema';
import { isRecord } from '#kube/object.ts';

/** A form field, and the fields whose dotted names continue its name. */
interface Field {
  text?: string;
  readonly children: Map<string, Field>;
}

const MAX_FIELDS = 10_000;

/** Converts a form to the value that the same request has in JSON. The caller checks that value. */
export function readForm(text: string, schema: NormalizedSchema): unknown {
  const root: Field = { children: new Map() };
  let count = 0;
  for (const [name, value] of new URLSearchParams(text)) {
    if (name === 'Action' || name === 'Version') continue;
    let field = root;
    for (const part of name.split('.')) {
      if (!field.children.has(part) && ++count > MAX_FIELDS) throw new Error('too many fields');
      const child = field.children.get(part) ?? { children: new Map() };
      field.children.set(part, child);
      field = child;
    }
    field.text = value;
  }
  return convert(root, schema);
}

function convert({ text = '', children }: Field, schema: NormalizedSchema | undefined): unknown {
  if (schema?.isStructSchema()) {
    const members = new Map(schema.structIterator());
    return Object.fromEntries(
      children.entries().map(([name, child]) => [name, convert(child, members.get(name))]),
    );
  }
  if (schema?.isListSchema()) {
    return [...(children.get('member')?.children ?? [])]
      .toSorted(([one], [other]) => Number(one) - Number(other))
      .map(([, item]) => convert(item, schema.getValueSchema()));
  }
  if (schema?.isTimestampSchema()) return Date.parse(text) / 1000;
  if (schema?.isNumericSchema() && /^-?\d+$/.test(text)) return Number(text);
  if (schema?.isBooleanSchema() && /^(?:true|false)$/.test(text)) return text === 'true';
  return text;
}

/** Returns the XML content for a value: an element for each property, and a `member` element for each list item. */
export function toXml(value: unknown): string {
  if (value instanceof Date) return value.toISOString();
  if (Array.isArray(value)) return value.map((member: unknown) => toXml({ member })).join('');
  if (isRecord(value)) {
    return Object.entries(value)
      .map(([name, inner]) => (inner === undefined ? '' : `<${name}>${toXml(inner)}</${name}>`))
      .join('');
  }
  return String(value)
    .replaceAll(/[\p{Cc}\uFFFE\uFFFF]/gu, ' ')
    .replaceAll(/[&<>]/g, (character) => `&#${character.charCodeAt(0)};`);
}
