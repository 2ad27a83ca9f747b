/** Builds the report on one change capture. */
import type { SlotRange } from '#base/slot.ts';
import type { CaptureDefinition } from '#protocol/capture/definition.ts';
import type { CaptureStatus } from '#protocol/capture/status.ts';
import type { Capture } from '#storage/keyspace/capture/capture.ts';

/** @param capture the running capture, or the reason why this member does not run it. */
export function statusOf(
  definition: CaptureDefinition,
  capture: Capture | CaptureStatus['state'],
  slots: readonly SlotRange[],
): CaptureStatus {
  const idle = {
    definition,
    collidingKey: '',
    slots: [],
    streams: [],
    outboxEvents: 0,
    outboxBytes: 0,
    outboxCapacityBytes: 0,
    oldestOutboxId: 0,
    newestOutboxId: 0,
    events: 0,
    refusedWrites: 0,
  };
  if (typeof capture === 'string') return { ...idle, state: capture };
  const { collidingKey, outboxes, name } = capture;
  if (collidingKey !== '') return { ...idle, state: 'nameCollision', collidingKey };
  const [oldestOutboxId, newestOutboxId] = outboxes.idRange();
  return {
    ...idle,
    state: 'capturing',
    slots,
    streams: capture.streams.filter(({ isOwned }) => isOwned).map((stream) => stream.status()),
    outboxEvents: outboxes.count,
    outboxBytes: outboxes.bytes,
    outboxCapacityBytes: capture.outboxCapacityBytes,
    oldestOutboxId,
    newestOutboxId,
    events: name.events,
    refusedWrites: name.refusedWrites,
  };
}
