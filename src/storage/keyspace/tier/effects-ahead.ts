/** Starts to load the cold values that effects will need, before they are applied. */
import { LebReader } from '#base/leb.ts';
import { EFFECT, isEffect, skipOperands } from '#storage/keyspace/effects/effects.ts';
import type { LoadWaiter } from './read-ahead.ts';
import type { Tier } from './tier.ts';

/**
 * Requests the keys of the effects in bytes[start, end), until their values exceed `maxBytes` or an effect is
 * malformed. Returns the memory that those values need.
 */
export function requestForEffects(
  tier: Tier,
  {
    bytes,
    start,
    end,
  }: { readonly bytes: Uint8Array; readonly start: number; readonly end: number },
  maxBytes: number,
  waiter: LoadWaiter,
): number {
  const reader = new LebReader();
  reader.bytes = bytes;
  reader.at = start;
  let coldBytes = 0;
  while (reader.at < end && coldBytes < maxBytes) {
    const op = bytes[reader.at++];
    if (!isEffect(op)) break;
    const length = op === EFFECT.flushAll ? 0 : reader.read();
    if (op === EFFECT.flushAll || op === EFFECT.dropSlot) continue;
    const keyStart = reader.at;
    reader.at += length;
    skipOperands(reader, op);
    // The negated comparison also catches NaN.
    if (!(reader.at <= end)) break;
    if (op === EFFECT.set || op === EFFECT.delete || op === EFFECT.expired) continue;
    coldBytes += tier.request(bytes, keyStart, keyStart + length, waiter);
  }
  return coldBytes;
}
