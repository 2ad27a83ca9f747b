/** Parses memory sizes in the syntax of Redis settings, such as `1048576`, `1mb` (1,048,576) and `1m` (1,000,000). */

const UNIT_BYTES: Readonly<Record<string, number>> = {
  '': 1,
  b: 1,
  k: 1000,
  kb: 1024,
  m: 1000 ** 2,
  mb: 1024 ** 2,
  g: 1000 ** 3,
  gb: 1024 ** 3,
};

/** Returns the size in bytes, or NaN if the text is invalid. */
export function bytesOf(text: string): number {
  const match = /^(\d{1,15})([a-z]{0,2})$/.exec(text.toLowerCase());
  if (match === null || !Object.hasOwn(UNIT_BYTES, match[2])) return Number.NaN;
  return Number(match[1]) * UNIT_BYTES[match[2]];
}
