/**
 * Entry point of the replicator. Its argument is the path of the configuration file (protocol/config.ts). It exits
 * with status 2 if it cannot run. It may be killed at any time, so it has no shutdown procedure.
 */
import { pino } from 'pino';
import { serve } from '#service/companion/server.ts';
import { RedisSource } from '#replicator/redis/source.ts';
import { replicatorMetrics } from '#replicator/runtime/metrics.ts';
import { ReplicatorService } from '#replicator/runtime/service.ts';
import { ArchiveSource } from '#replicator/standby/source.ts';
import type { Source, SourceContext } from '#replicator/target/source.ts';

const log = pino({ base: null });

function createSource(context: SourceContext): Source {
  const { source } = context.config();
  return source.kind === 'redis'
    ? new RedisSource(source, context)
    : new ArchiveSource(source, context);
}

async function main(path: string | undefined): Promise<void> {
  if (path === undefined) throw new Error('missing argument: the path of the configuration file');
  const service = new ReplicatorService(path, createSource, log);
  // A process with PID 1 ignores signals that have no handler.
  for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => process.exit(0));
  log.info({ port: await serve(service, replicatorMetrics()) }, 'listening');
  await service.run(new AbortController().signal);
}

try {
  await main(process.argv.at(2));
} catch (error) {
  log.fatal(
    { error: error instanceof Error ? error.message : String(error) },
    'the replicator cannot run',
  );
  process.exit(2);
}
