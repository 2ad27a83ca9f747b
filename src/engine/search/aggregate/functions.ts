/** Implements the operators and functions of APPLY and FILTER expressions. */
import { fromLatin1, latin1 } from '#base/bytes.ts';
import { distanceBetween } from '#engine/geo/distance.ts';
import { parsePoint, positionOf } from '#engine/search/geo/points.ts';
import { quoted, SearchError } from '#engine/search/errors.ts';
import { compareValues, toNumber, toText, type Value } from '#engine/search/results/values.ts';
import { lowerCase, trim, upperCase } from '#engine/search/text/analysis.ts';
import { formatTime, parseTime } from './time-formats.ts';

export type Operation = (...operands: Value[]) => Value;

export interface ExpressionFunction {
  readonly minArguments: number;
  readonly maxArguments: number;
  readonly apply: Operation;
}

const MAX_ARGUMENTS = 64;
const MAX_SPLIT_PARTS = 1024;
const DAY_SECONDS = 86_400;

export function isTrue(value: Value): boolean {
  return typeof value === 'number' ? value !== 0 : value !== null && value.length > 0;
}

function numberOf(value: Value): number {
  const number = toNumber(value);
  if (typeof value === 'number' || !Number.isNaN(number)) return number;
  throw new SearchError(`ERR Could not convert ${quoted(toText(value))} to a number`);
}

/** The result is missing if an operand is. */
function onNumbers(apply: (...operands: number[]) => Value): Operation {
  return (...operands) => (operands.includes(null) ? null : apply(...operands.map(numberOf)));
}

function onStrings(apply: (...operands: string[]) => Value): Operation {
  return (...operands) => (operands.includes(null) ? null : apply(...operands.map(toText)));
}

/** Compares as numbers if either operand is one. The order is NaN if the operands cannot be compared. */
function comparison(accepts: (order: number) => boolean): Operation {
  return (a, b) => {
    if (a === b) return Number(accepts(0));
    const areTexts = [a, b].every((value) => value !== null && typeof value !== 'number');
    return Number(accepts(areTexts ? compareValues(a, b) : toNumber(a) - toNumber(b)));
  };
}

export const OPERATORS: Readonly<Record<string, Operation>> = {
  '==': comparison((order) => order === 0),
  '!=': comparison((order) => order !== 0),
  '<': comparison((order) => order < 0),
  '<=': comparison((order) => order <= 0),
  '>': comparison((order) => order > 0),
  '>=': comparison((order) => order >= 0),
  '+': onNumbers((a, b) => a + b),
  '-': onNumbers((a, b) => a - b),
  '*': onNumbers((a, b) => a * b),
  '/': onNumbers((a, b) => a / b),
  '%': onNumbers((a, b) => a % b),
  '^': onNumbers((a, b) => a ** b),
};

/** Copies a slice. V8 would otherwise retain the whole source string, which the result's size does not count. */
function detach(slice: string): string {
  return latin1(fromLatin1(slice));
}

function substring(text: string, offset: string, count: string): string {
  const rest = text.slice(numberOf(offset));
  return detach(numberOf(count) === -1 ? rest : rest.slice(0, numberOf(count)));
}

function countOccurrences(text: string, part: string): number {
  if (part === '') return text.length + 1;
  let count = 0;
  for (let at = text.indexOf(part); at >= 0; at = text.indexOf(part, at + part.length)) count++;
  return count;
}

function split(text: string, separators = ',', stripped = ' '): string[] {
  const separatorSet = new Set(separators);
  const distinctStripped = [...new Set(stripped)].join('');
  const parts: string[] = [];
  for (let start = 0, end = 0; end <= text.length; end++) {
    if (end < text.length && !separatorSet.has(text[end])) continue;
    const part = trim(text.slice(start, end), distinctStripped);
    if (part !== '' && parts.push(detach(part)) > MAX_SPLIT_PARTS) {
      throw new SearchError(`ERR split() returns more than ${MAX_SPLIT_PARTS} parts`);
    }
    start = end + 1;
  }
  return parts;
}

function format(template: Value, ...operands: Value[]): string {
  return toText(template).replace(/%./gs, (specifier) => {
    if (specifier === '%%') return '%';
    if (specifier === '%s' && operands.length > 0) return toText(operands.shift() ?? '(null)');
    throw new SearchError('ERR format() supports only %% and one %s for each argument');
  });
}

/** Each of the two points is one `longitude,latitude` string or two numbers. The result is in meters. */
function geodistance(...operands: Value[]): Value {
  if (operands.includes(null)) return null;
  const left = [...operands];
  const [a, b] = [0, 1].map(() => {
    const first = left.shift() ?? null;
    const longitude = toNumber(first);
    return Number.isNaN(longitude)
      ? parsePoint(toText(first))
      : positionOf(longitude, toNumber(left.shift() ?? null));
  });
  if (a === null || b === null || left.length > 0) return Number.NaN;
  return Math.round(distanceBetween(a.longitude, a.latitude, b.longitude, b.latitude) * 100) / 100;
}

function define(
  apply: Operation,
  minArguments = 1,
  maxArguments = minArguments,
): ExpressionFunction {
  return { minArguments, maxArguments, apply };
}

function roundDownTo(seconds: number): ExpressionFunction {
  return define(onNumbers((time) => Math.floor(time / seconds) * seconds));
}

/** Defines a function of a Unix time in seconds. */
function onDate(apply: (date: Date) => number): ExpressionFunction {
  return define(onNumbers((seconds) => apply(new Date(seconds * 1000))));
}

export const FUNCTIONS: ReadonlyMap<string, ExpressionFunction> = new Map(
  Object.entries({
    exists: define((value) => Number(value !== null)),
    case: define((condition, ifTrue, ifFalse) => (isTrue(condition) ? ifTrue : ifFalse), 3),
    abs: define(onNumbers(Math.abs)),
    ceil: define(onNumbers(Math.ceil)),
    floor: define(onNumbers(Math.floor)),
    exp: define(onNumbers(Math.exp)),
    log: define(onNumbers(Math.log)),
    log2: define(onNumbers(Math.log2)),
    sqrt: define(onNumbers(Math.sqrt)),
    to_number: define(onNumbers((number) => number)),
    to_str: define(onStrings((text) => text)),
    lower: define(onStrings(lowerCase)),
    upper: define(onStrings(upperCase)),
    strlen: define(onStrings((text) => text.length)),
    startswith: define(
      onStrings((text, prefix) => Number(text.startsWith(prefix))),
      2,
    ),
    contains: define(onStrings(countOccurrences), 2),
    substr: define(onStrings(substring), 3),
    concat: define(
      onStrings((...texts) => texts.join('')),
      1,
      MAX_ARGUMENTS,
    ),
    split: define(onStrings(split), 1, 3),
    format: define(format, 1, MAX_ARGUMENTS),
    geodistance: define(geodistance, 2, 4),
    timefmt: define(
      (time, template = '%FT%TZ') =>
        time === null || template === null ? null : formatTime(numberOf(time), toText(template)),
      1,
      2,
    ),
    parsetime: define(onStrings(parseTime), 2),
    minute: roundDownTo(60),
    hour: roundDownTo(3600),
    day: roundDownTo(DAY_SECONDS),
    month: onDate((date) => Date.UTC(date.getUTCFullYear(), date.getUTCMonth()) / 1000),
    year: onDate((date) => date.getUTCFullYear()),
    monthofyear: onDate((date) => date.getUTCMonth()),
    dayofmonth: onDate((date) => date.getUTCDate()),
    dayofweek: onDate((date) => date.getUTCDay()),
    dayofyear: onDate((date) =>
      Math.floor((date.getTime() - Date.UTC(date.getUTCFullYear())) / 1000 / DAY_SECONDS),
    ),
  }),
);
