/**
 * Encodes the following state as named JSON records: one for the mode and one for each stream. The keyspace logs,
 * undoes and snapshots them in the same way as function libraries.
 */
import { latin1, text, utf8 } from '#base/bytes.ts';
import { EFFECT } from '#storage/keyspace/effects/effects.ts';
import type { EffectReader } from '#storage/keyspace/effects/reader.ts';
import type { Library, LibraryMap } from '#storage/keyspace/libraries.ts';
import {
  type FollowingMode,
  type FollowingState,
  NEVER_FOLLOWED,
  type Positions,
  type StreamPosition,
} from './state.ts';

const MODE = 'mode';
const STREAM = 'stream:';

/** A mode is logged by a demotion (before its first positions), a stop or a promotion. */
export type StateChange =
  | { readonly kind: 'mode'; readonly mode: FollowingMode }
  | { readonly kind: 'position'; readonly stream: string; readonly position: StreamPosition };

export function modeRecord({ epoch, isFollowing, token, stopReason }: FollowingMode): Library {
  return { name: MODE, source: utf8(JSON.stringify({ epoch, isFollowing, token, stopReason })) };
}

export function positionRecord(stream: string, position: StreamPosition): Library {
  return { name: STREAM + stream, source: utf8(JSON.stringify(position)) };
}

/** Returns the records with which an epoch begins. An initial snapshot has them in `SnapshotHead.following`. */
export function initialRecords(epoch: number, positions: Positions): LibraryMap {
  const records = [
    modeRecord({ ...NEVER_FOLLOWED, epoch, isFollowing: true }),
    ...Object.entries(positions).map(([stream, position]) => positionRecord(stream, position)),
  ];
  return new Map(records.map((record) => [record.name, record]));
}

export function modeOf(records: LibraryMap): FollowingMode {
  const record = records.get(MODE);
  return record === undefined ? NEVER_FOLLOWED : (parse(record.source) as FollowingMode);
}

export function positionOf(records: LibraryMap, stream: string): StreamPosition | null {
  const record = records.get(STREAM + stream);
  return record === undefined ? null : (parse(record.source) as StreamPosition);
}

export function stateOf(records: LibraryMap): FollowingState {
  const positions = [...records.values()]
    .filter(({ name }) => name !== MODE)
    .map(
      ({ name, source }) => [name.slice(STREAM.length), parse(source) as StreamPosition] as const,
    );
  return { ...modeOf(records), positions: Object.fromEntries(positions) };
}

/** Readers of the log do not pass these effects on. */
export function isStateOp(op: number): boolean {
  return op === EFFECT.followingPut || op === EFFECT.followingDelete;
}

/** Decodes the reader's current effect. Returns null unless it stores a mode or a position. */
export function readStateChange(effect: EffectReader): StateChange | null {
  if (effect.op !== EFFECT.followingPut) return null;
  const name = latin1(effect.bytes, effect.keyStart, effect.keyEnd);
  effect.openOperands();
  effect.readBytes();
  const value = parse(effect.bytes.subarray(effect.valueStart, effect.valueEnd));
  if (name === MODE) return { kind: 'mode', mode: value as FollowingMode };
  return { kind: 'position', stream: name.slice(STREAM.length), position: value as StreamPosition };
}

function parse(source: Uint8Array): unknown {
  return JSON.parse(text(source, 0, source.length));
}
