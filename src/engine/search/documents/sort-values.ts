/**
 * Encodes the value of a SORTABLE field as a term, so that sorting and grouping need not read the document. The first
 * character of the term is its kind.
 */
import { latin1 } from '#base/bytes.ts';
import { SearchError } from '#engine/search/errors.ts';
import type { Field } from '#engine/search/schema/schema.ts';
import type { DocumentReader } from './document-reader.ts';

const MAX_SORT_VALUE_BYTES = 4096;
const MISSING = '-';
const TEXT = 't';
/** A JSON number or Boolean. */
const NUMBER = 'n';
/** The query must read the value from the document. */
export const NOT_STORED = '?';

/** The terms of a NUMERIC field are its values already. */
export function hasSortTerms({ type, flags, identifier }: Field): boolean {
  return flags.has('SORTABLE') && type !== 'NUMERIC' && identifier !== '$';
}

export function sortTermOf(reader: DocumentReader, { identifier }: Field): string {
  try {
    const operand = reader.loadOperand(identifier, MAX_SORT_VALUE_BYTES);
    if (typeof operand === 'string') return TEXT + operand;
    const bytes = reader.load(identifier, MAX_SORT_VALUE_BYTES);
    return bytes === null ? MISSING : NUMBER + latin1(bytes);
  } catch (error) {
    if (error instanceof SearchError) return NOT_STORED;
    throw error;
  }
}

export function textOfSortTerm(term: string): string | null {
  return term === MISSING ? null : term.slice(1);
}

export function operandOfSortTerm(term: string): string | number | null {
  return term.startsWith(NUMBER) ? Number(term.slice(1)) : textOfSortTerm(term);
}
