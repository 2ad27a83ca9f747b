/** Waits for a new Snapshot or restored MemoryCluster to become ready. It never deletes the object. */
import { setTimeout as sleep } from 'node:timers/promises';
import { isNotFound } from '#kube/errors.ts';
import type { KubeObject } from '#kube/object.ts';
import { backupProgress, type Progress, restoreProgress } from '#management/model/progress.ts';
import { type ReplayPlan, replayPlanOf } from '#management/model/recovery/target.ts';
import { ManagementError } from './errors.ts';
import type { Kube } from './kube.ts';

const POLL_INTERVAL_MS = 500;
/** Many blockers clear without intervention within this time. */
const STUCK_TIMEOUT_MS = 120_000;

export interface WaitListener {
  /** Receives each new progress message before the last. */
  readonly onProgress: (text: string) => void;
  /** Called once if the data comes from a log archive. */
  readonly onPlan: (plan: ReplayPlan) => void;
}

/**
 * Polls until the object is done, has failed, has been stuck for two minutes, or `timeoutMs` has passed. Returns the
 * last observed object and its progress.
 */
export async function waitUntilReady(
  { client, namespace }: Kube,
  kind: 'Snapshot' | 'MemoryCluster',
  created: KubeObject,
  timeoutMs: number,
  { onProgress, onPlan }: WaitListener,
): Promise<{ readonly object: KubeObject; readonly progress: Progress }> {
  const { name, uid } = created.metadata;
  let movedMs = performance.now();
  const untilMs = movedMs + timeoutMs;
  let reported = '';
  let plan: ReplayPlan | null = null;
  for (;;) {
    const object = await client.get(kind, namespace, name).catch((error: unknown) => {
      if (isNotFound(error)) return null;
      throw error;
    });
    if (object === null || object.metadata.uid !== uid)
      throw new ManagementError('failed', `${kind} ${name} was deleted`);
    if (plan === null) {
      plan = replayPlanOf(object);
      if (plan !== null) onPlan(plan);
    }
    const progress = kind === 'Snapshot' ? backupProgress(object) : restoreProgress(object);
    const { state, text } = progress;
    const nowMs = performance.now();
    if (state !== 'stuck') movedMs = nowMs;
    const isTooLong = nowMs >= untilMs || nowMs - movedMs >= STUCK_TIMEOUT_MS;
    if (state === 'done' || state === 'failed' || isTooLong) return { object, progress };
    if (text !== reported) onProgress(text);
    reported = text;
    await sleep(POLL_INTERVAL_MS);
  }
}
