/** Builds the Events of a following cluster. Pure. */
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import type { EventInput } from '#operator/runtime/recorder.ts';
import { needsIntervention } from '#operator/topology/following/condition.ts';

/** Returns an Event if the reason of the condition `Following` has changed. */
export function followEvents(
  previous: MemoryClusterStatus | undefined,
  status: MemoryClusterStatus,
): readonly EventInput[] {
  const [before, after] = [previous, status].map((one) =>
    one?.conditions.find(({ type }) => type === 'Following'),
  );
  if (after === undefined || after.reason === before?.reason) return [];
  const { reason, message } = after;
  const { promotion, streams = [] } = status.follow ?? {};
  if (reason === 'Promoted' && promotion?.forced === true) {
    const [oldest = 'an unknown time'] = streams.map(({ time }) => time).toSorted();
    const note = `the promotion was forced: writes that the source made after ${oldest} may be missing`;
    return [{ type: 'Warning', reason: 'PromotionForced', action: 'Follow', note }];
  }
  const isFault =
    needsIntervention(after) || reason === 'ReplicationFailing' || reason === 'ReplicationLagging';
  return [{ type: isFault ? 'Warning' : 'Normal', reason, action: 'Follow', note: message }];
}
