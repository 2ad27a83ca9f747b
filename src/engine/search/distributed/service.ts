/** Assembles search on one member, and runs its background work: indexing, jobs and the spreading of the catalog. */
import type { Steps } from '#base/steps.ts';
import { installCatalog } from '#storage/keyspace/index-catalog.ts';
import { type Catalog, storedCatalog } from '#engine/search/catalog/catalog.ts';
import type { SlotMeasurement } from '#engine/search/index/slot-sizes.ts';
import { Coordinator } from './coordinator.ts';
import type { SearchHost } from './host.ts';
import { Job, type Task } from './job.ts';
import { LocalIndexes } from './local-indexes.ts';
import { decodeRequest } from './messages.ts';
import { ReadGuard } from './read-guard.ts';
import { Scheduler } from './scheduler.ts';
import { ShardOperations } from './shard-operations.ts';
import { Transport } from './transport.ts';

const INDEXING_STEPS_PER_TURN = 8;
const SPREAD_INTERVAL_MS = 1000;

/** The totals of this member's indexes. */
export interface SearchTotals {
  readonly indexes: number;
  readonly documents: number;
  readonly memoryBytes: number;
  /** The keys that wait to be indexed, including those of a backfill. */
  readonly pendingKeys: number;
  readonly unlinkedVectors: number;
  readonly failures: number;
}

export class SearchService {
  readonly coordinator: Coordinator;
  readonly #host: SearchHost;
  readonly #indexes: LocalIndexes;
  readonly #guard: ReadGuard;
  readonly #scheduler: Scheduler;
  readonly #transport: Transport;

  /** The last job that spread the catalog. Its outcome is the version. */
  #spreading: Job<number> | null = null;
  /** Indexing was behind after its last steps. */
  #wasBacklogged = false;

  constructor(host: SearchHost) {
    this.#host = host;
    this.#indexes = new LocalIndexes(host);
    this.#guard = new ReadGuard(host);
    this.#scheduler = new Scheduler(host);
    const operations = new ShardOperations(host, this.#indexes, this.#guard);
    this.#transport = new Transport(host, (request) =>
      this.#start((job) => operations.serve(job, decodeRequest(request))),
    );
    this.coordinator = new Coordinator(host, this.#indexes, this.#guard, this.#transport);
  }

  /** This member's copy of the index definitions. */
  get catalog(): Catalog {
    return this.#indexes.currentCatalog();
  }

  /** Indexing is behind, so writes to indexed keys must wait (rule W9 in docs/internals/write-path.md). */
  get isBacklogged(): boolean {
    return this.#wasBacklogged || this.#indexes.all?.isOverdrawn === true;
  }

  /** Some job or client waits, so {@link run} must be called after commits and at every tick. */
  get isBusy(): boolean {
    return this.#scheduler.size > 0 || this.isBacklogged;
  }

  /** Some index has not finished its first backfill, so its final size is unknown. */
  get isBuildingIndexes(): boolean {
    this.#indexes.currentCatalog();
    return this.#indexes.all?.isBuilding ?? false;
  }

  /** Some index is new, or has not caught up with slots that arrived or left. */
  get isBackfilling(): boolean {
    return this.#indexes.all?.isBackfilling ?? false;
  }

  /** Measures the index memory of slots. Returns false if an index is incomplete for them. */
  *measureSlots(measurement: SlotMeasurement): Steps<boolean> {
    this.#indexes.currentCatalog();
    const indexes = this.#indexes.all;
    return indexes === null || (yield* indexes.measureSlots(measurement));
  }

  /** See {@link ReadGuard.holdsSlots}. */
  get holdsSlots(): boolean {
    return this.#guard.holdsSlots;
  }

  /** Starts a command's task. If the client cannot block, the returned job has ended. */
  startCommand<Result>(
    client: { readonly readOnly: boolean; readonly mayBlock: boolean },
    requestBytes: number,
    task: (job: Job) => Task<Result>,
  ): Job<Result> {
    const job = new Job(this.#host.clock.monotonicMs(), task);
    job.requestBytes = requestBytes;
    job.acceptsReplica = client.readOnly;
    if (client.mayBlock) this.#scheduler.addCommand(job);
    else this.#scheduler.runAtomically(job);
    return job;
  }

  elapsedMs({ startedMs }: Job): number {
    return this.#host.clock.monotonicMs() - startedMs;
  }

  /** Returns true if a write to this key must wait until indexing has caught up. */
  throttles(key: Uint8Array, start: number, end: number): boolean {
    return this.#indexes.all?.throttles(key, start, end) === true;
  }

  /** Drops all indexes and dictionaries as part of the running command. The cluster must be in standalone mode. */
  dropAll(): void {
    const { keyspace } = this.#host;
    const catalog = this.#indexes.currentCatalog();
    if (catalog.indexes.length + catalog.dictionaries.length === 0) return;
    const content = { indexes: [], changeIds: catalog.changeIds };
    installCatalog(
      keyspace.indexCatalog,
      storedCatalog(catalog.nextVersion(keyspace.nowMs), content),
    );
  }

  totals(): SearchTotals {
    const each = this.#indexes
      .currentCatalog()
      .indexes.map(({ id }) => this.#indexes.require(id).statistics());
    const sum = (read: (one: (typeof each)[number]) => number): number =>
      each.reduce((total, one) => total + read(one), 0);
    return {
      indexes: each.length,
      documents: sum((one) => one.documents),
      memoryBytes: this.#indexes.all?.memoryBytes ?? 0,
      pendingKeys: sum((one) => one.pendingKeys + one.backfillTotal - one.backfillScanned),
      unlinkedVectors: sum((one) => one.unlinkedVectors),
      failures: sum((one) => one.failures),
    };
  }

  receive(fromMemberId: string, frame: Uint8Array): void {
    this.#transport.receive(fromMemberId, frame);
  }

  /** Call once in each event-loop iteration, between execution units. */
  run(): void {
    const { version } = this.#indexes.currentCatalog();
    if (version > 0) this.#spreadCatalogIfDue(version);
    this.coordinator.cursors.expire();
    this.#transport.run();
    this.#scheduler.run();
    this.#index();
  }

  #index(): void {
    const indexes = this.#indexes.all;
    if (indexes === null) return;
    let steps = 0;
    while (steps < INDEXING_STEPS_PER_TURN && indexes.work()) steps++;
    if (steps === INDEXING_STEPS_PER_TURN) this.#host.wake();
    this.#wasBacklogged = indexes.isBacklogged;
  }

  #spreadCatalogIfDue(version: number): void {
    const last = this.#spreading;
    if (last?.outcome === version && !this.coordinator.hasSeenMismatch) return;
    if (this.#host.role !== 'primary') return;
    if (last !== null && (last.outcome === null || this.elapsedMs(last) < SPREAD_INTERVAL_MS))
      return;
    this.#spreading = this.#start((job) => this.coordinator.spreadCatalog(job));
  }

  #start<Result>(task: (job: Job) => Task<Result>): Job<Result> {
    const job = new Job(this.#host.clock.monotonicMs(), task);
    this.#scheduler.add(job);
    return job;
  }
}
