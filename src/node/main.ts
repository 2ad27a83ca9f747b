/**
 * The entry point of a member process. It parses arguments and handles signals, and is the only code that may exit the
 * process. Exit status 2 means invalid arguments; 1 means a fatal error, such as a failed sync or a violated invariant.
 */
import { readFileSync } from 'node:fs';
import { type Logger, pino } from 'pino';
import { printableLines } from '#base/printable.ts';
import { parseArguments, renderHelp } from '#protocol/config/arguments.ts';
import { lowerCompilerPriority, raiseInliningLimits } from './server/compiler-tuning.ts';
import { containerBytes } from './server/memory/gc-monitor.ts';
import { Node } from './server/node.ts';
import { affordableConnections, openFileLimit } from './server/open-files.ts';

function fail(log: Logger, error: unknown, what: string): never {
  const { message, stack, code } = error as Error & { code?: string };
  log.fatal({ code, reason: message, stack }, what);
  process.exit(1);
}

function readVersion(): string {
  const path = new URL('../../package.json', import.meta.url);
  return (JSON.parse(readFileSync(path, 'utf8')) as { version: string }).version;
}

async function start(node: Node, log: Logger): Promise<void> {
  await node.listen();
  raiseInliningLimits();
  lowerCompilerPriority();
  await node.start();
  // Until now, a signal ends the process at once, which is as safe as a crash. A handler could not run while the
  // verification of the log blocks the thread.
  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    process.on(signal, () => {
      void node.stop(signal).then(() => {
        log.info('stopped');
        process.exit(0);
      });
    });
  }
}

function main(): void {
  const parsed = parseArguments(process.argv.slice(2), containerBytes());
  if ('help' in parsed) {
    process.stdout.write(`${renderHelp()}\n`);
    return;
  }
  if ('errors' in parsed) {
    process.stderr.write(`${parsed.errors.join('\n')}\n`);
    process.exitCode = 2;
    return;
  }
  const maxConnections = affordableConnections(parsed.options.maxConnections, openFileLimit());
  const options = { ...parsed.options, maxConnections };
  const log = pino({
    level: options.logLevel,
    base: { cluster: options.cluster, shard: options.shard, member: options.member },
    // JSON leaves some control characters unescaped, and clients and scripts choose some of what is logged.
    hooks: { streamWrite: printableLines },
    timestamp: pino.stdTimeFunctions.isoTime,
  });
  if (maxConnections < parsed.options.maxConnections) {
    log.warn({ maxConnections }, 'max-connections is reduced; raise the limit of open files');
  }
  process.on('uncaughtException', (error) => fail(log, error, 'uncaught exception'));
  process.on('unhandledRejection', (error) => fail(log, error, 'unhandled rejection'));
  const node = new Node(options, log, readVersion(), (error, what) => fail(log, error, what));
  start(node, log).catch((error: unknown) => fail(log, error, 'could not start'));
}

main();
