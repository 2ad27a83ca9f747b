/** Runs one index on a keyspace for tests. Every request is split between two sets of slots and merged. */
import { fromLatin1, latin1, utf8 } from '#base/bytes.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { complete, type Steps } from '#base/steps.ts';
import { Arena } from '#storage/data/arena.ts';
import { FIRST_TEST_CHUNK } from '#storage/data/testing/arena.ts';
import { createDocument } from '#storage/json/document/splitter.ts';
import { Budget, MAX_DOCUMENT_BYTES } from '#storage/json/limits.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { jsonType } from '#storage/keyspace/types/json/declaration.ts';
import { ReplyWriter } from '#protocol/resp/reply.ts';
import type { Task } from '#engine/search/distributed/job.ts';
import { Indexes } from '#engine/search/index/indexes.ts';
import type { SearchIndex } from '#engine/search/index/search-index.ts';
import { runPage } from '#engine/search/paging.ts';
import { type Merged, type Pass, WHOLE } from '#engine/search/plans/plan.ts';
import { parseRequest, type Request } from '#engine/search/request.ts';
import { decodePart, encodePart, type Part } from '#engine/search/results/part.ts';
import type { Dialect } from '#engine/search/results/replies.ts';
import { parseSchema } from '#engine/search/schema/parse.ts';
import type { IndexSchema } from '#engine/search/schema/schema.ts';
import { VectorStore } from '#engine/vectors/store.ts';
import { testPlatform } from '#engine/vectors/testing/platform.ts';

export type Reply = string | number | null | Reply[] | { [name: string]: Reply };

const HALVES = [0, 1].map((half) =>
  Uint8Array.from({ length: SLOT_COUNT }, (_, slot) => Number(slot % 2 === half)),
);

export function vectorOf(...elements: number[]): string {
  return latin1(new Uint8Array(Float32Array.from(elements).buffer));
}

export class IndexHarness extends Driver {
  readonly limits = { residentLimitBytes: 0, resultBytes: 1 << 24, stepUnits: 1000 };
  /** The number of chunks that a new index can allocate. */
  arenaChunks = 64;
  readonly vectors = new VectorStore(testPlatform);
  readonly indexes = new Indexes(
    this.keyspace,
    this.vectors,
    this.limits,
    () => new Arena(FIRST_TEST_CHUNK, FIRST_TEST_CHUNK + this.arenaChunks, true),
  );
  readonly schema: IndexSchema;
  protocol: 2 | 3 = 2;
  dialect: Dialect = 'redis';
  shards: readonly (Uint8Array | null)[] = HALVES;
  betweenSteps: () => void = () => {};

  constructor(definition: string, role: 'primary' | 'replica' = 'primary') {
    super(role);
    this.schema = parseSchema(definition.split(/\s+/));
    this.recreate();
  }

  get index(): SearchIndex {
    return this.indexes.get(1) as SearchIndex;
  }

  recreate(): void {
    this.indexes.define([]);
    this.indexes.define([{ id: 1, schema: this.schema }]);
  }

  put(key: string, fields: Readonly<Record<string, string | number>>): void {
    for (const [name, value] of Object.entries(fields)) this.hashSet(key, name, String(value));
  }

  putJson(key: string, value: unknown): void {
    this.delete(key);
    for (const patch of createDocument(
      utf8(JSON.stringify(value)),
      new Budget(),
      MAX_DOCUMENT_BYTES,
    )) {
      this.keyspace.apiOf(jsonType).patch(fromLatin1(key), 0, key.length, patch);
    }
  }

  /** Commits the open batch and returns its number. */
  commit(): number {
    const batch = this.keyspace.openBatch++;
    this.keyspace.committed(batch);
    this.keyspace.effects.clear();
    return batch;
  }

  /** @param options are split at spaces, unlike the arguments after them. */
  call(command: string, query: string, options = '', ...rest: string[]): Reply[] {
    const args = [command, 'index', query, ...options.split(' ').filter(Boolean), ...rest];
    const request = parseRequest(args, this.schema);
    const run = (pass: Pass): Steps<Merged> => this.#runPass(request, pass);
    const { write } = this.#drive(request.skipsRows ? runPage(run) : run(WHOLE));
    const reply = new ReplyWriter();
    reply.protocol = this.protocol;
    write(reply, this.dialect, 1);
    return readReply({ text: latin1(reply.copy()), at: 0 }) as Reply[];
  }

  search(query: string, options = '', ...rest: string[]): Reply[] {
    return this.call('FT.SEARCH', query, options, ...rest);
  }

  keys(query: string, options = '', ...rest: string[]): string[] {
    return this.search(query, `NOCONTENT LIMIT 0 10000 ${options}`, ...rest).slice(1) as string[];
  }

  *#runPass(request: Request, pass: Pass): Steps<Merged> {
    const parts: Part[] = [];
    for (const slots of this.shards)
      parts.push(decodePart(complete(encodePart(yield* request.run(this.index, slots, pass)))));
    return complete(request.merge(parts, pass));
  }

  #drive<Result>(steps: Task<Result>): Result {
    for (;;) {
      const step = steps.next();
      if (step.done) return step.value;
      this.betweenSteps();
    }
  }
}

export function readReply(input: { readonly text: string; at: number }): Reply {
  const type = input.text[input.at];
  const line = input.text.slice(input.at + 1, input.text.indexOf('\r\n', input.at));
  const length = Number(line);
  input.at += line.length + 3;
  if (type === '+') return line;
  if (type === ':' || type === ',') return length;
  if (type === '_' || length < 0) return null;
  if (type === '%')
    return Object.fromEntries(
      Array.from({ length }, () => [readReply(input) as string, readReply(input)]),
    );
  if (type !== '$') return Array.from({ length }, () => readReply(input));
  input.at += length + 2;
  return input.text.slice(input.at - length - 2, input.at - 2);
}
