/** Plans the next step in verifying a complete backup, which a backup job does by reading it back. Pure. */
import type { Snapshot } from '#api/kinds.ts';
import { readingOrder } from './task.ts';
import { BUSY_MS, COMPLETE, REFUSED_MS, retrying, SOON_MS } from './step.ts';
import type { ObservedSnapshot, Said, Step } from './step.ts';

export function verify(
  { courier, refusal }: ObservedSnapshot,
  snapshot: Snapshot,
  now: string,
): Step {
  const verifying: Said<'Verified'> = {
    status: 'Unknown',
    reason: 'Verifying',
    message: 'the backup is being verified',
  };
  const going = { ready: COMPLETE, requeueAfterMs: BUSY_MS };
  switch (courier.state) {
    case 'absent': {
      const verified = refusal === '' ? verifying : retrying(refusal);
      if (refusal !== '') return { ready: COMPLETE, verified, requeueAfterMs: REFUSED_MS };
      return { ...going, verified, send: readingOrder(snapshot, 'verify') };
    }
    case 'busy': {
      const { percentage, trouble } = courier;
      const facts = percentage === null ? {} : { progressPercentage: percentage };
      return { ...going, facts, verified: trouble === '' ? verifying : retrying(trouble) };
    }
    case 'done': {
      const message = 'all parts of the backup are intact';
      const verified = { status: 'True', reason: 'Whole', message } as const;
      return { ready: COMPLETE, verified, facts: { verifiedAt: now }, requeueAfterMs: SOON_MS };
    }
    case 'speechless':
      return { ...going, verified: verifying, dismiss: true };
    case 'failed': {
      const verified = { status: 'False', reason: 'NotWhole', message: courier.message } as const;
      return { ready: COMPLETE, verified, requeueAfterMs: SOON_MS };
    }
    default:
      return courier satisfies never;
  }
}
