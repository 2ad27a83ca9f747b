/** Parses the JSON log lines of members and merges them by time. */
import { isRecord } from '#kube/object.ts';

export interface LogLine {
  /** RFC 3339. A line without a time inherits that of the previous line, or '' if it is the first. */
  readonly time: string;
  readonly member: string;
  readonly raw: string;
  /** Null if the line is not a JSON object, such as a V8 stack trace. */
  readonly fields: Readonly<Record<string, unknown>> | null;
}

/** @param before the time of the previous line, which is used if this line has none. */
export function logLine(raw: string, member: string, before: string): LogLine {
  let fields: Record<string, unknown> | null = null;
  try {
    const parsed: unknown = JSON.parse(raw);
    if (isRecord(parsed)) fields = parsed;
  } catch {
    // The line is shown unchanged.
  }
  const time = fields?.['time'];
  return { time: typeof time === 'string' ? time : before, member, raw, fields };
}

/** Merges logs by time. The sort is stable, so lines with equal times keep their order. */
export function merged(logs: readonly (readonly LogLine[])[]): readonly LogLine[] {
  return logs.flat().toSorted((one, other) => compare(one.time, other.time));
}

function compare(one: string, other: string): number {
  return one < other ? -1 : one > other ? 1 : 0;
}

const LEVELS: Readonly<Record<number, string>> = {
  10: 'trace',
  20: 'debug',
  30: 'info',
  40: 'warn',
  50: 'error',
  60: 'fatal',
};
/** Fields that are shown separately or are the same on every line. */
const KNOWN = new Set([
  'level',
  'time',
  'msg',
  'cluster',
  'shard',
  'member',
  'pid',
  'hostname',
  'stack',
]);

/** The parts of a JSON log line, as text. */
export interface LogParts {
  readonly level: string;
  readonly severity: 'good' | 'warn' | 'bad';
  readonly message: string;
  readonly details: readonly (readonly [name: string, value: string])[];
  /** '' if there is no stack trace. */
  readonly stack: string;
}

export function partsOf(fields: NonNullable<LogLine['fields']>): LogParts {
  const { level, msg = '', stack } = fields;
  return {
    level: LEVELS[Number(level)] ?? String(level),
    severity: Number(level) >= 50 ? 'bad' : Number(level) >= 40 ? 'warn' : 'good',
    message: valueText(msg, false),
    details: Object.entries(fields)
      .filter(([name, value]) => !KNOWN.has(name) && value !== undefined && value !== null)
      .map(([name, value]) => [name, valueText(value)]),
    stack: typeof stack === 'string' ? stack : '',
  };
}

function valueText(value: unknown, quoted = true): string {
  if (typeof value === 'string')
    return quoted && /[\s"=]/.test(value) ? JSON.stringify(value) : value;
  return JSON.stringify(value);
}
