/**
 * The entry point of a member process. It parses arguments and handles signals, and is the only code that may exit the
 * process. Exit status 2 means invalid arguments; 1 means a fatal error, such as a failed sync or a violated invariant.
 */
import { readFileSync } from 'node:fs';
import { setFlagsFromString } from 'node:v8';
import { type Logger, pino } from 'pino';
import { printableLines } from '#base/printable.ts';
import { parseArguments, renderHelp } from '#node/config/arguments.ts';
import { containerBytes } from './server/gc-monitor.ts';
import { Node } from './server/node.ts';

/**
 * Triples V8's inlining limits. A command passes through dozens of small functions between the socket and the arena. By
 * default V8 inlines only about a third of them, and calls then make up a tenth of a command's cost. The hot code is
 * small enough for the higher limits. V8 rejects cached code that was compiled with other flags, including Node's own
 * modules. The flags are therefore set at run time, after the heartbeat thread has loaded its modules.
 */
const COMPILER_FLAGS: readonly string[] = [
  '--max-inlined-bytecode-size=1000',
  '--max-inlined-bytecode-size-cumulative=3000',
  '--min-inlining-frequency=0.05',
  // Code that runs once for each commit would otherwise stay unoptimized for tens of thousands of commits.
  '--invocation-count-for-maglev=100',
  '--invocation-count-for-turbofan=600',
  '--minimum-invocations-after-ic-update=100',
];

function fail(log: Logger, error: unknown, what: string): never {
  const { message, stack, code } = error as Error & { code?: string };
  log.fatal({ code, reason: message, stack }, what);
  process.exit(1);
}

function readVersion(): string {
  const path = new URL('../../package.json', import.meta.url);
  return (JSON.parse(readFileSync(path, 'utf8')) as { version: string }).version;
}

async function start(node: Node): Promise<void> {
  await node.listen();
  for (const flag of COMPILER_FLAGS) setFlagsFromString(flag);
  await node.start();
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
  const { options } = parsed;
  const log = pino({
    level: options.logLevel,
    base: { cluster: options.cluster, shard: options.shard, member: options.member },
    // JSON leaves some control characters unescaped, and clients and scripts choose some of what is logged.
    hooks: { streamWrite: printableLines },
    timestamp: pino.stdTimeFunctions.isoTime,
  });
  process.on('uncaughtException', (error) => fail(log, error, 'uncaught exception'));
  process.on('unhandledRejection', (error) => fail(log, error, 'unhandled rejection'));
  const node = new Node(options, log, readVersion(), (error, what) => fail(log, error, what));
  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    process.on(signal, () => {
      void node.stop(signal).then(() => {
        log.info('stopped');
        process.exit(0);
      });
    });
  }
  start(node).catch((error: unknown) => fail(log, error, 'could not start'));
}

main();
