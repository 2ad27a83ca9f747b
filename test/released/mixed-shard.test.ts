/** A shard of a native member, a portable one and one of the previous release loses nothing through failovers. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { SEED } from '#base/testing/seeds.ts';
import { buildBaseline, commitOf } from '#bench/servers/baseline.ts';
import { NODE_MAIN } from '#local/programs.ts';
import { HAS_NATIVE_MODULE } from '#node/io/testing/paths.ts';
import { SHARD, trial, WRITTEN_WITHIN_MS } from '../crash/trial.ts';
import { PREVIOUS_RELEASE } from './previous.ts';

const MAX_FAILOVERS = 30;

const directory = mkdtempSync(join(tmpdir(), 'holdfast-mixed-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

/** Writes a program that becomes one of the three, depending on the member's name. */
function writeDispatcher(releasedProgram: string): string {
  const choices = {
    '001': [NODE_MAIN, '--io-path', 'native'],
    '002': [NODE_MAIN, '--io-path', 'portable'],
    '003': [releasedProgram],
  };
  const path = join(directory, 'member.mjs');
  writeFileSync(
    path,
    `const name = process.argv[process.argv.indexOf('--member') + 1];
    const [program, ...options] = ${JSON.stringify(choices)}[name.slice(-3)];
    process.argv.push(...options);
    await import(program);`,
  );
  return path;
}

// A clone without history lacks the release.
test.runIf(HAS_NATIVE_MODULE && commitOf(PREVIOUS_RELEASE) !== null)(
  `each of the three becomes the primary and is killed under load, with TLS (seed ${SEED})`,
  async () => {
    const released = buildBaseline(PREVIOUS_RELEASE, join(directory, PREVIOUS_RELEASE), {
      runsScripts: false,
    });
    const memberProgram = writeDispatcher(released.memberProgram);
    const options = { seed: SEED, numReplicasPerShard: 2, tlsEnabled: true, memberProgram };
    const killed: string[] = [];
    const report = await trial(options, async ({ cluster, load }) => {
      while (new Set(killed).size < 3 && killed.length < MAX_FAILOVERS) {
        await load.nextWrite(WRITTEN_WITHIN_MS);
        const primary = (await cluster.primaryOf(SHARD)) ?? '';
        const restarts = cluster.restartsOf(primary);
        cluster.kill(primary, 'SIGKILL');
        killed.push(primary);
        await expect.poll(() => cluster.restartsOf(primary)).toBeGreaterThan(restarts);
        await cluster.ready();
      }
      await load.nextWrite(WRITTEN_WITHIN_MS);
    });
    expect(report.violations).toEqual([]);
    expect(new Set(killed).size).toBe(3);
  },
);
