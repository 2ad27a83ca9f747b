/**
 * Holds the cursors of FT.AGGREGATE on the member that received the command. A cursor whose rows are in the order of
 * their keys holds one chunk, and continues after its last key. Any other cursor holds its whole result.
 */
import { fromLatin1 } from '#base/bytes.ts';
import type { Clock } from '#base/clock.ts';
import { slotOfKey } from '#base/slot.ts';
import type { Job, Task } from './distributed/job.ts';
import { SearchError } from './errors.ts';
import { MAX_RESULTS } from './limits.ts';
import { type CursorOptions, type Merged, type Pass, WHOLE } from './plans/plan.ts';
import { resultsReply, type WriteReply } from './results/replies.ts';
import { RowQueue } from './results/row-queue.ts';

export const MAX_CURSORS = 1024;
/** Clients compare the whole text. */
const NOT_FOUND = 'Cursor not found';
/** A chunk aims at this share of the limit on a result, because its rows are several times as large on the heap. */
const CHUNK_SHARE = 1 / 8;
/** The approximate heap memory of a row in a shard's result, apart from its bytes. */
const ROW_BYTES = 32;
/** A parsed command takes about this multiple of its size, and at least this much. */
const REQUEST_FACTOR = 32;
const MIN_CURSOR_BYTES = 4096;
const TIME_RANGE = 2 ** 40;

interface CursorHost {
  readonly memberId: string;
  readonly clock: Clock;
  readonly resultBytes: number;
}

interface Cursor {
  readonly indexId: number;
  readonly options: CursorOptions;
  readonly requestBytes: number;
  readonly timeoutMs: number;
  /** Runs a pass as part of the current command. */
  readonly run: (job: Job, pass: Pass) => Task<Merged>;
  queue: RowQueue;
  /** The next pass; null if the queue has all remaining rows. */
  next: Pass | null;
  expiresMs: number;
}

export class Cursors {
  readonly #host: CursorHost;
  readonly #open = new Map<number, Cursor>();
  /** The cursors that a command is reading. They are not in {@link #open}, so no other command finds them. */
  readonly #busy = new Set<Cursor>();
  #lastTime = 0;
  #nextExpiryMs = Infinity;

  constructor(host: CursorHost) {
    this.#host = host;
  }

  countOf(indexId: number | null): number {
    return [...this.#open.values()].filter(
      (cursor) => indexId === null || cursor.indexId === indexId,
    ).length;
  }

  /** Runs the command and returns its first reply. */
  open(job: Job, indexId: number, options: CursorOptions, run: Cursor['run']): Task<WriteReply> {
    const next: Pass = options.isResumable
      ? { kind: 'next', afterKey: null, count: options.count }
      : WHOLE;
    const requestBytes = MIN_CURSOR_BYTES + job.requestBytes * REQUEST_FACTOR;
    const cursor = {
      indexId,
      options,
      requestBytes,
      timeoutMs: job.timeoutMs,
      run,
      queue: new RowQueue(),
      next,
      expiresMs: 0,
    };
    return this.#read(job, this.#newId(), cursor, options.count);
  }

  /** @param count null for the count that the cursor was created with. */
  *read(job: Job, indexId: number, id: number, count: number | null): Task<WriteReply> {
    const cursor = this.#remove(indexId, id);
    job.timeoutMs = cursor.timeoutMs;
    let isRead = false;
    try {
      const write = yield* this.#read(job, id, cursor, count ?? cursor.options.count);
      isRead = true;
      return write;
    } finally {
      // A read that fails has taken no row, so the client can repeat it.
      if (!isRead) this.#keep(id, cursor);
    }
  }

  delete(indexId: number, id: number): void {
    this.#remove(indexId, id);
  }

  /** Frees the cursors that have been idle for too long. */
  expire(): void {
    if (this.#open.size === 0) return;
    const nowMs = this.#host.clock.monotonicMs();
    if (nowMs < this.#nextExpiryMs) return;
    this.#nextExpiryMs = Infinity;
    for (const [id, { expiresMs }] of this.#open) {
      if (expiresMs <= nowMs) this.#open.delete(id);
      else this.#nextExpiryMs = Math.min(this.#nextExpiryMs, expiresMs);
    }
  }

  *#read(job: Job, id: number, cursor: Cursor, count: number): Task<WriteReply> {
    this.#busy.add(cursor);
    try {
      if (cursor.queue.length === 0 && cursor.next !== null)
        yield* this.#refill(job, cursor, cursor.next, count);
    } finally {
      this.#busy.delete(cursor);
    }
    const rows = cursor.queue.take(count, this.#host.resultBytes / 2);
    const isDone = cursor.queue.length === 0 && cursor.next === null;
    if (!isDone) this.#keep(id, cursor);
    const write = resultsReply(rows.length, rows);
    return (reply, dialect, tookMs) => {
      reply.array(2);
      write(reply, dialect, tookMs);
      reply.integer(isDone ? 0 : id);
    };
  }

  /** Changes the cursor only if it succeeds. */
  *#refill(job: Job, cursor: Cursor, pass: Pass, count: number): Task<void> {
    let merged: Merged;
    try {
      merged = yield* cursor.run(job, pass);
      if (pass.kind === 'next' || (merged.queue?.length ?? 0) > count)
        this.#requireSpace(cursor, merged.queue?.bytes ?? 0);
    } catch (error) {
      // The rows may be larger than those of the previous chunk, or other cursors may hold the memory.
      if (!(error instanceof SearchError) || pass.kind !== 'next' || pass.count <= count)
        throw error;
      yield* this.#refill(job, cursor, { ...pass, count }, count);
      return;
    }
    const { keys = [], queue = new RowQueue() } = merged;
    cursor.queue = queue;
    cursor.next = null;
    if (pass.kind !== 'next' || keys.length < pass.count) return;
    // Each pass reads all matches, so chunks are as large as the memory allows.
    const rowBytes = ROW_BYTES + queue.bytes / keys.length;
    const replies = Math.floor((this.#host.resultBytes * CHUNK_SHARE) / rowBytes / count);
    cursor.next = {
      kind: 'next',
      afterKey: keys[keys.length - 1],
      count: Math.min(MAX_RESULTS, count * Math.max(1, replies)),
    };
  }

  /** All cursors together may hold as much as one result. */
  #requireSpace(own: Cursor, ownBytes: number): void {
    this.expire();
    const others = [...this.#open.values(), ...this.#busy].filter((cursor) => cursor !== own);
    const bytes = others.reduce(
      (sum, { requestBytes, queue }) => sum + requestBytes + queue.bytes,
      own.requestBytes + ownBytes,
    );
    if (others.length === 0 || (others.length < MAX_CURSORS && bytes <= this.#host.resultBytes))
      return;
    throw new SearchError(
      'ERR the open cursors of this member have reached their limit; read them to the end, delete them, or lower MAXIDLE',
    );
  }

  #keep(id: number, cursor: Cursor): void {
    cursor.expiresMs = this.#host.clock.monotonicMs() + cursor.options.maxIdleMs;
    this.#nextExpiryMs = Math.min(this.#nextExpiryMs, cursor.expiresMs);
    this.#open.set(id, cursor);
  }

  #remove(indexId: number, id: number): Cursor {
    this.expire();
    const cursor = this.#open.get(id);
    if (cursor?.indexId !== indexId) throw new SearchError(NOT_FOUND);
    this.#open.delete(id);
    return cursor;
  }

  /** An ID depends on the member and the time, so a client that reconnects elsewhere does not find another cursor. */
  #newId(): number {
    const { memberId, clock } = this.#host;
    this.#lastTime = Math.max(this.#lastTime + 1, Math.floor(clock.wallMs()));
    const member = 1 + (slotOfKey(fromLatin1(memberId), 0, memberId.length) >>> 2);
    return member * TIME_RANGE + (this.#lastTime % TIME_RANGE);
  }
}
