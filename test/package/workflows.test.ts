/** Checks the GitHub workflows without running them. */
import { spawnSync } from 'node:child_process';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import manifest from '../../package.json' with { type: 'json' };
import { ROOT } from '../../tools/release/run.ts';
import { fullRun, GATE, NIGHTLY_PARTS, type Part } from '../tiers/levels.ts';

const ACTIONLINT = join(ROOT, 'node_modules/.servers/actionlint/bin/actionlint');
const WORKFLOWS = globSync(join(ROOT, '.github/workflows/*.yaml'));

test.skipIf(!existsSync(ACTIONLINT))('actionlint accepts the workflows', () => {
  const { status, stdout } = spawnSync(ACTIONLINT, WORKFLOWS, { cwd: ROOT, encoding: 'utf8' });
  expect({ status, stdout }).toEqual({ status: 0, stdout: '' });
});

interface Job {
  readonly uses?: string;
  readonly needs?: string;
  readonly container?: { readonly options?: string };
  readonly with?: { readonly level: string; readonly parts: string };
  readonly strategy?: { readonly matrix: { readonly part?: readonly string[] } };
  readonly steps?: readonly { readonly uses?: string; readonly run?: string }[];
}

function read(path: string): { on: object; jobs: Record<string, Job> } {
  return parse(readFileSync(resolve(ROOT, '.github/workflows', path), 'utf8')) as ReturnType<
    typeof read
  >;
}

/** Returns the parts that a workflow passes to the reusable workflows, with the kind of machine for each. */
function partsIn(path: string, level: string): string[] {
  return Object.values(read(path).jobs).flatMap((job) => {
    if (job.with?.level !== level) return [];
    const names = job.strategy?.matrix.part ?? job.with.parts.split(' ');
    return names.map((name) => `${name} in ${basename(job.uses ?? '')}`);
  });
}

function expectedOf(parts: readonly Part[]): string[] {
  return parts.map(
    ({ name, tier }) => `${name} in ${tier === 'e2e' ? 'kubernetes' : 'system'}-part.yaml`,
  );
}

test('every job sets up Node before it runs a command', () => {
  const jobs = WORKFLOWS.flatMap((path) => Object.entries(read(path).jobs));
  const without = jobs.filter(([, { steps }]) => {
    const before = steps?.slice(
      0,
      steps.findIndex(({ run }) => run !== undefined),
    );
    return before?.some(({ uses }) => uses?.startsWith('actions/setup-node@')) === false;
  });
  expect(without.map(([name]) => name)).toEqual([]);
});

test('every job container has an init process that reaps orphans', () => {
  const jobs = WORKFLOWS.flatMap((path) => Object.values(read(path).jobs));
  const containers = jobs.flatMap(({ container }) => container ?? []);
  expect(containers).not.toEqual([]);
  for (const { options = '' } of containers) expect(options.split(' ')).toContain('--init');
});

test('pull requests run every part of the gate', () => {
  expect(read('checks.yaml').on).toHaveProperty('pull_request');
  expect(read('checks.yaml').jobs['quick'].steps).toContainEqual({ run: 'npm test' });
  expect(partsIn('checks.yaml', 'gate')).toEqual(expectedOf(GATE.parts.slice(1)));
});

test('the nightly run has every part, and a release those of the full run', () => {
  expect(partsIn('full.yaml', 'full').toSorted()).toEqual(
    expectedOf(fullRun(1, true).parts).toSorted(),
  );
  expect(read('full.yaml').jobs['nightly'].strategy?.matrix.part?.toSorted()).toEqual(
    NIGHTLY_PARTS.toSorted(),
  );
  expect(read('full.yaml').on).toHaveProperty('schedule');
  const { jobs } = read('release.yaml');
  expect(jobs[jobs['publish'].needs ?? ''].uses).toBe('./.github/workflows/full.yaml');
});

test('the workflows call only scripts that the package has', () => {
  const text = WORKFLOWS.map((path) => readFileSync(path, 'utf8')).join('\n');
  const expanded = ['gate', 'full'].map((level) => text.replaceAll('${{ inputs.level }}', level));
  const scripts = [...expanded.join('').matchAll(/npm (?:run )?([\w:]+)/g)].map(([, name]) => name);
  expect(new Set(scripts)).toEqual(new Set(['release', 'test', 'test:full', 'test:gate']));
  expect(Object.keys(manifest.scripts)).toEqual(expect.arrayContaining(scripts));
});
