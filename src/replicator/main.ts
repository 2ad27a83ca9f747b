/**
 * Entry point of the replicator. Its argument is the path of the configuration file (protocol/replicator/config.ts). It
 * exits with status 2 if it cannot run. It may be killed at any time, so it has no shutdown procedure.
 */
import type { Logger } from 'pino';
import { runProgram } from '#service/companion/program.ts';
import { serve } from '#service/companion/server.ts';
import { RedisSource } from '#replicator/redis/source.ts';
import { replicatorMetrics } from '#replicator/runtime/metrics.ts';
import { ReplicatorService } from '#replicator/runtime/service.ts';
import { ArchiveSource } from '#replicator/standby/source.ts';
import type { Source, SourceContext } from '#replicator/target/source.ts';

function createSource(context: SourceContext): Source {
  const { source } = context.config();
  return source.kind === 'redis'
    ? new RedisSource(source, context)
    : new ArchiveSource(source, context);
}

async function main(path: string, log: Logger): Promise<number> {
  const service = new ReplicatorService(path, createSource, log);
  // The replicator resumes from its positions, so it needs no shutdown and a signal is a normal exit.
  for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => process.exit(0));
  log.info({ port: await serve(service, replicatorMetrics()) }, 'listening');
  await service.run(new AbortController().signal);
  return 0;
}

await runProgram('the replicator cannot run', main);
