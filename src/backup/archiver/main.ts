/**
 * Entry point of the archiver. Its argument is the path of the configuration file (protocol/backup/archiver.ts). It
 * exits with status 2 if it cannot start, and 1 if it is stopped before the last writes are restorable.
 */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from 'pino';
import { runProgram } from '#service/companion/program.ts';
import { ArchiverMetrics } from './metrics.ts';
import { serve } from '#service/companion/server.ts';
import { ArchiverService, DRAIN_MS } from './service.ts';

/** A request to an unreachable store can take minutes. Abandoning it is safe, because objects appear atomically. */
const EXIT_MS = DRAIN_MS + 2000;
/** The time to ask the members once more, and to mark the archive as outlived. */
const MARK_MS = 5000;

/** Returns the exit status. */
async function main(path: string, log: Logger): Promise<number> {
  const stopping = new AbortController();
  const stop = (signal: NodeJS.Signals): void => {
    log.info({ signal }, 'storing the remaining entries before exiting');
    stopping.abort();
  };
  const metrics = new ArchiverMetrics();
  const service = new ArchiverService(path, {
    log,
    onStored: (sizeBytes) => metrics.countRange(sizeBytes),
  });
  const deadline = once(stopping.signal, 'abort')
    .then(() => sleep(EXIT_MS))
    .then(() =>
      sleep(
        service.config.memberStopWaitMs === undefined
          ? 0
          : service.config.memberStopWaitMs + MARK_MS,
      ),
    );
  process.on('SIGTERM', stop).on('SIGINT', stop);
  log.info({ port: await serve(service, metrics) }, 'listening');
  await Promise.race([service.run(stopping.signal), deadline]);
  if (service.isDrained) return 0;
  log.warn('exiting before the last writes are restorable');
  return 1;
}

await runProgram('the archiver cannot start', main);
