/** Holds the stored names of one capture's keys (`#protocol/capture/names.ts`), and recognizes them in commands. */
import { ByteRange } from '#base/byte-range.ts';
import { equalBytes, fromLatin1, latin1 } from '#base/bytes.ts';
import { slotOfKey } from '#base/slot.ts';
import { keyPrefixOf, streamKeyOf, TAG_BYTES, writeTag } from '#protocol/capture/names.ts';
import { clientNameStart, storedNameIn } from '#storage/keyspace/databases.ts';
import { EFFECT } from '#storage/keyspace/effects/effects.ts';
import type { Store } from '#storage/keyspace/store.ts';

/** The results of {@link CaptureName.kindOf} other than a partition. */
export const NOT_RESERVED = -1;
export const INTERNAL = -2;

const ZERO = 0x30;
const OPEN_BRACE = 0x7b;
const CLOSE_BRACE = 0x7d;

/** The name of a capture that is defined, or whose keys may remain. */
export class CaptureName {
  readonly text: string;
  /** Counts since the process started. */
  events = 0;
  refusedWrites = 0;
  readonly #prefix: Uint8Array;

  constructor(text: string) {
    this.text = text;
    this.#prefix = fromLatin1(keyPrefixOf(text));
  }

  /** Returns the partition if a client's key names a stream of this capture. */
  kindOf(bytes: Uint8Array, start: number, end: number): number {
    const at = start + this.#prefix.length;
    if (at >= end || !equalBytes(bytes, start, at, this.#prefix, 0, at - start))
      return NOT_RESERVED;
    if (bytes[end - 1] === CLOSE_BRACE && bytes[end - TAG_BYTES - 2] === OPEN_BRACE)
      return INTERNAL;
    const first = digitOf(bytes[at]);
    if (end - at === 1) return first;
    const second = digitOf(bytes[at + 1]);
    return end - at === 2 && first > 0 && second >= 0 ? 10 * first + second : NOT_RESERVED;
  }
}

function digitOf(byte: number): number {
  return byte >= ZERO && byte <= ZERO + 9 ? byte - ZERO : NOT_RESERVED;
}

/** The stored name of a key. */
export class Key extends ByteRange {
  constructor(physicalDb: number, name: string) {
    super();
    const bytes = storedNameIn(physicalDb, fromLatin1(name));
    this.set(bytes, new DataView(bytes.buffer), 0, bytes.length);
  }

  get text(): string {
    return latin1(this.bytes, clientNameStart(this.bytes, 0, this.end));
  }

  /** Changes the hash tag of an internal key. */
  moveTo(slot: number): this {
    writeTag(slot, this.bytes, this.end - TAG_BYTES - 1);
    return this;
  }

  /** Returns the key's record with its value, or 0. It notes no hazard and ignores expiry. */
  locate(store: Store): number {
    return store.locateUnchecked(this.bytes, 0, this.end);
  }

  delete(store: Store): void {
    if (store.locateKeyUnchecked(this.bytes, 0, this.end) !== 0 && store.removeLocated())
      store.recorder.beginRange(EFFECT.delete, this);
  }
}

/** The keys of one partition, which share a slot. */
export class PartitionKeys {
  readonly slot: number;
  readonly stream: Key;
  readonly state: Key;
  readonly relayed: Key;

  constructor(physicalDb: number, capture: string, partition: number) {
    const name = streamKeyOf(capture, partition);
    this.slot = slotOfKey(fromLatin1(name), 0, name.length);
    this.stream = new Key(physicalDb, name);
    this.state = new Key(physicalDb, `${name}:state:{@@@@}`).moveTo(this.slot);
    this.relayed = new Key(physicalDb, `${name}:relayed:{@@@@}`).moveTo(this.slot);
  }
}

export function outboxKeyOf(physicalDb: number, capture: string): Key {
  return new Key(physicalDb, `${keyPrefixOf(capture)}outbox:{@@@@}`);
}
