/** Compares JSON values, for filters and JSON.ARRINDEX. */
import { compareBytes } from '#base/bytes.ts';
import { VISIT_COST } from '#storage/json/limits.ts';
import { parseNumber } from '#storage/json/text/numbers.ts';
import { unquote } from '#storage/json/text/strings.ts';
import { isContainer, type JsonNode, nameOf } from './document.ts';

/**
 * Returns a negative number, 0 or a positive number, or NaN if the values differ and have no order. Numbers compare by
 * value and strings by code point. The order of an object's members does not matter.
 * @param separatesIntegers if true, an integer such as 3 differs from a double such as 3.0.
 */
export function compareNodes(left: JsonNode, right: JsonNode, separatesIntegers = false): number {
  if (left.kind !== right.kind) return Number.NaN;
  if (isContainer(left)) return haveEqualChildren(left, right, separatesIntegers) ? 0 : Number.NaN;
  const a = left.document.text(left);
  const b = right.document.text(right);
  left.document.budget.charge(4 * VISIT_COST);
  if (left.kind === 'number') {
    const [x, y] = [parseNumber(a), parseNumber(b)];
    if (separatesIntegers && typeof x !== typeof y) return Number.NaN;
    return Number(x > y) - Number(x < y);
  }
  const [x, y] = left.kind === 'string' ? [unquote(a), unquote(b)] : [a, b];
  return compareBytes(x, 0, x.length, y, 0, y.length);
}

function haveEqualChildren(left: JsonNode, right: JsonNode, separatesIntegers: boolean): boolean {
  const { document } = right;
  if (left.document.size(left) !== document.size(right)) return false;
  let index = 0;
  return left.document.everyChild(left, (child) => {
    const other =
      left.kind === 'array'
        ? document.element(right, index++)
        : document.member(right, nameOf(child));
    return other !== null && compareNodes(child, other, separatesIntegers) === 0;
  });
}
