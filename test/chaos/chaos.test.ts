/** Runs `npm run chaos` as a user does. A failed run keeps its folder, which the failure names. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test } from 'vitest';
import { SEED } from '#base/testing/seeds.ts';
import { lineOf } from '../docs/excerpts.ts';
import { missingForChaos } from './machine/tools.ts';
import { FAULT_KINDS } from './plan.ts';

const IS_FULL = process.env['CHAOS_FULL'] === '1';
const NOT_LINEARIZABLE = /VIOLATION: the history is not linearizable/;

/** Runs a line of the manual with further options. */
async function chaos(command: string, minutes: number, seed = SEED) {
  const out = mkdtempSync(join(tmpdir(), 'holdfast-chaos-'));
  const options = ` --minutes ${minutes} --seed ${seed} --out "$1"`;
  const script = `exec ${command}${command.includes(' -- ') ? '' : ' --'}${options}`;
  const child = spawn('sh', ['-c', script, 'sh', out], { stdio: ['ignore', 'pipe', 'inherit'] });
  onTestFinished(({ task }) => {
    child.kill();
    if (task.result?.state === 'pass') rmSync(out, { recursive: true });
  });
  const [output, [code]] = await Promise.all([text(child.stdout), once(child, 'exit')]);
  const summary = output.split('\n').filter((one) => /VIOLATION|PASSED|FAILED/.test(one));
  return { code, output, summary, report: readFileSync(join(out, 'report.html'), 'utf8') };
}

describe.runIf(missingForChaos() === '')(`seed ${SEED}`, { timeout: 1_800_000 }, () => {
  test('overlapping faults lose nothing, and all copies end with the same data', async () => {
    const run = await chaos(
      lineOf('docs/how-to/test-faults.md', '# ten minutes'),
      IS_FULL ? 10 : 0.5,
    );
    expect(run.summary).toEqual([expect.stringMatching(/^PASSED/)]);
    expect(run.code).toBe(0);
    for (const check of [
      'Porcupine found',
      'No key expired early',
      'The standby holds',
      'A restore from the archive holds',
    ]) {
      expect(run.report).toContain(check);
    }
    const kinds = FAULT_KINDS.filter((kind) => run.output.includes(` s  ${kind}: `));
    expect(kinds.length).toBeGreaterThanOrEqual(IS_FULL ? FAULT_KINDS.length - 1 : 5);
  });

  test.runIf(IS_FULL)('an upgrade from the last release loses nothing during faults', async () => {
    const run = await chaos(lineOf('docs/how-to/test-faults.md', '-- --upgrade'), 2);
    expect(run.summary).toEqual([expect.stringMatching(/^PASSED/)]);
    expect(run.output).toContain(' s  upgrade: ');
    expect(run.report).toContain('All members were upgraded');
  });

  test.runIf(IS_FULL)('Porcupine catches a build that replies before the commit', async () => {
    const run = await chaos(lineOf('docs/how-to/test-faults.md', '--bug reply-before-commit'), 0.5);
    expect(run.output).toMatch(NOT_LINEARIZABLE);
    expect(run.code).toBe(1);
    expect(run.report).toContain('<iframe');
  });

  test.runIf(IS_FULL)('Porcupine catches a build that does not sync its log', async () => {
    const command = lineOf('docs/how-to/test-faults.md', '--bug no-sync');
    let run = await chaos(command, 0.5);
    // A client sees the bug only if no surviving copy has its write, and not every round has such a power loss.
    for (let next = 1; next <= 5 && !NOT_LINEARIZABLE.test(run.output); next++)
      run = await chaos(command, 0.5, SEED + next);
    expect(run.output).toMatch(NOT_LINEARIZABLE);
    expect(run.code).toBe(1);
  });

  test.runIf(IS_FULL)('Holdfast passes with the faults of the comparison with Valkey', async () => {
    const run = await chaos(lineOf('docs/how-to/test-faults.md', '-- --one-shard'), 0.5);
    expect(run.summary).toEqual([expect.stringMatching(/^PASSED/)]);
  });

  test.runIf(IS_FULL)(
    'Valkey with Sentinel recovers from the faults and gets a result',
    async () => {
      const run = await chaos(lineOf('docs/how-to/test-faults.md', '-- --valkey'), 0.5);
      expect(run.output).toContain('The replicas hold the same data');
      expect(run.output).toMatch(/Porcupine found|not linearizable/);
    },
  );
});
