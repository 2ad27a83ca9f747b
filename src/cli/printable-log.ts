/** Log lines can contain text from scripts and clients, which must not reach a terminal as control characters. */
import { printable, printableLines } from '#base/printable.ts';
import type { LogLine } from '#management/model/log.ts';

/** Returns the line with every string escaped. Only a stack trace keeps its line feeds. */
export function printableLog({ time, member, raw, fields }: LogLine): LogLine {
  return {
    time: printable(time),
    member,
    raw: printable(raw),
    fields: fields === null ? null : printableFields(fields),
  };
}

function printableFields(fields: object): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [
      printable(name),
      name === 'stack' && typeof value === 'string' ? printableLines(value) : printableValue(value),
    ]),
  );
}

function printableValue(value: unknown): unknown {
  if (typeof value === 'string') return printable(value);
  if (Array.isArray(value)) return value.map(printableValue);
  return typeof value === 'object' && value !== null ? printableFields(value) : value;
}
