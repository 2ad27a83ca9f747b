/**
 * Records the trace of a run: a hash of all events in order, and optionally a printed line for each. Equal hashes for
 * one seed show that the run was repeated exactly.
 */
import type { World } from './parts/world.ts';

export type TraceLevel = 'none' | 'events' | 'messages';

export class Trace {
  readonly level: TraceLevel;
  readonly #world: World;
  readonly #print: (line: string) => void;
  #hash = 0x811c9dc5;
  #events = 0;

  constructor(world: World, level: TraceLevel, print: (line: string) => void) {
    this.#world = world;
    this.level = level;
    this.#print = print;
  }

  /** Eight hexadecimal digits. */
  get hash(): string {
    return (this.#hash >>> 0).toString(16).padStart(8, '0');
  }

  /** The number of events mixed into the hash. */
  get events(): number {
    return this.#events;
  }

  /** Mixes an event, identified by two numbers, into the hash. */
  mix(a: number, b: number): void {
    this.#events++;
    let hash = this.#hash;
    hash = Math.imul(hash ^ (this.#world.nowMs * 1024), 0x01000193);
    hash = Math.imul(hash ^ a, 0x01000193);
    this.#hash = Math.imul(hash ^ b, 0x01000193);
  }

  /** Records an `event` of `source`, and prints it if tracing is on. */
  note(source: string, event: string): void {
    this.mix(source.charCodeAt(source.length - 1), event.length);
    if (this.level !== 'none') this.#line(source, event);
  }

  /** Prints a frequent event, only at the `messages` level. */
  detail(source: string, event: () => string): void {
    if (this.level === 'messages') this.#line(source, event());
  }

  #line(source: string, event: string): void {
    this.#print(`${this.#world.nowMs.toFixed(3).padStart(10)}  ${source.padEnd(4)} ${event}`);
  }
}
