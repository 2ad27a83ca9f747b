/** Provides waits that end early, without an error, when their signal is aborted. */
import { setTimeout as sleep } from 'node:timers/promises';

const POLL_MS = 25;

export async function pause(durationMs: number, signal?: AbortSignal): Promise<void> {
  await sleep(durationMs, undefined, { signal }).catch(() => undefined);
}

export async function waitFor(condition: () => boolean, signal: AbortSignal): Promise<void> {
  while (!condition() && !signal.aborted) await sleep(POLL_MS);
}
