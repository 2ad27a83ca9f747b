/** Tests single words against the text conditions of a query, for proximity, highlighting and `matched_terms`. */
import { dictionaryOf } from '#engine/search/documents/analyzer.ts';
import { BYTES_PER_UNIT, type StepBudget } from '#engine/search/limits.ts';
import {
  type PatternNode,
  type QueryNode,
  textConditionsOf,
  type WordNode,
} from '#engine/search/query/query.ts';
import type { Field } from '#engine/search/schema/schema.ts';
import { isWithinEdits, matchesWildcards } from '#engine/search/text/analysis.ts';
import type { QueryContext } from './query-context.ts';

/** The work units of computing a stem. */
const STEM_UNITS = 2;
/** The distance in words between two values of one field, as in RediSearch. */
const VALUE_GAP = 100;

const PATTERN_TESTS: Record<PatternNode['mode'], (term: string, pattern: PatternNode) => boolean> =
  {
    prefix: (term, { text }) => term.startsWith(text),
    suffix: (term, { text }) => term.endsWith(text),
    infix: (term, { text }) => term.includes(text),
    fuzzy: (term, { text, edits }) => isWithinEdits(term, text, edits),
    wildcard: (term, { text }) => matchesWildcards(term, text),
  };

export function matchesPattern(term: string, pattern: PatternNode): boolean {
  return PATTERN_TESTS[pattern.mode](term, pattern);
}

export function costOfPattern(term: string, { mode, text, edits }: PatternNode): number {
  return (term.length / BYTES_PER_UNIT) * (mode === 'wildcard' ? text.length : 2 ** edits);
}

interface FieldConditions {
  readonly words: Set<string>;
  readonly stems: Map<NonNullable<WordNode['reduce']>, Set<string>>;
  readonly patterns: PatternNode[];
}

export class WordTest {
  readonly #fields = new Map<number, FieldConditions>();

  constructor(node: QueryNode) {
    for (const condition of textConditionsOf(node)) {
      const { number } = condition.field;
      const conditions: FieldConditions = this.#fields.get(number) ?? {
        words: new Set(),
        stems: new Map(),
        patterns: [],
      };
      const { words, stems, patterns } = conditions;
      this.#fields.set(number, conditions);
      if (condition.kind === 'pattern') patterns.push(condition);
      else if (condition.kind === 'phrase') for (const word of condition.words) words.add(word);
      else {
        const { text, reduce } = condition;
        words.add(text);
        if (reduce !== null) stems.set(reduce, (stems.get(reduce) ?? new Set<string>()).add(text));
      }
    }
  }

  get isEmpty(): boolean {
    return this.#fields.size === 0;
  }

  accepts(field: Field, word: string, budget: StepBudget): boolean {
    const conditions = this.#fields.get(field.number);
    budget.chargeBounded(0.25);
    if (conditions === undefined) return false;
    if (conditions.words.has(word)) return true;
    for (const [reduce, texts] of conditions.stems) {
      budget.chargeBounded(STEM_UNITS);
      if (texts.has(reduce(word))) return true;
    }
    return conditions.patterns.some((pattern) => {
      budget.chargeBounded(0.25 + costOfPattern(word, pattern));
      return matchesPattern(word, pattern);
    });
  }
}

/** A distinct word of one field of a document. Positions count through all TEXT fields, and omit stop words. */
export interface DocumentWord {
  readonly field: Field;
  readonly text: string;
  readonly positions: number[];
}

export function wordsIn({ contents, budget }: QueryContext, doc: number): DocumentWord[] {
  const { termIndex, schema } = contents;
  const words = new Map<number, DocumentWord>();
  let position = 0;
  for (const field of schema.fields) {
    const length = field.type === 'TEXT' ? termIndex.lengthOf(doc, dictionaryOf(field)) : 0;
    budget.charge(length / 2);
    for (let at = 0; at < length; at++) {
      const term = termIndex.termAt(doc, dictionaryOf(field), at);
      if (term === 0) position += VALUE_GAP;
      else if (words.has(term)) words.get(term)?.positions.push(position++);
      else words.set(term, { field, text: termIndex.terms.text(term), positions: [position++] });
    }
  }
  return [...words.values()];
}
