/** Parses the conditions on NUMERIC fields. */
import { quoted, SearchError } from '#engine/search/errors.ts';
import type { NumericField } from '#engine/search/schema/schema.ts';
import { parseNumber } from '#engine/search/text/numbers.ts';
import type { Bound, QueryNode, RangeNode } from './query.ts';
import type { QueryScanner } from './query-scanner.ts';

const LOWEST: Bound = { value: -Infinity, isExclusive: false };
const HIGHEST: Bound = { value: Infinity, isExclusive: false };

/** Parses a number, which a leading `(` makes exclusive. */
export function parseBound(text: string): Bound {
  const isExclusive = text.startsWith('(');
  const value = parseNumber(isExclusive ? text.slice(1) : text);
  if (Number.isNaN(value)) throw new SearchError(`ERR invalid numeric bound ${quoted(text)}`);
  return { value, isExclusive };
}

function readBound(scanner: QueryScanner): Bound {
  const isExclusive = scanner.accept('(');
  const sign = scanner.match(/[-+](?=\$)/y)?.[0] === '-' ? -1 : 1;
  const bound = parseBound(scanner.value());
  return { value: sign * bound.value, isExclusive: isExclusive || bound.isExclusive };
}

/** Parses `[min max]` or `[value]`. */
export function parseRange(scanner: QueryScanner, field: NumericField): RangeNode {
  scanner.expect('[');
  const min = readBound(scanner);
  scanner.accept(',');
  const max = scanner.sees(']') ? min : readBound(scanner);
  scanner.expect(']');
  return { kind: 'range', field, min, max };
}

/** Parses the operand of `==`, `!=`, `<`, `<=`, `>` or `>=`. */
export function parseComparison(
  scanner: QueryScanner,
  field: NumericField,
  operator: string,
): QueryNode {
  const bound = { value: readBound(scanner).value, isExclusive: operator.length === 1 };
  const min = operator.startsWith('<') ? LOWEST : bound;
  const max = operator.startsWith('>') ? HIGHEST : bound;
  const range: RangeNode = { kind: 'range', field, min, max };
  return operator === '!=' ? { kind: 'not', child: range } : range;
}
