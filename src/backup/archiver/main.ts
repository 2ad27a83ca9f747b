/**
 * Entry point of the archiver. Its argument is the path of the configuration file (catalog/archiver.ts). It exits with
 * status 2 if it cannot start, and retries all later failures.
 */
import { pino } from 'pino';
import { ArchiverMetrics } from './metrics.ts';
import { serve } from './server.ts';
import { ArchiverService, DRAIN_MS } from './service.ts';

/** A request to an unreachable store can take minutes. Abandoning it is safe, because objects appear atomically. */
const EXIT_MS = DRAIN_MS + 2000;

const log = pino({ base: null });
const stopping = new AbortController();

function stop(signal: NodeJS.Signals): void {
  log.info({ signal }, 'storing the remaining entries before exiting');
  stopping.abort();
  setTimeout(() => process.exit(0), EXIT_MS);
}

async function main(path: string | undefined): Promise<void> {
  if (path === undefined) throw new Error('missing argument: the path of the configuration file');
  const metrics = new ArchiverMetrics();
  const service = new ArchiverService(path, {
    log,
    onStored: (sizeBytes) => metrics.countRange(sizeBytes),
  });
  process.on('SIGTERM', stop).on('SIGINT', stop);
  log.info({ port: await serve(service, metrics) }, 'listening');
  await service.run(stopping.signal);
}

try {
  await main(process.argv.at(2));
  process.exit(0);
} catch (error) {
  log.fatal(
    { error: error instanceof Error ? error.message : String(error) },
    'the archiver cannot start',
  );
  process.exit(2);
}
