/** Checks whether both clusters of a switchover are writable. The archiver runs it, as it outlives the replicator. */
import type { Logger } from 'pino';
import type { ArchiverConfig, SplitCheck } from '#protocol/backup/archiver.ts';
import { switchoverToken } from '#protocol/backup/names.ts';
import { LastError } from '#service/companion/last-error.ts';
import { pause } from '#service/retry/wait.ts';
import { SwitchoverRecord, withRecordStores } from '#backup/switchover/record.ts';

const POLL_MS = 5000;

export class SplitWatcher {
  /** Null until a check has succeeded. The last result stays while a store is unreachable. */
  result: SplitCheck | null = null;
  readonly #error: LastError;

  constructor(log: Logger) {
    this.#error = new LastError(log, 'reading the switchover record');
  }

  /** Never rejects. */
  async run(config: () => ArchiverConfig, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        this.result = await checkSplit(config());
        this.#error.clear();
      } catch (error) {
        this.#error.set(error);
      }
      await pause(POLL_MS, signal);
    }
  }
}

async function checkSplit(config: ArchiverConfig): Promise<SplitCheck | null> {
  const { promotion, cluster, store, peerStore = store } = config;
  if (promotion === undefined) return null;
  const { epoch, peerToken, isForced } = promotion;
  return await withRecordStores(store, peerStore, async (stores) => {
    let split = '';
    if (peerToken !== undefined)
      split = await new SwitchoverRecord(stores, peerToken).findSplit('promoted');
    if (split === '' && isForced) {
      const ownToken = switchoverToken(cluster.clusterId, epoch);
      split = await new SwitchoverRecord(stores, ownToken).findSplit('canceled');
    }
    return { epoch, split };
  });
}
