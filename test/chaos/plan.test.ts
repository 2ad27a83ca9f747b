import { expect, test } from 'vitest';
import { PLANTED } from './builds.ts';
import { parseOptions } from './options.ts';
import { FAULT_KINDS, rounds } from './plan.ts';
import { sourcesOf } from '../sim/plant.ts';

const planOf = (seed: number) => rounds(seed, FAULT_KINDS).take(2).toArray();
const parse = (line: string) => parseOptions(line.split(' '), new Date(0));

test('a seed determines the plan, whose faults overlap and have every kind', () => {
  expect(planOf(1)).toEqual(planOf(1));
  expect(planOf(1)).not.toEqual(planOf(2));
  const [first, second] = planOf(1);
  expect(new Set([...first, ...second].map(({ kind }) => kind))).toEqual(new Set(FAULT_KINDS));
  expect(first.slice(1).some(({ atMs }, i) => atMs < first[i].atMs + first[i].lastsMs)).toBe(true);
});

test('Valkey gets the same faults and workloads as one shard of Holdfast', () => {
  const { faults, workloads } = parse('--one-shard') ?? {};
  expect(parse('--valkey')).toMatchObject({ faults, workloads });
});

test.for([
  ['--minutes 0', '--minutes must be a positive number'],
  ['--seed 1.5', '--seed must be a positive number'],
  ['--faults kill,', '--faults takes kill, pause'],
  ['--valkey --faults reshard', '--faults takes kill, pause, partition, not'],
  ['--valkey --workloads queues', '--workloads takes registers, not'],
  ['--valkey --upgrade', 'use only one of'],
  ['--bug other', '--bug takes reply-before-commit, no-sync'],
])('%s is refused', ([line, message]) => {
  expect(() => parse(line)).toThrow(message);
});

test('each planted bug applies to the current sources', () => {
  for (const bug of Object.values(PLANTED)) expect(sourcesOf(bug).size).toBe(1);
});
