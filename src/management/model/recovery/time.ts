/** Parses the times that users enter, and formats times so that they can be entered again. */

export type ParsedTime = { readonly timeMs: number } | { readonly problem: string };

const TIMESTAMP =
  /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(:\d\d(?:\.\d{1,9})?)? ?(Z|UTC|[+-]\d\d(?::?\d\d)?)?$/;
const AGE = /^(?:(\d+)d ?)?(?:(\d+)h ?)?(?:(\d+)m ?)?(?:(\d+)s ?)?(?:ago)?$/;
const AGE_UNITS_MS = [86_400_000, 3_600_000, 60_000, 1000];
const LAST_TIME_MS = Date.UTC(10_000, 0) - 1;

/** Accepts RFC 3339, also with a space or without seconds, and an age such as `90s` or `1h30m ago`. */
export function parseTime(text: string, nowMs: number): ParsedTime {
  const parsed = parseTimestamp(text.trim()) ?? parseAge(text.trim(), nowMs);
  if (parsed === null)
    return {
      problem: 'expected a time such as 2026-03-01T14:30:00Z, or an age such as 10m or 1h30m',
    };
  if ('timeMs' in parsed && (parsed.timeMs < 0 || parsed.timeMs > LAST_TIME_MS))
    return { problem: 'the year must be between 1970 and 9999' };
  return parsed;
}

/** Like {@link parseTime}, and also accepts `latest`. */
export function parseTargetTime(
  text: string,
  nowMs: number,
): { readonly time: number | 'latest' } | { readonly problem: string } {
  if (text.trim() === 'latest') return { time: 'latest' };
  const parsed = parseTime(text, nowMs);
  return 'problem' in parsed ? parsed : { time: parsed.timeMs };
}

function parseTimestamp(text: string): ParsedTime | null {
  const match = TIMESTAMP.exec(text.toUpperCase());
  if (match === null) return null;
  const [, date, minute, second = ':00', zone] = match;
  if (zone === undefined)
    return { problem: 'the time has no zone: add Z for UTC, or an offset such as +01:00' };
  const asUtcMs = Date.parse(`${date}T${minute}${second}Z`);
  // Date.parse moves February 30 into March.
  if (Number.isNaN(asUtcMs) || !formatTime(asUtcMs).startsWith(`${date}T${minute}`))
    return { problem: 'this date or time of day does not exist' };
  const [hours = 0, minutes = 0] = (zone.match(/\d\d/g) ?? []).map(Number);
  if (hours > 23 || minutes > 59) return { problem: `the offset ${zone} does not exist` };
  const offsetMs = (hours * 60 + minutes) * 60_000;
  return { timeMs: zone.startsWith('-') ? asUtcMs + offsetMs : asUtcMs - offsetMs };
}

function parseAge(text: string, nowMs: number): ParsedTime | null {
  const match = /^\d/.test(text) ? AGE.exec(text) : null;
  if (match === null) return null;
  const ageMs = AGE_UNITS_MS.reduce((sum, unit, at) => sum + unit * Number(match[at + 1] ?? 0), 0);
  return { timeMs: nowMs - ageMs };
}

/** Returns RFC 3339 in UTC, with milliseconds. */
export function formatTime(timeMs: number): string {
  return new Date(timeMs).toISOString();
}
