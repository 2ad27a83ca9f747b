/**
 * `npm run test:gate -- [PART...]` and `npm run test:full -- [--nightly] [--seed N] [--list] [PART...]`: runs the named
 * parts of a level, or all of them, and continues after a part that fails. Without names, the full run omits the parts
 * that have already passed with the same inputs. `.ci/run` runs `npm test` itself, and passes the result with `--quick`.
 */
import { randomInt } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { type Environment, succeeds } from './commands.ts';
import { inputsOf } from './inputs.ts';
import { prepareLab } from './lab.ts';
import { filesOf, fullRun, GATE, type Part, QUICK, RELEASE_SEED, SETUP_MINUTES } from './levels.ts';
import { digestOf, Progress } from './progress.ts';
import type { PartResult } from './results.ts';
import { readOutcome, runPart } from './run-part.ts';
import { summarize } from './summary.ts';
import { ROOT } from './test-files.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seed: { type: 'string' },
    nightly: { type: 'boolean', default: false },
    list: { type: 'boolean', default: false },
    /** STATUS,SECONDS,RESULTS_FILE */
    quick: { type: 'string' },
  },
});
const [levelName, ...named] = positionals as ['gate' | 'full', ...string[]];
const { seed = String(values.nightly ? randomInt(1e9) : RELEASE_SEED) } = values;
const level = levelName === 'gate' ? GATE : fullRun(Number(seed), values.nightly);
const names = level.parts.map(({ name }) => name);

function refuse(message: string): never {
  process.stderr.write(`${message}\n`);
  process.exit(2);
}

if (!/^\d{1,9}$/.test(seed)) refuse('--seed must be an integer from 0 to 999999999');
for (const name of named) {
  if (!names.includes(name)) refuse(`there is no part ${name}; the parts are ${names.join(', ')}`);
}

const folder = mkdtempSync(join(tmpdir(), 'holdfast-tests-'));
process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
for (const signal of ['SIGHUP', 'SIGINT', 'SIGTERM'] as const) {
  process.on(signal, () => process.exit(128 + constants.signals[signal]));
}

/** All parts share the compiled sources. Go programs (kubectl, helm, promtool) collect garbage less often. */
const SHARED: Environment = { NODE_COMPILE_CACHE: join(folder, 'compiled'), GOGC: '400' };

async function timed(
  { name, budgetMinutes }: Pick<Part, 'name' | 'budgetMinutes'>,
  run: () => Promise<Pick<PartResult, 'files' | 'failures'>>,
): Promise<PartResult> {
  process.stdout.write(`\n== ${name}\n`);
  const startedMs = performance.now();
  const outcome = await run();
  return { name, budgetMinutes, seconds: (performance.now() - startedMs) / 1000, ...outcome };
}

function installTools(): Promise<PartResult> {
  const command = ['sh', 'bin/setup', level.setupOption];
  return timed({ name: 'tools', budgetMinutes: SETUP_MINUTES[levelName] }, async () => ({
    files: [],
    failures: (await succeeds(command, {})) ? [] : [`${command.join(' ')} failed`],
  }));
}

function quickResult(text: string): PartResult {
  const [status, seconds, ...path] = text.split(',');
  const outcome = readOutcome(level, QUICK, path.join(','), status === '0');
  return { ...QUICK, seconds: Number(seconds), ...outcome };
}

async function runParts(parts: readonly Part[], progress: Progress | null): Promise<PartResult[]> {
  const results = parts.some(({ tier }) => tier !== 'e2e') ? [await installTools()] : [];
  let lab: Promise<Environment | null> | null = null;
  for (const part of parts) {
    if (part.toleratesLoad && parts.some(({ tier }) => tier === 'e2e')) lab ??= prepareLab(folder);
    const result = await timed(part, async () => {
      let cluster: Environment | null = {};
      if (part.tier === 'e2e') {
        // A start that competed with other tests may have timed out, so it is repeated.
        cluster = (await lab) ?? (await prepareLab(folder));
        lab = Promise.resolve(cluster);
      }
      if (cluster === null) return { files: [], failures: ['the lab did not start'] };
      return runPart(level, part, folder, { ...cluster, ...SHARED, ...level.environment });
    });
    progress?.record(result);
    results.push(result);
  }
  return results;
}

function digestOfPart(part: Part): [name: string, digest: string] {
  return [part.name, digestOf(ROOT, inputsOf(level, part), [part, level.environment])];
}

if (values.list) {
  for (const part of level.parts) {
    const commands = (part.commands ?? []).map((command) => command.join(' '));
    const items = part === QUICK ? ['npm test'] : [...filesOf(level, part), ...commands];
    process.stdout.write(`${[part.name, ...items].join('\n  ')}\n`);
  }
} else {
  const progress = level.isComplete
    ? new Progress(join(ROOT, '.cache/test-full'), new Map(level.parts.map(digestOfPart)))
    : null;
  const earlier = values.quick === undefined ? [] : [quickResult(values.quick)];
  if (progress !== null) {
    if (named.length === 0) earlier.push(...progress.resume());
    for (const { name } of earlier) process.stdout.write(`${name} has already passed\n`);
    process.stdout.write(`To repeat this run, add --seed ${seed}\n`);
  }
  const wanted = level.parts.filter(
    ({ name }) =>
      (named.length === 0 || named.includes(name)) && !earlier.some((done) => done.name === name),
  );
  const results = [...earlier, ...(await runParts(wanted, progress))];
  process.stdout.write(summarize(results));
  process.exitCode = results.every(({ failures }) => failures.length === 0) ? 0 : 1;
}
