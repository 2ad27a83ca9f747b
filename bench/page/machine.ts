/** Describes the code and the machine of a run, and measures whether the machine is idle. */
import { execFileSync } from 'node:child_process';
import { closeSync, fdatasyncSync, openSync, readFileSync, statfsSync, writeSync } from 'node:fs';
import { cpus, loadavg, release, totalmem } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { CPU_COUNT } from '#bench/measure/cpus.ts';
import { median } from '#bench/measure/median.ts';
import { versionOf } from '#bench/servers/peers.ts';
import { type Conditions, MAX_BUSY_SHARE, type Setup } from './results.ts';

export const ROOT = join(import.meta.dirname, '../..');
/** The files that can change a measurement. */
const MEASURED_PATHS = ['src', 'bench', 'tools/build', 'rolldown.config.ts', 'package-lock.json'];
const SAMPLE_MS = 1000;
/** The kernel may still be writing or deleting the files of the previous section. */
const MAX_SAMPLES = 15;
const SYNCS = 101;
const TMPFS_TYPE = 0x01021994;

function output(program: string, ...args: string[]): string {
  return execFileSync(program, args, { cwd: ROOT, encoding: 'utf8' }).trim();
}

/** Throws if a server is missing or, except in a trial, if the measured code is not committed. */
export function currentSetup(isTrial: boolean): Setup {
  const valkey = versionOf('valkey-server');
  if (valkey === null || !(Number.parseInt(valkey, 10) >= 9)) {
    throw new Error('Valkey 9 is not installed; put micromamba on PATH and run bin/setup --bench');
  }
  const changed = output('git', 'status', '--short', '--', ...MEASURED_PATHS);
  if (changed !== '' && !isTrial) {
    throw new Error(`the page names the measured commit; commit these files first:\n${changed}`);
  }
  return {
    commit: output('git', 'log', '-1', '--format=%H', '--', ...MEASURED_PATHS),
    bootId: readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim(),
    cpuModel: cpus()[0].model.trim(),
    cpuCount: CPU_COUNT,
    memoryBytes: totalmem(),
    kernel: /^[\d.]+/.exec(release())?.[0] ?? release(),
    node: process.versions.node,
    valkey,
    redisBenchmark: output('redis-benchmark', '--version').split(' ')[1],
    isTrial,
  };
}

/** Waits briefly for an idle machine. Throws if it stays busy, or if `directory` is not on a disk. */
export async function currentConditions(
  directory: string,
  allowsBusy: boolean,
): Promise<Conditions> {
  if (statfsSync(directory).type === TMPFS_TYPE) {
    throw new Error(`${directory} is in memory; name a folder on a disk with --directory`);
  }
  const maxShare = allowsBusy ? Infinity : MAX_BUSY_SHARE;
  let busyShare = await sampleBusyShare();
  for (let samples = 1; busyShare > maxShare; samples++) {
    if (samples === MAX_SAMPLES) {
      const share = `${Math.round(busyShare * 100)} %`;
      throw new Error(
        `other programs use ${share} of the CPUs; stop them and pass --resume, or pass --allow-busy`,
      );
    }
    busyShare = await sampleBusyShare();
  }
  const date = new Date().toISOString();
  return { date, loadAverage: loadavg(), busyShare, syncMs: syncMs(join(directory, 'sync')) };
}

async function sampleBusyShare(): Promise<number> {
  const before = busyMs();
  await sleep(SAMPLE_MS);
  return (busyMs() - before) / (SAMPLE_MS * cpus().length);
}

function busyMs(): number {
  return cpus().reduce(
    (sum, { times }) => sum + times.user + times.nice + times.sys + times.irq,
    0,
  );
}

function syncMs(path: string): number {
  const file = openSync(path, 'w');
  const block = new Uint8Array(4096).fill(1);
  const times = Array.from({ length: SYNCS }, () => {
    const startMs = performance.now();
    writeSync(file, block, 0, block.length, 0);
    fdatasyncSync(file);
    return performance.now() - startMs;
  });
  closeSync(file);
  return median(times);
}
