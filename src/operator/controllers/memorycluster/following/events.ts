/** Builds the Events of a following cluster. Pure. */
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import type { EventInput } from '#control/status/event.ts';
import { needsIntervention } from '#control/topology/following/condition.ts';

/** Returns an Event for a forced promotion, and for a new reason of the condition `Following`. */
export function followEvents(
  previous: MemoryClusterStatus | undefined,
  status: MemoryClusterStatus,
): readonly EventInput[] {
  const [before, after] = [previous, status].map((one) =>
    one?.conditions.find(({ type }) => type === 'Following'),
  );
  if (after === undefined || after.reason === before?.reason) return [];
  const { reason, message } = after;
  const isFault =
    needsIntervention(after) || reason === 'ReplicationFailing' || reason === 'ReplicationLagging';
  const type = isFault ? 'Warning' : 'Normal';
  const event: EventInput = { type, reason, action: 'Follow', note: message };
  const { phase, promotion, streams = [] } = status.follow ?? {};
  const isNew = phase === 'promoted' && previous?.follow?.phase !== 'promoted';
  if (!isNew || promotion?.forced !== true) return [event];
  const [oldest = 'an unknown time'] = streams.map(({ time }) => time).toSorted();
  const note = `the promotion was forced: writes that the source made after ${oldest} may be missing`;
  const forced: EventInput = { type: 'Warning', reason: 'PromotionForced', action: 'Follow', note };
  return isFault ? [forced, event] : [forced];
}
