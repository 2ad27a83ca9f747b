/** Runs the Python parts of the search benchmark. Their packages and data sets are kept in `.cache/bench-search`. */
import { execFileSync, spawn } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Engine, Plan } from './measurement.ts';

const CACHE = join(import.meta.dirname, '../../.cache/bench-search');
const PYTHON = join(CACHE, 'python/bin/python');

/** For each query, the positions of its nearest vectors. */
export type Truth = readonly (readonly number[])[];

interface TruthFile {
  readonly dimensions: number;
  readonly neighbors: Truth;
  readonly neighborsAfterReplacement: Truth;
}

export interface Dataset extends TruthFile {
  readonly folder: string;
  readonly vectors: readonly Buffer[];
  /** New values for the first half of `vectors`. */
  readonly replacements: readonly Buffer[];
  readonly queries: readonly Buffer[];
}

function run(program: string, ...args: string[]): string {
  return execFileSync(program, args, { cwd: import.meta.dirname, encoding: 'utf8' });
}

/** pip compiles hnswlib for this machine's CPU, which needs a C++ compiler. */
export function installPackages(): void {
  if (!existsSync(PYTHON)) run('python3', '-m', 'venv', join(CACHE, 'python'));
  run(
    PYTHON,
    '-m',
    'pip',
    'install',
    '--quiet',
    '--no-compile',
    '--requirement',
    'requirements.txt',
  );
}

export function loadDataset(kind: string, count: number): Dataset {
  const folder = join(CACHE, `${kind}-${count}`);
  const truthPath = join(folder, 'truth.json');
  if (!existsSync(truthPath)) run(PYTHON, 'make_dataset.py', kind, String(count), folder);
  const truth = JSON.parse(readFileSync(truthPath, 'utf8')) as TruthFile;
  const size = truth.dimensions * Float32Array.BYTES_PER_ELEMENT;
  const read = (name: string): Buffer[] => {
    const bytes = readFileSync(join(folder, `${name}.f32`));
    return Array.from({ length: bytes.length / size }, (_, at) =>
      bytes.subarray(at * size, (at + 1) * size),
    );
  };
  return {
    ...truth,
    folder,
    vectors: read('vectors'),
    replacements: read('replacements'),
    queries: read('queries'),
  };
}

export function startHnswlib({ folder }: Dataset, plan: Plan): Engine {
  const child = spawn(PYTHON, ['run_hnswlib.py', folder, JSON.stringify(plan)], {
    cwd: import.meta.dirname,
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const call = async <Result>(method: string, ...args: number[]): Promise<Result> => {
    child.stdin.write(`${JSON.stringify([method, ...args])}\n`);
    const line = await lines.next();
    if (line.done === true) throw new Error(`hnswlib exited during ${method}`);
    return JSON.parse(line.value) as Result;
  };
  return {
    build: () => call('build'),
    recall: (ef) => call('recall', ef),
    queryRate: (ef) => call('queryRate', ef),
    close: () => child.kill(),
  };
}
