/**
 * `npm run chaos`: builds the programs, and then runs `run.ts` in new network and mount namespaces. Its firewall
 * rules and mounts therefore affect nothing else, and disappear however the run ends.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { buildAll } from './builds.ts';
import { missingForChaos } from './machine/tools.ts';
import { type Options, parseOptions, USAGE } from './options.ts';

const NAMESPACES = ['--net', '--mount'];

async function main(options: Options): Promise<number> {
  const missing = missingForChaos();
  if (missing !== '') throw new Error(`this test needs ${missing}`);
  mkdirSync(options.out, { recursive: true });
  if (readdirSync(options.out).length > 0) throw new Error(`${options.out} is not empty`);
  console.log(`Seed ${options.seed}. Building the programs.`);
  const folder = join(options.out, 'programs');
  try {
    const programs = await buildAll(options, folder);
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
    for (const signal of ['SIGINT', 'SIGTERM']) {
      process.on(signal, () => (child.stdin.writableEnded ? child.kill() : child.stdin.end()));
    }
    const [code] = (await once(child, 'exit')) as [number | null];
    return code ?? 2;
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
