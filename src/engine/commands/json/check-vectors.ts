/** Refuses changes to a document that a search index would read as a malformed vector. */
import type { JsonDocument } from '#storage/json/document/document.ts';
import { JsonError } from '#storage/json/errors.ts';
import { selectFirst } from '#storage/json/path/select.ts';
import { readNumbers } from '#storage/json/readers.ts';
import { COMMA } from '#storage/json/text/scan.ts';
import type { VectorRule } from '#engine/search/catalog/vector-rules.ts';
import { isFiniteVector } from '#engine/search/documents/document-reader.ts';
import { refusesUnusableVectors } from '#engine/commands/search/vector-checks.ts';
import type { JsonCall } from './call.ts';

/** Returns the length of the vector, 0 if it is missing, or NaN if it is not an array of finite numbers. */
function countElements(document: JsonDocument | null, { path, uses }: VectorRule): number {
  if (document === null) return 0;
  const node = selectFirst(document.root, path.segments);
  if (node === null || node.kind === 'null') return 0;
  if (node.kind !== 'array') return Number.NaN;
  const text = document.text(node);
  if (text.length === '[]'.length) return 0;
  let count = 1;
  for (let at = 0; at < text.length; at++) if (text[at] === COMMA) count++;
  if (!uses.some(({ dimensions }) => dimensions === count)) return count;
  const vector = new Float32Array(count);
  return readNumbers(text, vector) && isFiniteVector(vector) ? count : Number.NaN;
}

/**
 * Throws if the planned document has a malformed vector. A document that already had the same fault stays writable.
 *
 * @param preview returns the planned document; called at most once
 */
export function checkVectors(call: JsonCall, keyAt: number, preview: () => JsonDocument): void {
  if (!refusesUnusableVectors(call.context)) return;
  const { given, node } = call.context;
  const start = given.start(keyAt);
  const end = given.end(keyAt);
  let planned: JsonDocument | undefined;
  for (const rule of node.search.catalog.jsonVectors) {
    call.budget.charge(rule.prefixBytes);
    if (!rule.covers(given.bytes, start, end)) continue;
    planned ??= preview();
    const elements = countElements(planned, rule);
    const refusal = rule.refusal(given.bytes, start, end, elements);
    if (refusal !== null && !Object.is(elements, countElements(call.find(keyAt), rule))) {
      throw new JsonError(refusal);
    }
  }
}
