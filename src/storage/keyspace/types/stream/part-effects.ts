/** Converts each serialized part of a stream (storage/data/stream/parts.ts) into the effect that adds it to a key. */
import type { ByteRange } from '#base/byte-range.ts';
import { unreachable } from '#base/invariant.ts';
import { LebReader } from '#base/leb.ts';
import { endOfContent, PART } from '#storage/data/stream/parts.ts';
import { EFFECT, type EffectWriter } from '#storage/keyspace/effects/effects.ts';

const ID_BYTES = 16;
const EFFECTS: readonly number[] = [
  EFFECT.streamSetIds,
  EFFECT.streamGroup,
  EFFECT.streamConsumer,
  EFFECT.streamGive,
  EFFECT.streamAdd,
];

const names = new LebReader();

/**
 * Names and numbers have the same encoding in a part and in an effect. Only an effect prefixes IDs with their length.
 */
export function recordPart(
  recorder: EffectWriter,
  key: Uint8Array,
  keyStart: number,
  keyEnd: number,
  part: ByteRange,
): void {
  const { bytes, view, start, end } = part;
  const kind = bytes[start] as (typeof PART)[keyof typeof PART];
  const { writer } = recorder;
  let at = start + 1;
  recorder.begin(EFFECTS[kind], key, keyStart, keyEnd);
  switch (kind) {
    case PART.ids:
      recorder.view(view, at, at + ID_BYTES);
      writer.view(view, at + 2 * ID_BYTES, end);
      recorder.view(view, at + ID_BYTES, at + 2 * ID_BYTES);
      return;
    case PART.entry:
      recorder.view(view, at, at + ID_BYTES);
      recorder.view(view, at + ID_BYTES, end);
      return;
    case PART.consumer:
      writer.view(view, at, endOfContent(part));
      if (endOfContent(part) === end) return;
      // A delivery of no entries, whose two numbers are the consumer's times.
      recorder.begin(EFFECT.streamDeliver, key, keyStart, keyEnd);
      writer.view(view, at, end);
      recorder.integer(0);
      recorder.uint8(0);
      return;
    case PART.group:
      at = endOfNames(bytes, at, 1);
      break;
    case PART.pending:
      at = endOfNames(bytes, at, 2);
      break;
    default:
      unreachable(kind);
  }
  writer.view(view, start + 1, at);
  recorder.view(view, at, at + ID_BYTES);
  writer.view(view, at + ID_BYTES, end);
}

/** Returns the offset after `count` byte strings that start at `at`. */
function endOfNames(bytes: Uint8Array, at: number, count: number): number {
  names.bytes = bytes;
  names.at = at;
  for (let left = count; left > 0; left--) names.skip();
  return names.at;
}
