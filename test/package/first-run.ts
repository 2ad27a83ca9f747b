/** The steps of a new user's first run, with the commands that the README shows. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, vi } from 'vitest';
import { lineOf } from '../docs/excerpts.ts';
import { Machine, OLDEST } from './machine.ts';

export const MINUTES = 60_000;

export interface Clone {
  readonly machine: Machine;
  readonly folder: string;
}

/** Clones this checkout on a new machine, which is removed after the test. */
export async function freshClone(): Promise<Clone> {
  const machine = new Machine();
  onTestFinished(() => machine.remove(), 5 * MINUTES);
  await machine.prepare();
  const found = await machine.run(machine.folder, 'node --version && npm --version');
  expect(found).toBe(`v${OLDEST.node}\n${OLDEST.npm}\n`);
  await machine.run(machine.folder, "git clone --quiet repository 'my clone'");
  return { machine, folder: join(machine.folder, 'my clone') };
}

/** Runs the quickstart until it has read its key after the failover, then presses Ctrl-C. Returns the output. */
export async function runQuickstart({ machine, folder }: Clone): Promise<string> {
  const { output, ended, signal } = machine.start(
    folder,
    lineOf('README.md', 'npm run quickstart'),
  );
  let hasEnded = false;
  void ended.then(() => (hasEnded = true));
  await vi.waitUntil(() => hasEnded || output().includes('Ctrl-C'), 10 * MINUTES);
  expect(output()).toMatch(/kill -9 .*\n.*GET greeting .* still there\n[^]*Console: http/);
  signal('SIGINT');
  await ended;
  expect(output()).toContain('Stopped the cluster and deleted its data.');
  expect(readdirSync(machine.temporary).filter((name) => name.startsWith('holdfast'))).toEqual([]);
  return output();
}

/** Runs the README's test command, which must pass. Returns its standard output. */
export function runTests({ machine, folder }: Clone): Promise<string> {
  return machine.run(folder, lineOf('README.md', 'npm test'));
}
