/** Implements FT.TAGVALS. It reads the tags of each document, because a dictionary also covers other slots. */
import type { Steps } from '#base/steps.ts';
import { dictionaryOf } from '#engine/search/documents/analyzer.ts';
import { execute } from '#engine/search/execution/execute.ts';
import type { QueryContext } from '#engine/search/execution/query-context.ts';
import { refuseUnindexed } from '#engine/search/execution/unindexed.ts';
import { type Budgets, BYTES_PER_UNIT } from '#engine/search/limits.ts';
import { CommonOptions } from '#engine/search/query/common-options.ts';
import { queryOf } from '#engine/search/query/query.ts';
import type { Rows } from '#engine/search/results/part.ts';
import { TopRows } from '#engine/search/results/top-rows.ts';
import { compareValues } from '#engine/search/results/values.ts';
import type { TagField } from '#engine/search/schema/schema.ts';
import type { Merged, Plan } from './plan.ts';

const ALL = queryOf({ kind: 'all' });

class DistinctTags extends TopRows<string> {
  readonly #seen = new Set<string>();

  constructor(budgets: Budgets) {
    super(Infinity, compareValues, budgets);
  }

  override add(tag: string): void {
    if (!this.#seen.has(tag)) this.push(tag);
    this.#seen.add(tag);
  }
}

export class TagValuesPlan implements Plan<string> {
  readonly options = new CommonOptions();
  readonly #field: TagField;
  readonly #dictionary: number;

  constructor(field: TagField) {
    this.#field = field;
    this.#dictionary = dictionaryOf(field);
  }

  *run(context: QueryContext): Steps<{ total: number; rows: string[] }> {
    const { termIndex } = context.contents;
    const tags = new DistinctTags(context);
    yield* execute(context, ALL, ({ doc }) => {
      for (let at = termIndex.lengthOf(doc, this.#dictionary) - 1; at >= 0; at--) {
        const tag = termIndex.terms.text(termIndex.termAt(doc, this.#dictionary, at));
        context.budget.charge(1 + tag.length / BYTES_PER_UNIT);
        tags.add(tag);
      }
    });
    yield* refuseUnindexed(context, this.#field, { test: () => true });
    const rows = yield* tags.drain();
    return { total: rows.length, rows };
  }

  *merge(rowsByShard: readonly Rows<string>[], total: number, budgets: Budgets): Steps<Merged> {
    const tags = new DistinctTags(budgets);
    for (const tag of rowsByShard.values().flatMap((rows) => rows)) {
      tags.add(tag);
      if (budgets.budget.spend(2)) yield;
    }
    const sorted = yield* tags.drain();
    return {
      total,
      write(reply) {
        reply.set(sorted.length);
        for (const tag of sorted) reply.bulkLatin1(tag);
      },
    };
  }
}
