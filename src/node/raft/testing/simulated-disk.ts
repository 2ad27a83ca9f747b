/**
 * A simulated disk for Raft tests. It completes writes in order. A crash loses unsynced writes, and may leave any
 * prefix of the write in progress. It has no other faults. It also holds the member's snapshot files, which are
 * published immediately and durably, with no ordering relative to log writes.
 */
import { invariant } from '#base/invariant.ts';
import type { Prng } from '#base/prng.ts';
import { ENTRY_CONFIG, type Entry, entryBytes } from '#protocol/log/entry.ts';
import type { HardState } from '#node/raft/hard-state.ts';
import type { Membership } from '#node/raft/membership.ts';
import type { LogReader, Recovered } from '#node/raft/options.ts';
import type { Persist } from '#node/raft/ready.ts';
import { logContinuesFrom, type SnapshotMeta } from '#node/raft/snapshot.ts';

export class SimulatedDisk implements LogReader {
  hardState: HardState = { term: 0, vote: '', commit: 0 };
  /** The entry before the log's first one. */
  base = { index: 0, term: 0 };
  /** entries[i] has index base.index + 1 + i. */
  readonly entries: Entry[] = [];
  /** The two newest snapshot files, ascending. */
  readonly files: SnapshotMeta[] = [];
  readonly #writing: Persist[] = [];

  get lastIndex(): number {
    return this.base.index + this.entries.length;
  }

  /** The newest snapshot file. */
  get newest(): SnapshotMeta | null {
    return this.files.at(-1) ?? null;
  }

  /** The term at `index`, -1 when the log on disk does not have that entry. */
  termAt(index: number): number {
    if (index === this.base.index) return this.base.term;
    return this.entries[index - this.base.index - 1]?.term ?? -1;
  }

  /** True when the committed entry (index, term) is in the log or in what a file covers. */
  holds(index: number, term: number): boolean {
    return index <= (this.newest?.index ?? 0) || this.termAt(index) === term;
  }

  write(request: Persist): void {
    this.#writing.push(request);
  }

  /** Completes the oldest write and returns its seq. */
  sync(): number {
    const request = this.#writing.shift();
    invariant(request !== undefined, 'a write must be pending');
    if (request.hardState !== null) this.hardState = request.hardState;
    this.#restart(request.restart);
    this.#truncate(request.truncateFrom);
    for (const entry of request.entries) this.#append(entry);
    return request.seq;
  }

  /** Simulates a crash. A prefix of the write in progress survives (none without `random`); later writes are lost. */
  crash(random: Prng | null): void {
    const request = this.#writing[0];
    this.#writing.length = 0;
    if (request === undefined || random === null) return;
    const step = random.below(5);
    if (step === 0) return;
    if (request.hardState !== null) this.hardState = request.hardState;
    if (step === 1) return;
    this.#restart(request.restart);
    if (step === 2) return;
    this.#truncate(request.truncateFrom);
    if (step === 3) return;
    const count = random.below(request.entries.length + 1);
    for (let i = 0; i < count; i++) this.#append(request.entries[i]);
  }

  read(from: number, toExclusive: number, maxBytes: number): Entry[] {
    invariant(
      from > this.base.index && toExclusive <= this.lastIndex + 1,
      'only entries on disk can be read',
    );
    const out: Entry[] = [];
    let bytes = 0;
    for (let index = from; index < toExclusive; index++) {
      const entry = this.entries[index - this.base.index - 1];
      bytes += entryBytes(entry);
      if (out.length > 0 && bytes > maxBytes) break;
      out.push(entry);
    }
    return out;
  }

  /** Publishes a snapshot durably. */
  publish(meta: SnapshotMeta): void {
    invariant(meta.index > (this.newest?.index ?? 0), 'a snapshot must be newer than the last');
    this.files.push(meta);
    if (this.files.length > 2) this.files.shift();
  }

  /** Drops the entries up to `index` that are on this disk. */
  drop(index: number): void {
    const last = Math.min(index, this.lastIndex);
    if (last <= this.base.index) return;
    const term = this.termAt(last);
    this.entries.splice(0, last - this.base.index);
    this.base = { index: last, term };
  }

  /** Returns the state at startup. A log that does not continue from the newest snapshot restarts after it. */
  recover(membership: Membership): Recovered {
    const snapshot = this.newest;
    if (snapshot !== null && !logContinuesFrom(this.#outline(), snapshot)) this.#restart(snapshot);
    return {
      hardState: this.hardState,
      ...this.#outline(),
      snapshot,
      membership,
      configEntries: this.entries.filter(({ kind }) => kind === ENTRY_CONFIG),
    };
  }

  #outline(): Pick<Recovered, 'firstIndex' | 'lastIndex' | 'terms' | 'termBefore'> {
    const terms: { from: number; term: number }[] = [];
    for (const { index, term } of this.entries) {
      if (terms.at(-1)?.term !== term) terms.push({ from: index, term });
    }
    const { index, term: termBefore } = this.base;
    return { firstIndex: index + 1, lastIndex: this.lastIndex, terms, termBefore };
  }

  #restart(after: { readonly index: number; readonly term: number } | null): void {
    if (after === null) return;
    invariant(after.index <= (this.newest?.index ?? 0), 'a snapshot must cover the restart index');
    this.base = { index: after.index, term: after.term };
    this.entries.length = 0;
  }

  #truncate(from: number | null): void {
    if (from === null) return;
    invariant(
      from > this.base.index && from <= this.lastIndex,
      'only entries on disk can be truncated',
    );
    this.entries.length = from - this.base.index - 1;
  }

  #append(entry: Entry): void {
    invariant(entry.index === this.lastIndex + 1, 'an appended entry must follow the last one');
    this.entries.push({ ...entry, payload: entry.payload.slice() });
  }
}
