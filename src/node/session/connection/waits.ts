/**
 * Registers the connections whose next command must wait, each with one reason. The owner of a reason resumes its
 * connections in the order of their arrival. Commands that have begun and block, such as BLPOP, are not here.
 *
 * A new reason replaces the old one. That loses no wake-up, because a resumed command passes admission again.
 */
import { invariant } from '#base/invariant.ts';

const REASONS = [
  /** The connection can continue in the next event-loop iteration. */
  'turn',
  /** An election, a switchover, a long script, or a write gate that delays writes. */
  'shard',
  'proxy',
  'migration',
  'pause',
  'login',
  'indexing',
  /** The command's cold keys are loading, or wait for their turn to load. */
  'tier',
  'tier_queue',
  /** The keyspace has no memory for a write yet. */
  'memory',
  'client_memory',
] as const;

export type WaitReason = (typeof REASONS)[number];

export interface Waiter {
  /** For {@link Waits} only. */
  waitQueue: Set<Waiter> | null;
  resume(): void;
}

export class Waits {
  readonly #queues = new Map(REASONS.map((reason) => [reason, new Set<Waiter>()]));
  readonly #wake: () => void;
  /** Lets an iteration without waiting connections skip all lookups. */
  #size = 0;

  /** @param wake asks for another event-loop iteration. */
  constructor(wake: () => void) {
    this.#wake = wake;
  }

  get counts(): Record<string, number> {
    return Object.fromEntries(REASONS.map((reason) => [reason, this.count(reason)]));
  }

  count(reason: WaitReason): number {
    return this.#size === 0 ? 0 : this.#queueOf(reason).size;
  }

  has(waiter: Waiter, reason: WaitReason): boolean {
    return waiter.waitQueue === this.#queueOf(reason);
  }

  add(waiter: Waiter, reason: WaitReason): void {
    const queue = this.#queueOf(reason);
    if (reason === 'turn') this.#wake();
    if (waiter.waitQueue === queue) return;
    this.delete(waiter);
    waiter.waitQueue = queue.add(waiter);
    this.#size++;
  }

  delete(waiter: Waiter): void {
    if (waiter.waitQueue === null) return;
    waiter.waitQueue.delete(waiter);
    waiter.waitQueue = null;
    this.#size--;
  }

  /** Resumes connections in the next event-loop iteration. It is safe in the middle of a command. */
  release(reason: Exclude<WaitReason, 'turn'>, maxCount = Number.POSITIVE_INFINITY): void {
    if (this.count(reason) === 0) return;
    for (const waiter of this.#queueOf(reason).values().take(maxCount)) this.add(waiter, 'turn');
  }

  /** Resumes connections now, for as long as `mayResume` holds. One that waits again stays for the next call. */
  resume(reason: WaitReason, mayResume?: () => boolean): void {
    let left = this.count(reason);
    if (left === 0) return;
    for (const waiter of this.#queueOf(reason)) {
      if (left-- === 0 || mayResume?.() === false) return;
      this.delete(waiter);
      waiter.resume();
    }
  }

  /** Resumes the connection that began to wait last. */
  resumeNewest(reason: WaitReason): void {
    const waiter = [...this.#queueOf(reason)].at(-1);
    if (waiter === undefined) return;
    this.delete(waiter);
    waiter.resume();
  }

  #queueOf(reason: WaitReason): Set<Waiter> {
    const queue = this.#queues.get(reason);
    invariant(queue !== undefined, 'each reason has a queue');
    return queue;
  }
}
