/**
 * A simulated transaction log that implements the contract of `#node/log` (FORMAT.md), including its failure modes:
 *
 * - It runs one step at a time: first the term and vote, then one batch with the records of as many requests as fit. A
 *   request may span several batches. After a crash, the step in progress has stored nothing, only its term and vote,
 *   or everything.
 * - A batch is *marked* by the next batch, by a later term or vote, or after a short idle time. Damage to a marked
 *   record prevents the next start. Damage to the unmarked last batch looks like a torn write and is truncated.
 * - After a failed sync, no more completions are reported. The written data stays readable until the power fails. A
 *   start copies it, which makes it durable.
 * - Without free space, writes wait but do not fail, and no snapshot is published.
 * - Compaction deletes whole segments, so it keeps some entries that could be deleted.
 */
import { invariant } from '#base/invariant.ts';
import { ENTRY_CONFIG, type Entry, entryBytes } from '#protocol/log/entry.ts';
import type { HardState } from '#node/raft/hard-state.ts';
import { decodeMembership, type Membership } from '#node/raft/membership.ts';
import type { Persist, Recovered } from '#node/raft/raft.ts';
import type { Disk } from '#node/shard/ports.ts';
import { newestSnapshot } from '#node/shard/snapshots/restore.ts';
import { copyOf } from '../copies.ts';
import { SimSnapshotFiles } from '../snapshots.ts';
import type { SimClock } from './clock.ts';
import { SimDiskError } from './disk-error.ts';
import type { World } from './world.ts';

/** How long a log is idle before it marks its last batch. */
const IDLE_MARK_MS = 50;
/** The interval at which a stuck or full disk retries. */
const RETRY_MS = 5;

interface Request {
  readonly persist: Persist;
  /** The number of its entries that earlier batches contain. */
  done: number;
}

/** The changes that one batch makes to the log. */
interface Step {
  hardState: HardState | null;
  readonly restart: Persist['restart'];
  readonly truncateFrom: number | null;
  readonly entries: readonly Entry[];
  /** The number of requests that this step completes. */
  readonly requests: number;
}

export class SimDisk implements Disk {
  /** The readable entries. entries[i] has index base.index + i + 1. */
  entries: Entry[] = [];
  /** The last entry that compaction removed. */
  base = { index: 0, term: 0 };
  readonly snapshots: SimSnapshotFiles;
  hardState: HardState = { term: 0, vote: '', commit: 0 };
  readonly totalBytes = 1 << 30;
  freeBytes = 1 << 30;
  holdFree(): void {}
  /** Only the pace of backups depends on these. */

  maxFillerBytes = 0;
  /** A member never reads retained entries, so this disk keeps none. */
  readonly retainedBytes = 0;
  retain(): void {}

  /** The maximum bytes of entries in one batch. */
  maxBatchBytes = 1 << 20;
  /** Milliseconds that one sync takes, [low, high). */
  syncMs: readonly [number, number] = [0.2, 2];
  /** While true, no sync completes. */
  stuck = false;
  /** The next sync fails. */
  failing = false;
  /** Called for each submitted request. */
  onPersist: (request: Persist) => void = () => {};
  /** Called for each request that became durable. */
  onPersisted: (seq: number) => void = () => {};
  /** Called once when a write or sync fails. */
  onFailed: () => void = () => {};
  /** Called when entries for a follower are loaded. If it is null, they need no loading. */
  onLoaded: (() => void) | null = null;
  /** For each requested first index, whether its load has finished. */
  readonly #loads = new Map<number, boolean>();
  readonly #world: World;
  readonly #clock: SimClock;
  #queue: Request[] = [];
  /** Requests whose completion the member has not processed yet. They may already be durable. */
  #unacknowledged: { readonly seq: number; readonly sinceMs: number }[] = [];
  #step: Step | null = null;
  #failed = false;
  /** The step that a failed sync left only in the page cache. */
  #clean: Step | null = null;
  #generation = 0;
  /** The first index of the last batch and the entries that it truncated, while that batch is unmarked. */
  #unmarked: { readonly from: number; readonly dropped: readonly Entry[] } | null = null;
  /** The damaged records that are still in the log, and whether any marked record is damaged. */
  readonly #damaged = new Set<Entry>();
  #corrupt = false;

  constructor(world: World, clock: SimClock) {
    this.#world = world;
    this.#clock = clock;
    this.snapshots = new SimSnapshotFiles(world, () => this.freeBytes <= 0);
  }

  get lastIndex(): number {
    return this.base.index + this.entries.length;
  }

  /** Returns the term at `index`, or -1 if the disk does not have that entry. */
  termAt(index: number): number {
    if (index === this.base.index) return this.base.term;
    return index > this.base.index && index <= this.lastIndex ? this.#at(index).term : -1;
  }

  /** Returns the newest membership in the log or a snapshot. `voters` are the shard's first voters. */
  membership(voters: readonly string[]): Membership {
    for (let at = this.entries.length - 1; at >= 0; at--) {
      const { kind, payload } = this.entries[at];
      if (kind === ENTRY_CONFIG) return decodeMembership(payload);
    }
    return newestSnapshot(this.snapshots.intact)?.membership ?? { voters, learners: [] };
  }

  /** The first index of the last batch if it is unmarked, so that damage would truncate it. Otherwise 0. */
  get unmarkedFrom(): number {
    return this.#unmarked?.from ?? 0;
  }

  /** The number of entries that would reappear if the last batch were damaged and truncated. */
  get unmarkedDropped(): number {
    return this.#unmarked?.dropped.length ?? 0;
  }

  persist(request: Persist): void {
    if (this.#failed) return;
    this.onPersist(request);
    this.#queue.push({ persist: request, done: 0 });
    this.#unacknowledged.push({ seq: request.seq, sinceMs: this.#clock.monotonicMs() });
    this.#begin();
  }

  read(from: number, toExclusive: number, maxBytes: number): Entry[] {
    const found: Entry[] = [];
    let bytes = 0;
    invariant(from > this.base.index, 'entries that are read have not been compacted');
    for (let index = from; index < toExclusive && index <= this.lastIndex; index++) {
      const entry = this.#at(index);
      bytes += entry.payload.length;
      if (found.length > 0 && bytes > maxBytes) break;
      if (this.#damaged.has(entry)) throw new SimDiskError('LOG_CORRUPT', `entry ${index}`);
      found.push(entry);
    }
    return found;
  }

  /** Like the real log, it has entries only if they were asked for some time ago, and gives them away once. */
  readIfLoaded(from: number, toExclusive: number, maxBytes: number): Entry[] {
    const isLoaded = this.#loads.get(from);
    if (this.onLoaded === null || isLoaded === true) {
      this.#loads.delete(from);
      return this.read(from, toExclusive, maxBytes);
    }
    if (isLoaded === false) return [];
    this.#loads.set(from, false);
    this.#world.after(this.syncMs[1], () => {
      this.#loads.set(from, true);
      this.onLoaded?.();
    });
    return [];
  }

  oldestUnsyncedMs(nowMs: number): number {
    return this.#unacknowledged.length === 0
      ? 0
      : Math.max(0, nowMs - this.#unacknowledged[0].sinceMs);
  }

  /** Records that the member has processed the completion of requests up to `seq`. */
  acknowledge(seq: number): void {
    this.#unacknowledged = this.#unacknowledged.filter((request) => request.seq > seq);
  }

  dropBefore(index: number): void {
    const most = Math.min(index - 1 - this.base.index, this.entries.length);
    if (most <= 0) return;
    const count = most - this.#world.random.below(Math.min(most, 20) + 1);
    // Keep damaged entries, so that the next start detects them.
    if (count === 0 || this.#damaged.size > 0) return;
    const { index: last, term } = this.entries[count - 1];
    this.base = { index: last, term };
    this.entries = this.entries.slice(count);
  }

  /**
   * Simulates a process crash, or a power failure if `power` is true. An unsynced step is lost, or stored in part or in
   * full.
   */
  crash(power = true): void {
    this.#generation++;
    this.#queue = [];
    this.#unacknowledged = [];
    this.#failed = false;
    this.failing = false;
    this.stuck = false;
    this.snapshots.crash();
    if (power) this.#clean = null;
    const step = this.#step ?? this.#clean;
    this.#step = null;
    this.#clean = null;
    if (step === null) return;
    const outcome = this.#world.random.below(3);
    if (outcome >= 1) this.#vote(step);
    if (outcome === 2) this.#write(step);
    this.#generation++; // Cancel the idle mark.
  }

  /** Flips a bit of the entry at `index`. */
  damage(index: number): void {
    this.#damaged.add(this.#at(index));
    if (this.#unmarked === null || index < this.#unmarked.from) this.#corrupt = true;
  }

  /**
   * Returns the state that a start recovers, which is durable from then on. Throws {@link SimDiskError} if the member
   * must not start.
   */
  recover(voters: readonly string[]): Recovered {
    if (this.#corrupt) throw new SimDiskError('LOG_CORRUPT', 'a record that was durable');
    const unmarked = this.#unmarked;
    if (unmarked !== null && this.entries.some((entry) => this.#damaged.has(entry))) {
      this.entries.length = unmarked.from - 1 - this.base.index;
      this.entries.push(...unmarked.dropped);
    }
    this.#damaged.clear();
    this.#unmarked = null;
    this.snapshots.dropDamaged();
    const snapshot = newestSnapshot(this.snapshots);
    if (this.base.index > (snapshot?.index ?? 0)) {
      throw new SimDiskError('SNAPSHOT_DAMAGED', 'no file reaches the log');
    }
    if (snapshot !== null && this.termAt(snapshot.index) !== snapshot.term) {
      // The crash happened between publishing a fetched snapshot and restarting the log after it.
      if (snapshot.index > this.base.index) this.#restart(snapshot);
      // An initial snapshot has a term in which no member voted.
      const { term, commit } = this.hardState;
      if (term < snapshot.term) this.hardState = { term: snapshot.term, vote: '', commit };
    }
    const terms: { from: number; term: number }[] = [];
    for (const entry of this.entries) {
      if (terms.at(-1)?.term !== entry.term) terms.push({ from: entry.index, term: entry.term });
    }
    return {
      hardState: this.hardState,
      firstIndex: this.base.index + 1,
      termBefore: this.base.term,
      lastIndex: this.lastIndex,
      terms,
      snapshot,
      membership: { voters: [...voters], learners: [] },
      configEntries: this.entries.filter((entry) => entry.kind === ENTRY_CONFIG),
    };
  }

  #at(index: number): Entry {
    return this.entries[index - this.base.index - 1];
  }

  #restart({ index, term }: { readonly index: number; readonly term: number }): void {
    this.base = { index, term };
    this.entries = [];
    this.#unmarked = null;
    this.#damaged.clear();
    this.#corrupt = false;
  }

  #begin(): void {
    if (this.#step !== null || this.#queue.length === 0 || this.#failed) return;
    this.#step = this.#next();
    const generation = this.#generation;
    const finish = (): void => {
      if (generation !== this.#generation) return;
      if (this.stuck || this.freeBytes <= 0) this.#world.after(RETRY_MS, finish);
      else this.#finish();
    };
    this.#world.after(this.#world.between(...this.syncMs), finish);
  }

  /** Collects the requests that fit in one batch. A request that truncates or restarts the log starts a new batch. */
  #next(): Step {
    let hardState: HardState | null = null;
    let restart: Persist['restart'] = null;
    let truncateFrom: number | null = null;
    const entries: Entry[] = [];
    let bytes = 0;
    let requests = 0;
    for (const request of this.#queue) {
      const { persist } = request;
      if ((persist.truncateFrom ?? persist.restart) !== null && request.done === 0) {
        if (requests > 0) break;
        ({ truncateFrom, restart } = persist);
      }
      hardState = persist.hardState ?? hardState;
      while (request.done < persist.entries.length) {
        const entry = persist.entries[request.done];
        bytes += entryBytes(entry);
        if (entries.length > 0 && bytes > this.maxBatchBytes) break;
        entries.push(entry);
        request.done++;
      }
      if (request.done < persist.entries.length) break;
      requests++;
    }
    return { hardState, restart, truncateFrom, entries, requests };
  }

  #finish(): void {
    const step = this.#step;
    invariant(step !== null, 'a busy disk has a step');
    this.#step = null;
    if (this.failing) {
      this.#failed = true;
      this.#clean = step;
      this.onFailed();
      return;
    }
    this.#vote(step);
    this.#write(step);
    const finished = this.#queue.splice(0, step.requests);
    // Start the next batch first, and report the completions while it is being written.
    this.#begin();
    for (const { persist } of finished) this.onPersisted(persist.seq);
  }

  #vote({ hardState }: Step): void {
    if (hardState === null) return;
    this.hardState = hardState;
    this.#mark();
  }

  /** Records on disk that the last batch was durable. */
  #mark(): void {
    this.#unmarked = null;
    if (this.#damaged.size > 0) this.#corrupt = true;
  }

  #write({ restart, truncateFrom, entries }: Step): void {
    if (restart !== null) this.#restart(restart);
    if (truncateFrom === null && entries.length === 0) return;
    this.#mark();
    const from = Math.min(truncateFrom ?? Infinity, this.lastIndex + 1);
    const dropped = this.entries.splice(from - 1 - this.base.index);
    for (const entry of entries) {
      invariant(entry.index === this.lastIndex + 1, 'the log on disk has no gaps');
      this.entries.push({ ...entry, payload: copyOf(entry.payload) });
    }
    const unmarked = { from, dropped };
    this.#unmarked = unmarked;
    const generation = this.#generation;
    this.#world.after(IDLE_MARK_MS, () => {
      if (generation === this.#generation && this.#unmarked === unmarked) this.#mark();
    });
  }
}
