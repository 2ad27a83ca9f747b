/** Reports if both clusters of a switchover are writable. The archiver runs it, as it outlives the replicator. */
import type { Logger } from 'pino';
import type { ArchiverConfig } from '#backup/catalog/archiver.ts';
import { LastError } from '#backup/companion/last-error.ts';
import { pause } from '#backup/companion/wait.ts';
import { openRecordStore, SwitchoverRecord, tokenOf } from '#backup/switchover/record.ts';

const POLL_MS = 5000;

export class SplitWatcher {
  /** '' if no split is known. The last result stays while the store is unreachable. */
  message = '';
  readonly #error: LastError;

  constructor(log: Logger) {
    this.#error = new LastError(log, 'reading the switchover record');
  }

  /** Never rejects. */
  async run(config: () => ArchiverConfig, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        this.message = await findSplit(config());
        this.#error.clear();
      } catch (error) {
        this.#error.set(error);
      }
      await pause(POLL_MS, signal);
    }
  }
}

async function findSplit(config: ArchiverConfig): Promise<string> {
  const { sourceToken, forcedEpoch } = config.promotion ?? {};
  if (sourceToken === undefined && forcedEpoch === undefined) return '';
  const store = await openRecordStore(config);
  try {
    const asStandby =
      sourceToken === undefined
        ? ''
        : await new SwitchoverRecord(store, sourceToken).findSplit('promoted');
    if (asStandby !== '' || forcedEpoch === undefined) return asStandby;
    const ownToken = tokenOf(config.cluster.clusterId, forcedEpoch);
    return await new SwitchoverRecord(store, ownToken).findSplit('canceled');
  } finally {
    store.close();
  }
}
