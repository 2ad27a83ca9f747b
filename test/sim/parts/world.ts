/**
 * The simulator's event queue and random generator. Events run in order of true (simulated) time. Nothing reads a real
 * clock, so the same seed and the same calls repeat the same run.
 */
import { Prng } from '#base/prng.ts';

interface Event {
  readonly atMs: number;
  readonly order: number;
  readonly run: () => void;
}

/** True time, the events scheduled in it, and one random generator. */
export class World {
  readonly random: Prng;
  nowMs = 1000;
  /** The number of events that have run. */
  events = 0;
  #order = 0;
  #events: Event[] = [];

  constructor(seed: number) {
    this.random = new Prng(seed);
  }

  /** Runs `run` after `delayMs` of true time. */
  after(delayMs: number, run: () => void): void {
    this.#order++;
    this.#push({ atMs: this.nowMs + delayMs, order: this.#order, run });
  }

  /** Runs events until true time reaches `untilMs`. */
  runUntil(untilMs: number): void {
    for (let head = this.#events[0]; head !== undefined && head.atMs <= untilMs;) {
      this.#pop();
      this.nowMs = Math.max(this.nowMs, head.atMs);
      this.events++;
      head.run();
      head = this.#events[0];
    }
    this.nowMs = Math.max(this.nowMs, untilMs);
  }

  /** Runs events until `done()` returns true. Returns false if that does not happen within `limitMs`. */
  runUntilDone(done: () => boolean, limitMs: number): boolean {
    const endMs = this.nowMs + limitMs;
    while (!done()) {
      if (this.nowMs >= endMs) return false;
      this.runUntil(Math.min(this.nowMs + 1, endMs));
    }
    return true;
  }

  /** A uniform number of milliseconds in [low, high). */
  between(low: number, high: number): number {
    return low + (this.random.uint32() / 0x1_0000_0000) * (high - low);
  }

  // The queue is a binary heap, ordered by time and then by insertion order.
  #push(event: Event): void {
    const heap = this.#events;
    let at = heap.push(event) - 1;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (before(heap[parent], event)) break;
      heap[at] = heap[parent];
      at = parent;
    }
    heap[at] = event;
  }

  #pop(): void {
    const heap = this.#events;
    const last = heap.pop();
    if (last === undefined || heap.length === 0) return;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && before(heap[child + 1], heap[child])) child++;
      if (before(last, heap[child])) break;
      heap[at] = heap[child];
      at = child;
    }
    heap[at] = last;
  }
}

function before(a: Event, b: Event): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
}
