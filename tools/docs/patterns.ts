/** Describes the regular expressions of string fields in words, for the reference of the custom resources. */
import { QUANTITY_PATTERN } from '#api/schema/quantity.ts';

const TIME = '([01][0-9]|2[0-3]):[0-5][0-9]';
const DAY_TIME = `(mon|tue|wed|thu|fri|sat|sun):${TIME}`;
const PATH = '[-_a-zA-Z0-9][-._a-zA-Z0-9]*(/[-_a-zA-Z0-9][-._a-zA-Z0-9]*)*';
const PATH_TEXT =
  'relative path of letters, digits, `-`, `_` and `.` in which no name starts with `.`';

/** The keys have no anchors, and no group that only allows the empty string. */
const DESCRIPTIONS: ReadonlyMap<string, string> = new Map([
  ['[a-z0-9]([-a-z0-9.]*[a-z0-9])?', 'Kubernetes object name'],
  ['[a-z]([-a-z0-9]*[a-z0-9])?', 'DNS label that starts with a letter'],
  ['([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]', 'Kubernetes label value'],
  [QUANTITY_PATTERN.slice(1, -1), 'quantity'],
  ['[-._a-zA-Z0-9]+', 'letters, digits, `-`, `_` and `.`'],
  ['[a-zA-Z0-9][-._a-zA-Z0-9]*', 'a letter or digit followed by letters, digits, `-`, `_` and `.`'],
  ['[_a-zA-Z][_a-zA-Z0-9]*', 'a letter or `_` followed by letters, digits and `_`'],
  ['[a-z0-9]+', 'lowercase letters and digits'],
  ['[a-z0-9]([-a-z0-9]{0,38}[a-z0-9])?', 'DNS label'],
  ['[-._:a-zA-Z0-9]+', 'letters, digits, `-`, `_`, `.` and `:`'],
  ['[a-z0-9][-a-z0-9]*[a-z0-9]', 'lowercase letters, digits and inner `-`'],
  ['[-a-zA-Z0-9]*', 'letters, digits and `-`'],
  ['[-*a-zA-Z0-9.:]+', 'letters, digits, `-`, `.`, `:` and `*`'],
  ['[-+_/a-zA-Z0-9]*', 'letters, digits, `-`, `+`, `_` and `/`'],
  ['[-._/a-zA-Z0-9]*', 'letters, digits, `-`, `_`, `.` and `/`'],
  ['[-._:a-zA-Z0-9]*', 'host name or IP address'],
  ['[^ ]*', 'no spaces'],
  ['[^\\x00-\\x1f\\x7f]*', 'no control characters'],
  ['[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}', 'lowercase UUID'],
  ['[0-9a-fA-F:.]+/[0-9]{1,3}', 'CIDR notation'],
  ['https?://[^ /]+(/[^ ]*)?', 'HTTP or HTTPS URL'],
  [`${TIME}-${TIME}`, '`hh:mm-hh:mm`'],
  [`${DAY_TIME}-${DAY_TIME}`, '`ddd:hh:mm-ddd:hh:mm`'],
  [PATH, PATH_TEXT],
  [`${PATH}/?`, PATH_TEXT],
]);

/** Returns Markdown. Throws for an unknown pattern, so that a changed pattern cannot keep a stale description. */
export function describePattern(pattern: string): string {
  const bare = pattern.replace(/^\^(.*)\$$/, '$1');
  const text = DESCRIPTIONS.get(bare) ?? DESCRIPTIONS.get(bare.replace(/^\((.*)\)\?$/, '$1'));
  if (text === undefined) throw new Error(`describe ${pattern} in tools/docs/patterns.ts`);
  return text;
}
