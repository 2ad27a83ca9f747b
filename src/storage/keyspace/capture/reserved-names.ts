/**
 * Knows the captures whose key names are reserved: those that are defined, and those whose keys may remain, as after a
 * restore without the definition. The store reports every new key that could be an internal key of a capture.
 */
import { latin1 } from '#base/bytes.ts';
import { MAX_PARTITIONS } from '#base/capture/limits.ts';
import { captureOfInternalKey } from '#protocol/capture/names.ts';
import { CaptureName, NOT_RESERVED, outboxKeyOf, PartitionKeys } from './keys.ts';
import { Outboxes } from './outboxes.ts';
import type { CaptureShard, KeyspaceParts } from './parts.ts';
import { readState, type StreamState } from './stream-state.ts';
import { CaptureStream } from './stream.ts';

const UNDERSCORE = 0x5f;
/** Clients can create keys with any number of such names. */
const MAX_NAMES = 64;
const MAX_KEY_BYTES = 128;
const NO_RULES = { capacityBytes: Infinity, refusesWhenFull: false, groups: [] };

export class ReservedNames {
  all: readonly CaptureName[] = [];
  /** The partition of the key that {@link find} found last, or `INTERNAL`. */
  kind = NOT_RESERVED;
  readonly #parts: KeyspaceParts;

  constructor(parts: KeyspaceParts) {
    this.#parts = parts;
  }

  /** Returns the capture that a client's key belongs to, or null. */
  find(bytes: Uint8Array, start: number, end: number): CaptureName | null {
    if (bytes[start] !== UNDERSCORE) return null;
    for (let at = 0; at < this.all.length; at++) {
      this.kind = this.all[at].kindOf(bytes, start, end);
      if (this.kind !== NOT_RESERVED) return this.all[at];
    }
    return null;
  }

  add(text: string): CaptureName {
    const name = this.all.find((one) => one.text === text) ?? new CaptureName(text);
    if (!this.all.includes(name)) this.all = [...this.all, name];
    return name;
  }

  /** Returns true if a new key has revealed another capture. */
  noteKey(bytes: Uint8Array, start: number, end: number): boolean {
    if (bytes[start] !== UNDERSCORE || this.find(bytes, start, end) !== null) return false;
    if (end - start > MAX_KEY_BYTES || this.all.length >= MAX_NAMES) return false;
    const text = captureOfInternalKey(latin1(bytes, start, end));
    if (text !== null) this.add(text);
    return text !== null;
  }

  /** Reads the state of a stream. This works on replicas too. */
  stateOf(name: CaptureName, partition: number): StreamState | null {
    const db = this.#parts.databaseMap.physicalDbOf(0);
    return readState(this.#parts, new PartitionKeys(db, name.text, partition).state);
  }

  /** Returns true if this shard has a stream of any capture, even of a removed one. */
  hasStreams(): boolean {
    for (const name of this.all) {
      for (let partition = 0; partition < MAX_PARTITIONS; partition++)
        if (this.stateOf(name, partition) !== null) return true;
    }
    return false;
  }

  /**
   * Ends the streams beyond the first `partitions` with a gap. Their state stays until a client deletes them, because
   * it limits who may read them. A capture without partitions also loses its outboxes, and finally its name.
   */
  cleanUp(name: CaptureName, partitions: number, shard: CaptureShard): void {
    const parts = this.#parts;
    const db = parts.databaseMap.physicalDbOf(0);
    // An import may bring more keys.
    let isNeeded = partitions > 0 || parts.store.stagedIndex !== null;
    for (let partition = partitions; partition < MAX_PARTITIONS; partition++) {
      const keys = new PartitionKeys(db, name.text, partition);
      const stream = new CaptureStream(parts, keys, partition, NO_RULES);
      if (stream.load(shard.owns(keys.slot)) !== null || stream.state === null) continue;
      keys.relayed.delete(parts.store);
      if (stream.epoch === 0) keys.state.delete(parts.store);
      else stream.interrupt('removed');
      isNeeded ||= stream.epoch !== 0;
    }
    if (partitions > 0) return;
    const outboxes = new Outboxes(parts, shard, outboxKeyOf(db, name.text), 0, 1);
    outboxes.load();
    outboxes.deleteAll();
    if (!isNeeded) this.all = this.all.filter((one) => one !== name);
  }
}
