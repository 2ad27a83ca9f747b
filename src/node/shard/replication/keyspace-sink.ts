/** Applies decoded effects to the keyspace, and pauses between two effects after each slice of loads from the tier. */
import type { EffectsSink, EntryDecoder } from '#storage/feed/decoder.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';

export class KeyspaceSink implements EffectsSink {
  readonly #keyspace: Keyspace;
  readonly #decoder: EntryDecoder;
  /** The effects that are not applied yet. */
  #rest: Uint8Array | null = null;

  constructor(keyspace: Keyspace, decoder: EntryDecoder) {
    this.#keyspace = keyspace;
    this.#decoder = decoder;
  }

  get isPaused(): boolean {
    return this.#rest !== null;
  }

  effects(bytes: Uint8Array, start: number, end: number): void {
    // A primary decodes its own idle entries, possibly in the middle of a paused script.
    if (start === end) return;
    this.#keyspace.nowMs = this.#decoder.shardTimeMs;
    const at = this.#keyspace.apply(bytes, start, end, true);
    this.#rest = at < end ? bytes.subarray(at, end) : null;
  }

  skipped(reason: string): void {
    this.#keyspace.conflicts.report(null, reason);
  }

  /** Continues in `copy` if the remaining effects are the end of `payload`, whose memory the log reuses. */
  move(payload: Uint8Array, copy: Uint8Array): void {
    if (this.#rest?.buffer === payload.buffer) this.#rest = copy.subarray(-this.#rest.length);
  }

  /** Applies the next slice. Returns true if no effects remain. */
  resume(): boolean {
    if (this.#rest !== null) this.effects(this.#rest, 0, this.#rest.length);
    return this.#rest === null;
  }

  reset(): void {
    this.#rest = null;
    this.#decoder.releaseUnit();
  }
}
