/**
 * Names the keys of a change capture. Besides its streams, it has *internal* keys, whose names end with a hash tag of
 * four characters that selects their slot.
 */
import { crc16, SLOT_COUNT } from '#base/slot.ts';

const RESERVED_PREFIX = '__changes__:';
const INTERNAL_NAME = /^__changes__:([-a-z0-9]+):(?:outbox|\d+:state|\d+:relayed):\{[@-O]{4}\}$/;
const STREAM_NAME = /^__changes__:([-a-z0-9]+):(?:[1-5]?\d|6[0-3])$/;
export const TAG_BYTES = 4;

/** The four characters of each slot's tag; built at the first use. */
let tags: Uint8Array | null = null;

/** Returns the start that all keys of the capture share. */
export function keyPrefixOf(capture: string): string {
  return `${RESERVED_PREFIX}${capture}:`;
}

export function streamKeyOf(capture: string, partition: number): string {
  return `${keyPrefixOf(capture)}${partition}`;
}

/** Returns the name of the capture that has such an internal key, or null. */
export function captureOfInternalKey(key: string): string | null {
  return INTERNAL_NAME.exec(key)?.[1] ?? null;
}

/** Returns true for any internal key, and for the streams of these captures. */
export function isCaptureKey(key: string, captures: readonly string[]): boolean {
  if (!key.startsWith(RESERVED_PREFIX)) return false;
  return INTERNAL_NAME.test(key) || captures.includes(STREAM_NAME.exec(key)?.[1] ?? '');
}

/** Writes the hash tag of a slot, without braces. */
export function writeTag(slot: number, to: Uint8Array, at: number): void {
  tags ??= findTags();
  for (let i = 0; i < TAG_BYTES; i++) to[at + i] = tags[slot * TAG_BYTES + i];
}

/** The tags of the characters `@` to `O` reach every slot. Stored keys depend on this choice. */
function findTags(): Uint8Array {
  const all = new Uint8Array(SLOT_COUNT * TAG_BYTES);
  const tag = new Uint8Array(TAG_BYTES);
  for (let bits = 0; bits <= 0xffff; bits++) {
    for (let i = 0; i < TAG_BYTES; i++) tag[i] = 0x40 + ((bits >> (4 * i)) & 0xf);
    all.set(tag, (crc16(tag, 0, TAG_BYTES) & (SLOT_COUNT - 1)) * TAG_BYTES);
  }
  return all;
}
