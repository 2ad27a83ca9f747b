/** Plans the next step in deleting the backup of a deleted Snapshot. Pure. */
import type { Snapshot } from '#api/kinds.ts';
import { readingOrder } from './task.ts';
import { BUSY_MS, REFUSED_MS } from './step.ts';
import type { ObservedSnapshot, Said, Step } from './step.ts';

/** Delay before a failed deletion is retried. */
const AGAIN_MS = 300_000;

export function remove(
  { courier, refusal }: ObservedSnapshot,
  snapshot: Snapshot,
  now: string,
): Step {
  const removing: Said<'Ready'> = {
    status: 'False',
    reason: 'Removing',
    message: 'the backup is being deleted',
  };
  const failed = (message: string): Said<'Ready'> => {
    return { status: 'False', reason: 'RemovalFailed', message };
  };
  switch (courier.state) {
    case 'absent':
      // No Job can be created in a terminating namespace, so deleting a namespace keeps its backups.
      if (refusal.includes('is being terminated')) return { ready: removing };
      if (refusal !== '') return { ready: failed(refusal), requeueAfterMs: REFUSED_MS };
      return {
        ready: removing,
        send: readingOrder(snapshot, 'remove'),
        requeueAfterMs: BUSY_MS,
      };
    case 'busy': {
      const ready = courier.trouble === '' ? removing : failed(courier.trouble);
      return { ready, requeueAfterMs: BUSY_MS };
    }
    case 'done':
    case 'speechless':
      return { ready: removing };
    case 'failed': {
      const isOver = Date.parse(now) - Date.parse(courier.endedAt) >= AGAIN_MS;
      return { ready: failed(courier.message), dismiss: isOver, requeueAfterMs: REFUSED_MS };
    }
    default:
      return courier satisfies never;
  }
}
