/**
 * `npm run chaos`: builds the programs, and then runs `run.ts` in new network and mount namespaces. Its firewall
 * rules and mounts therefore affect nothing else, and disappear however the run ends.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { buildAll } from './builds.ts';
import { missingForChaos } from './machine/tools.ts';
import { type Options, parseOptions, USAGE } from './options.ts';

const NAMESPACES = ['--net', '--mount'];
/** One Ctrl-C arrives twice within this time: from the terminal, and from npm, which forwards it. */
const SAME_SIGNAL_MS = 1000;

/** Returns a signal that aborts at the first interruption, and one that aborts at the second. */
function watchInterruptions(): [first: AbortSignal, second: AbortSignal] {
  const [first, second] = [new AbortController(), new AbortController()];
  let firstMs = Infinity;
  for (const signal of ['SIGINT', 'SIGTERM']) {
    process.on(signal, () => {
      firstMs = Math.min(firstMs, performance.now());
      (performance.now() - firstMs < SAME_SIGNAL_MS ? first : second).abort();
    });
  }
  return [first.signal, second.signal];
}

async function main(options: Options): Promise<number> {
  const missing = missingForChaos();
  if (missing !== '') throw new Error(`this test needs ${missing}`);
  mkdirSync(options.out, { recursive: true });
  if (readdirSync(options.out).length > 0) throw new Error(`${options.out} is not empty`);
  console.log(`Seed ${options.seed}. Building the programs.`);
  const folder = join(options.out, 'programs');
  const [first, second] = watchInterruptions();
  try {
    const programs = await buildAll(options, folder);
    if (first.aborted) return 2;
    const script = [join(import.meta.dirname, 'run.ts'), JSON.stringify({ options, programs })];
    // In its own session, the run gets no Ctrl-C from the terminal. It ends early when its standard input closes.
    const child = spawn('unshare', [...NAMESPACES, process.execPath, ...script], {
      stdio: ['pipe', 'inherit', 'inherit'],
      detached: true,
      env: {
        ...process.env,
        HOLDFAST_PROGRAMS: programs.holdfast,
        NODE_COMPILE_CACHE: join(folder, 'compiled'),
      },
    });
    first.addEventListener('abort', () => child.stdin.end());
    second.addEventListener('abort', () => child.kill());
    const [code] = (await once(child, 'exit')) as [number | null];
    // unshare and a crashed run also exit with 1, but they have no result.
    return existsSync(join(options.out, 'report.html')) ? (code ?? 2) : 2;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

try {
  const options = parseOptions(process.argv.slice(2), new Date());
  if (options === null) console.log(USAGE);
  else process.exitCode = await main(options);
} catch (error) {
  console.error(`chaos: ${(error as Error).message}`);
  process.exitCode = 2;
}
