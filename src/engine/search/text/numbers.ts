/** Converts between numbers and their text in documents, queries and replies. */
const DECIMAL = /^[-+]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?$/i;
const INFINITE = /^[-+]?inf(?:inity)?$/i;
export const MAX_NUMBER_BYTES = 512;

/** Returns NaN if the text is not a number. */
export function parseNumber(text: string): number {
  if (text.length > MAX_NUMBER_BYTES) return Number.NaN;
  if (DECIMAL.test(text)) return Number(text);
  if (!INFINITE.test(text)) return Number.NaN;
  return text.startsWith('-') ? -Infinity : Infinity;
}

/** Formats an integer in full and any other number with 12 significant digits, as RediSearch does. */
export function formatNumber(value: number): string {
  if (Number.isInteger(value)) return String(Math.abs(value) < 2 ** 63 ? BigInt(value) : value);
  if (Number.isFinite(value)) return String(Number(value.toPrecision(12)));
  if (Number.isNaN(value)) return 'nan';
  return value < 0 ? '-inf' : 'inf';
}
