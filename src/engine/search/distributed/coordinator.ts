/**
 * Runs a search command across the cluster, on the member that received it. The owner of slot 0 orders all changes of
 * the catalog. A change is acknowledged after the owners of all slots have committed the new version.
 */
import { text } from '#base/bytes.ts';
import type { Steps } from '#base/steps.ts';
import { installCatalog } from '#storage/keyspace/index-catalog.ts';
import { decodeLibraries, encodeLibraries } from '#storage/keyspace/libraries.ts';
import { type Argument, stringOf } from '#engine/search/argument.ts';
import { Catalog, EMPTY_CATALOG, type IndexDefinition } from '#engine/search/catalog/catalog.ts';
import { applyChange, type CatalogChange } from '#engine/search/catalog/changes.ts';
import { Cursors } from '#engine/search/cursors.ts';
import { SearchError } from '#engine/search/errors.ts';
import type { IndexStatistics } from '#engine/search/index/search-index.ts';
import { runPage } from '#engine/search/paging.ts';
import { type Merged, type Pass, WHOLE } from '#engine/search/plans/plan.ts';
import type { Request } from '#engine/search/request.ts';
import { decodePart } from '#engine/search/results/part.ts';
import type { WriteReply } from '#engine/search/results/replies.ts';
import { CatalogMismatchError, FanOut, RETRY_MS } from './fan-out.ts';
import { type SearchHost, serves } from './host.ts';
import { type Job, type Task, WAIT } from './job.ts';
import type { LocalIndexes } from './local-indexes.ts';
import type { Operation, ShardRequest } from './messages.ts';
import type { ReadGuard } from './read-guard.ts';
import { ALL_SLOTS, flagsOf, isAll, type SlotSet } from './slot-set.ts';
import type { Transport } from './transport.ts';

const CATALOG_SLOT: SlotSet = [[0, 0]];
const DELETE_TIMEOUT_MS = 600_000;
const SLOW_SHARD = 'a shard is unavailable, still backfilling, or needs a higher TIMEOUT';
const UNKNOWN_OUTCOME =
  'a shard is unavailable, paused or not upgraded, and the change may still take effect';

export class Coordinator {
  /** A shard was found to have another catalog than this member. */
  hasSeenMismatch = false;
  readonly cursors: Cursors;
  readonly #host: SearchHost;
  readonly #indexes: LocalIndexes;
  readonly #guard: ReadGuard;
  readonly #transport: Transport;
  #changes = 0;

  constructor(host: SearchHost, indexes: LocalIndexes, guard: ReadGuard, transport: Transport) {
    this.cursors = new Cursors(host);
    this.#host = host;
    this.#indexes = indexes;
    this.#guard = guard;
    this.#transport = transport;
  }

  /** Runs `use` with a catalog that has every acknowledged change, and again while a shard disagrees with it. */
  *withCatalog<Result>(job: Job, use: (catalog: Catalog) => Task<Result>): Task<Result> {
    const { clock } = this.#host;
    for (;;) {
      try {
        return yield* use(yield* this.#committedCatalog(job));
      } catch (error) {
        if (!(error instanceof CatalogMismatchError)) throw error;
        this.hasSeenMismatch = true;
      }
      for (const endMs = clock.monotonicMs() + RETRY_MS; clock.monotonicMs() < endMs;) yield WAIT;
    }
  }

  /** @param args the command, whose second argument names the index. */
  *query(
    job: Job,
    index: IndexDefinition,
    request: Request,
    args: readonly Argument[],
  ): Task<WriteReply> {
    if (
      index.schema.fields.some(({ type }) => type === 'VECTOR') &&
      !this.#host.vectors.isAvailable
    ) {
      throw new SearchError('ERR vector search is unavailable, because vectors.wasm was not built');
    }
    if (request.cursor === null) {
      const run = (pass: Pass): Task<Merged> =>
        this.#runPass(job, index.id, stringOf(args[1]), request, args, pass);
      const isTiered = this.#host.keyspace.tier !== null;
      const ranksFirst = request.skipsRows || (isTiered && request.readsCandidates);
      return (yield* ranksFirst ? runPage(run) : run(WHOLE)).write;
    }
    // An alias may move to another index while the cursor is open.
    return yield* this.cursors.open(job, index.id, request.cursor, (current, pass) =>
      this.#runPass(current, index.id, index.name, request, args, pass),
    );
  }

  /** Returns the statistics of each shard. */
  *statistics(job: Job, { id, name }: IndexDefinition): Task<IndexStatistics[]> {
    if (job.isAtomic && isAll(this.#host.ownedSlots)) {
      const local = yield* this.#guard.run(job, ALL_SLOTS, {
        start: () => this.#indexes.statisticsOf(id),
      });
      if (local !== null) return [local.result];
    }
    job.timeoutHint = 'a shard is unavailable';
    const payloads = yield* this.#fanOut(
      { kind: 'statistics', name, indexId: id },
      { acceptsReplica: job.acceptsReplica },
    );
    // A shard that has just imported slots may respond twice.
    const byMember = payloads.map(
      (payload) => JSON.parse(text(payload)) as [string, IndexStatistics],
    );
    return [...new Map(byMember).values()];
  }

  *deleteDocuments(job: Job, { id, name }: IndexDefinition): Task<void> {
    job.timeoutMs = DELETE_TIMEOUT_MS;
    job.timeoutHint = 'only some documents were deleted, so repeat the command';
    yield* this.#fanOut({ kind: 'deleteDocuments', name, indexId: id });
  }

  *changeCatalog(job: Job, change: CatalogChange): Task<void> {
    const { memberId, clock, keyspace, ownedSlots } = this.#host;
    const changeId = `${memberId}/${clock.wallMs()}/${this.#changes++}`;
    if (job.isAtomic && isAll(ownedSlots)) {
      // The change is part of the transaction's log entry, and no other shard needs it.
      installCatalog(
        keyspace.indexCatalog,
        applyChange(this.#indexes.currentCatalog(), change, changeId, keyspace.nowMs),
      );
      return;
    }
    if (job.isAtomic)
      throw new SearchError('ERR with several shards, an index cannot be created in a transaction');
    job.timeoutHint = UNKNOWN_OUTCOME;
    const [next] = yield* this.#fanOut(
      { kind: 'changeCatalog', change, changeId },
      { slots: CATALOG_SLOT },
    );
    yield* this.#fanOut({ kind: 'installCatalog' }, { args: [next] });
  }

  /**
   * Completes a change whose coordinator has failed. The owner of slot 0 sends its catalog to all shards, and the
   * others send theirs to that owner. Returns the version that was sent.
   */
  *spreadCatalog(job: Job): Task<number> {
    const { version, stored } = yield* this.#committedCatalog(job);
    const isForAll = this.hasSeenMismatch || this.#host.ownedSlots.at(0)?.[0] === 0;
    this.hasSeenMismatch = false;
    const args = [encodeLibraries(stored)];
    yield* this.#fanOut(
      { kind: 'installCatalog' },
      { args, slots: isForAll ? ALL_SLOTS : CATALOG_SLOT },
    );
    return version;
  }

  *#committedCatalog(job: Job): Task<Catalog> {
    const { keyspace, ownedSlots } = this.#host;
    const own = this.#indexes.currentCatalog();
    // A transaction or script cannot wait for the commit, so its reply does.
    if (job.isAtomic) keyspace.indexCatalog.read();
    const isCommitted = job.isAtomic || keyspace.indexCatalog.uncommittedBatch === 0;
    if (isCommitted && ownedSlots.length > 0 && serves(this.#host, job)) return own;
    const slot = ownedSlots.at(0)?.[0] ?? 0;
    const known = isCommitted ? own : EMPTY_CATALOG;
    const [newer] = yield* this.#fanOut(
      { kind: 'readCatalog', knownVersion: known.version },
      { slots: [[slot, slot]] },
    );
    return newer.length === 0 ? known : new Catalog(decodeLibraries(newer));
  }

  *#runPass(
    job: Job,
    indexId: number,
    name: string,
    request: Request,
    args: readonly Argument[],
    pass: Pass,
  ): Task<Merged> {
    if (isAll(this.#host.ownedSlots)) {
      const local = yield* this.#guard.run(job, ALL_SLOTS, {
        start: (slots) => this.#queryLocally(indexId, request, slots, pass),
      });
      if (local !== null && isAll(local.slots)) return local.result;
    }
    job.timeoutHint = SLOW_SHARD;
    const payloads = yield* this.#fanOut(
      pass.kind === 'whole'
        ? { kind: 'query', name, indexId }
        : { kind: 'pass', name, indexId, pass },
      { args, acceptsReplica: job.acceptsReplica },
      request.allowsMissingShards,
    );
    return yield* request.merge(payloads.map(decodePart), pass);
  }

  *#queryLocally(indexId: number, request: Request, slots: SlotSet, pass: Pass): Steps<Merged> {
    const part = yield* request.run(this.#indexes.require(indexId), flagsOf(slots), pass);
    return yield* request.merge([part], pass);
  }

  #fanOut(
    operation: Operation,
    details: Partial<ShardRequest> = {},
    allowsMissingShards = false,
  ): Task<Uint8Array[]> {
    const request = { operation, slots: ALL_SLOTS, acceptsReplica: false, args: [], ...details };
    return new FanOut(this.#host, this.#transport, request).run(allowsMissingShards);
  }
}
