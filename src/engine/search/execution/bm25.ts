/** Scores text with Okapi BM25, from the statistics of one field on this shard. */
import { dictionaryOf } from '#engine/search/documents/analyzer.ts';
import type { IndexContents } from '#engine/search/index/contents.ts';
import type { TextField } from '#engine/search/schema/schema.ts';

const K1 = 1.2;
const B = 0.75;

/** @param containing the number of documents that contain the term. */
export function bm25(
  { termIndex, size }: IndexContents,
  field: TextField,
  doc: number,
  frequency: number,
  containing: number,
): number {
  const dictionary = dictionaryOf(field);
  const idf = Math.log((size + 1) / (Math.min(containing, size) + 0.5));
  const averageLength = termIndex.dictionaries[dictionary].occurrences / size;
  const norm = 1 - B + (B * termIndex.lengthOf(doc, dictionary)) / averageLength;
  return (field.weight * idf * frequency * (K1 + 1)) / (frequency + K1 * norm);
}
