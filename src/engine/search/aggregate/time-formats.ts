/** Implements `timefmt` and `parsetime` with the conversions of C's strftime and strptime, in UTC and the C locale. */
import { quoted, SearchError } from '#engine/search/errors.ts';

const MAX_TEMPLATE_BYTES = 256;
const DAY_MS = 86_400_000;
const DAYS = 'Sunday Monday Tuesday Wednesday Thursday Friday Saturday'.split(' ');
const MONTHS =
  'January February March April May June July August September October November December'.split(
    ' ',
  );

/** The conversions that stand for others. */
const ALIASES: Readonly<Record<string, string | undefined>> = {
  c: '%a %b %e %H:%M:%S %Y',
  D: '%m/%d/%y',
  F: '%Y-%m-%d',
  h: '%b',
  n: '\n',
  r: '%I:%M:%S %p',
  R: '%H:%M',
  t: '\t',
  T: '%H:%M:%S',
  x: '%m/%d/%y',
  X: '%H:%M:%S',
};

function expand(template: string): string {
  if (template.length > MAX_TEMPLATE_BYTES)
    throw new SearchError(`ERR a time format exceeds ${MAX_TEMPLATE_BYTES} bytes`);
  return template.replace(/%(.)/gs, (conversion, letter: string) => ALIASES[letter] ?? conversion);
}

function unsupported(letter: string): SearchError {
  return new SearchError(`ERR unsupported conversion ${quoted(`%${letter}`)} in a time format`);
}

function pad(value: number, length = 2, filler = '0'): string {
  return String(value).padStart(length, filler);
}

function daysSinceNewYear(date: Date): number {
  const newYear = new Date(date).setUTCMonth(0, 1);
  return Math.round((date.getTime() - newYear) / DAY_MS);
}

/** An ISO week belongs to the year of its Thursday. */
function thursdayOf(date: Date): Date {
  return new Date(date.getTime() + (4 - (date.getUTCDay() || 7)) * DAY_MS);
}

const FORMATTERS: Readonly<Record<string, ((date: Date) => string | number) | undefined>> = {
  '%': () => '%',
  a: (date) => DAYS[date.getUTCDay()].slice(0, 3),
  A: (date) => DAYS[date.getUTCDay()],
  b: (date) => MONTHS[date.getUTCMonth()].slice(0, 3),
  B: (date) => MONTHS[date.getUTCMonth()],
  d: (date) => pad(date.getUTCDate()),
  e: (date) => pad(date.getUTCDate(), 2, ' '),
  G: (date) => thursdayOf(date).getUTCFullYear(),
  H: (date) => pad(date.getUTCHours()),
  I: (date) => pad(date.getUTCHours() % 12 || 12),
  j: (date) => pad(daysSinceNewYear(date) + 1, 3),
  m: (date) => pad(date.getUTCMonth() + 1),
  M: (date) => pad(date.getUTCMinutes()),
  p: (date) => (date.getUTCHours() < 12 ? 'AM' : 'PM'),
  s: (date) => date.getTime() / 1000,
  S: (date) => pad(date.getUTCSeconds()),
  u: (date) => date.getUTCDay() || 7,
  U: (date) => pad(Math.floor((daysSinceNewYear(date) + 7 - date.getUTCDay()) / 7)),
  V: (date) => pad(Math.floor(daysSinceNewYear(thursdayOf(date)) / 7) + 1),
  w: (date) => date.getUTCDay(),
  W: (date) => pad(Math.floor((daysSinceNewYear(date) + 8 - (date.getUTCDay() || 7)) / 7)),
  y: (date) => pad(date.getUTCFullYear() % 100),
  Y: (date) => date.getUTCFullYear(),
  z: () => '+0000',
  Z: () => 'GMT',
};

/** Returns null for a time that is out of range. */
export function formatTime(seconds: number, template: string): string | null {
  const date = new Date(Math.trunc(seconds) * 1000);
  if (Number.isNaN(date.getTime())) return null;
  return expand(template).replace(/%(.)/gs, (_, letter: string) => {
    const format = FORMATTERS[letter];
    if (format === undefined) throw unsupported(letter);
    return String(format(date));
  });
}

type Unit =
  | 'year'
  | 'month'
  | 'day'
  | 'hour'
  | 'minute'
  | 'second'
  | 'afternoon'
  | 'offset'
  | 'epoch'
  | 'weekday';
/** The reader returns NaN for a value that is out of range. */
type Parser = readonly [pattern: RegExp, unit: Unit, read: (text: string) => number];

function digits(
  unit: Unit,
  min: number,
  max: number,
  convert = (value: number): number => value,
): Parser {
  const pattern = new RegExp(` *\\d{1,${String(max).length}}`, 'y');
  return [
    pattern,
    unit,
    (text) => (Number(text) >= min && Number(text) <= max ? convert(Number(text)) : Number.NaN),
  ];
}

function nameIn(unit: Unit, names: readonly string[]): Parser {
  const pattern = new RegExp([...names, ...names.map((name) => name.slice(0, 3))].join('|'), 'iy');
  return [
    pattern,
    unit,
    (text) => 1 + names.findIndex((name) => name.toLowerCase().startsWith(text.toLowerCase())),
  ];
}

function offsetSecondsOf(text: string): number {
  const number = text.replace(/\D/g, '');
  return (
    (text.startsWith('-') ? -60 : 60) * (Number(number.slice(0, 2)) * 60 + Number(number.slice(2)))
  );
}

const PARSERS: Readonly<Record<string, Parser | undefined>> = {
  a: nameIn('weekday', DAYS),
  A: nameIn('weekday', DAYS),
  b: nameIn('month', MONTHS),
  B: nameIn('month', MONTHS),
  d: digits('day', 1, 31),
  e: digits('day', 1, 31),
  H: digits('hour', 0, 23),
  I: digits('hour', 1, 12, (hour) => hour % 12),
  j: digits('day', 1, 366),
  m: digits('month', 1, 12),
  M: digits('minute', 0, 59),
  p: [/[AP]M/iy, 'afternoon', (text) => Number(/^p/i.test(text))],
  s: [/-?\d{1,15}/y, 'epoch', Number],
  S: digits('second', 0, 61),
  y: digits('year', 0, 99, (year) => year + (year < 69 ? 2000 : 1900)),
  Y: digits('year', 0, 9999),
  z: [/Z|[-+]\d\d(?::?\d\d)?/y, 'offset', offsetSecondsOf],
};
const SPACES = /[\t-\r ]*/y;

/** Returns a Unix time in seconds, or null if the text does not start with a time in this format. */
export function parseTime(text: string, template: string): number | null {
  const units: Partial<Record<Unit, number>> = {};
  let at = 0;
  const consume = (pattern: RegExp): string | undefined => {
    pattern.lastIndex = at;
    const match = pattern.exec(text)?.[0];
    at += match?.length ?? 0;
    return match;
  };
  for (const token of expand(template).match(/%.|./gs) ?? []) {
    if (/^[\t-\r ]$/.test(token)) consume(SPACES);
    else if (token.length === 1 || token === '%%') {
      if (text[at++] !== token[0]) return null;
    } else {
      const parser = PARSERS[token[1]];
      if (parser === undefined) throw unsupported(token[1]);
      const match = consume(parser[0]);
      if (match === undefined || Number.isNaN(parser[2](match))) return null;
      units[parser[1]] = parser[2](match);
    }
  }
  const {
    year = 1900,
    month = 1,
    day = 1,
    hour = 0,
    minute = 0,
    second = 0,
    afternoon = 0,
    offset = 0,
  } = units;
  const midnight = new Date(0).setUTCFullYear(year, month - 1, day) / 1000;
  return (
    units.epoch ??
    midnight + (afternoon === 1 ? (hour % 12) + 12 : hour) * 3600 + minute * 60 + second - offset
  );
}
