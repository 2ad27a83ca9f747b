/** Plans the next step in exporting a backup as an RDB file in the same backup location. Pure. */
import type { Snapshot } from '#api/kinds.ts';
import { readingOrder } from './task.ts';
import { BUSY_MS, COMPLETE, REFUSED_MS, retrying, SOON_MS } from './step.ts';
import type { ObservedSnapshot, Said, Step } from './step.ts';

const WRITING: Said<'Exported'> = {
  status: 'Unknown',
  reason: 'Writing',
  message: 'the RDB file is being written',
};

export function exportRdb({ courier, refusal }: ObservedSnapshot, snapshot: Snapshot): Step {
  const going = { ready: COMPLETE, exported: WRITING, requeueAfterMs: BUSY_MS };
  switch (courier.state) {
    case 'absent':
      return refusal === ''
        ? { ...going, send: readingOrder(snapshot, 'export') }
        : { ...going, exported: retrying(refusal), requeueAfterMs: REFUSED_MS };
    case 'busy': {
      const { percentage, trouble } = courier;
      const facts = percentage === null ? {} : { progressPercentage: percentage };
      return { ...going, facts, exported: trouble === '' ? WRITING : retrying(trouble) };
    }
    case 'done': {
      if (courier.result.type !== 'exported') return { ...going, dismiss: true };
      const { object, leftOut } = courier.result;
      const without = leftOut.length === 0 ? '' : `; omitted: ${leftOut.join(', ')}`;
      const message = `the RDB file is complete${without}`;
      const exported = { status: 'True', reason: 'Written', message } as const;
      return { ready: COMPLETE, exported, facts: { rdb: object }, requeueAfterMs: SOON_MS };
    }
    case 'speechless':
      // The next job finds the file and reports the same result.
      return { ...going, dismiss: true };
    case 'failed': {
      const exported = { status: 'False', reason: 'Failed', message: courier.message } as const;
      return { ready: COMPLETE, exported, requeueAfterMs: SOON_MS };
    }
    default:
      return courier satisfies never;
  }
}
