/** Encodes the part of a stream position that members do not interpret. It suffices to resume without the spool. */
import type { StreamPosition } from '#storage/following/state.ts';
import type { Slots } from './discovery.ts';

export interface PositionDetail {
  readonly replicationId: string;
  readonly database: number;
  readonly slots: Slots;
}

export function positionAt(offset: number, timeMs: number, detail: PositionDetail): StreamPosition {
  return { offset, timeMs, detail: JSON.stringify(detail) };
}

export function detailOf(position: StreamPosition): PositionDetail {
  return JSON.parse(position.detail) as PositionDetail;
}
