/**
 * Defines and encodes the frames that primaries exchange for change capture. Frames may be lost, repeated or delayed.
 * Each is a JSON header, which a batch follows with its elements.
 */
import { ByteReader, ByteWriter } from '#base/bytes.ts';
import type { SlotRange } from '#base/slot.ts';

/** How one shard runs a capture. */
export interface Source {
  readonly filter: number;
  /** Changes whenever the shard may have lost writes or omitted events (epochs.ts). */
  readonly history: string;
  /** The shard has had the capture since before its promotion. */
  readonly coversPromotion: boolean;
}

/** Every primary sends this periodically to the owners of the streams. */
export interface Hello {
  readonly type: 'hello';
  readonly shard: string;
  readonly slots: readonly SlotRange[];
  readonly sources: readonly (readonly [capture: string, source: Source])[];
}

interface Exchange {
  readonly capture: string;
  readonly partition: number;
  /** The sender's term, and a number that rises within it. */
  readonly term: number;
  readonly number: number;
  /** See `StreamState.relayEpoch`. A batch from before a reset of the relayed IDs could repeat old events. */
  readonly relayEpoch: number;
}

/** A batch without elements asks for the state of the stream. */
export interface BatchFrame extends Exchange {
  readonly type: 'batch';
  readonly shard: string;
  readonly source: Source;
}

/** Is sent when the state that it describes is committed. */
export interface Reply extends Exchange {
  readonly type: 'reply';
  readonly isAccepted: boolean;
  readonly hasRoom: boolean;
  readonly isCrowded: boolean;
}

export type CaptureFrame = Hello | BatchFrame | Reply;

export const NO_ELEMENTS: Uint8Array = new Uint8Array(0);

const writer = new ByteWriter();

/** The bytes are valid until the next call. */
export function encodeFrame(frame: CaptureFrame, elements = NO_ELEMENTS): Uint8Array {
  writer.clear();
  writer.string(JSON.stringify(frame));
  writer.raw(elements);
  return writer.written;
}

export function decodeFrame(bytes: Uint8Array): readonly [CaptureFrame, Uint8Array] {
  const reader = new ByteReader(bytes);
  return [JSON.parse(reader.string()) as CaptureFrame, bytes.subarray(reader.at)];
}
