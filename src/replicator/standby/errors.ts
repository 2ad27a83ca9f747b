/** Separates the faults of an archive that may pass from those that end following. */
import type { Problem } from '#protocol/replicator/status.ts';
import { StopFollowing } from '#replicator/target/stop.ts';

/** Returns an error that the replicator reports and retries. */
export function archiveFault(code: string, message: string): Error {
  return Object.assign(new Error(message), { code });
}

export function cannotResume(code: string, fault: string): StopFollowing {
  return new StopFollowing(
    code,
    `${fault}: replace this cluster with a new standby, or promote it by force`,
  );
}

/** Describes an error for the status. Rethrows it if it ends following. */
export function retryable(error: unknown): Problem {
  if (error instanceof StopFollowing || !(error instanceof Error)) throw error;
  return { code: 'code' in error ? String(error.code) : 'Failed', message: error.message };
}
