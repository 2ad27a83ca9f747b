/** Implements FT.GET and FT.MGET, which return the fields of the given keys if they are documents of the index. */
import { latin1 } from '#base/bytes.ts';
import type { Steps } from '#base/steps.ts';
import type { ArgumentReader } from '#engine/search/argument-reader.ts';
import { execute } from '#engine/search/execution/execute.ts';
import type { QueryContext } from '#engine/search/execution/query-context.ts';
import type { Budgets } from '#engine/search/limits.ts';
import { CommonOptions } from '#engine/search/query/common-options.ts';
import { queryOf } from '#engine/search/query/query.ts';
import type { Rows } from '#engine/search/results/part.ts';
import { sizeOf, writeCell } from '#engine/search/results/values.ts';
import type { Merged, Plan } from './plan.ts';

type Document = readonly [key: string, fields: readonly string[]];

export class DocumentsPlan implements Plan<Document> {
  readonly options = new CommonOptions();
  readonly #keys: string[] = [];
  readonly #returnsList: boolean;

  constructor(reader: ArgumentReader, returnsList: boolean) {
    while (!reader.isAtEnd) this.#keys.push(reader.string('a key'));
    this.#returnsList = returnsList;
  }

  *run(context: QueryContext): Steps<{ total: number; rows: Document[] }> {
    const rows: Document[] = [];
    yield* execute(context, queryOf({ kind: 'keys', keys: this.#keys }), (match) => {
      const fields: string[] = [];
      match.loadAll(false, (name, value) => fields.push(name, latin1(value)));
      context.memory.reserve(sizeOf(fields));
      rows.push([match.key(), fields]);
    });
    return { total: rows.length, rows };
  }

  *merge(
    rowsByShard: readonly Rows<Document>[],
    total: number,
    { budget, memory }: Budgets,
  ): Steps<Merged> {
    const found = new Map<string, readonly string[]>();
    for (const [key, fields] of rowsByShard.values().flatMap((rows) => rows)) {
      found.set(key, fields);
      if (budget.spend(1 + fields.length)) yield;
    }
    const documents = this.#keys.map((key) => {
      const fields = found.get(key) ?? null;
      memory.reserve(sizeOf(fields));
      return fields;
    });
    return {
      total,
      write: (reply) => writeCell(reply, this.#returnsList ? documents : documents[0]),
    };
  }
}
