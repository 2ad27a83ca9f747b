/**
 * Imitates separate machines on one, with loop devices and cgroups. Each server process has a volume with limited
 * write rates. The primary has the first CPU, and all other processes share the last one. There, the load generator
 * has priority, and a follower that is much busier than the other one gets only the time that is left.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { CPU_COUNT } from '#bench/measure/cpus.ts';
import { mainThreadNanoseconds } from '#bench/measure/process-cpu.ts';

export interface VolumeType {
  readonly bytesPerSecond: number;
  /** 0 for no limit. */
  readonly writesPerSecond: number;
  readonly sectorBytes: number;
}

/** `background` is for processes that no commit waits for. */
export type Place = 'primary' | 'follower' | 'background';

const CGROUPS = '/sys/fs/cgroup';
const VOLUME_SIZE = '8G';
const BALANCE_MS = 100;
const EXIT_TIMEOUT_MS = 10_000;
const MUCH_BUSIER = 1.5;

function run(program: string, ...args: (string | number)[]): string {
  return execFileSync(program, args.map(String), { encoding: 'utf8' }).trim();
}

function pin(pid: number, cpus: string | number): void {
  // It fails if a thread exits meanwhile, and still pins the others.
  spawnSync('taskset', ['-a', '-c', '-p', String(cpus), String(pid)]);
}

/** After an interruption, the group has running processes, and exiting ones that cannot be moved. */
function removeGroup(controller: string, path: string): void {
  for (const endMs = Date.now() + EXIT_TIMEOUT_MS; existsSync(path);) {
    try {
      for (const pid of readFileSync(join(path, 'cgroup.procs'), 'utf8').match(/\d+/g) ?? [])
        writeFileSync(join(CGROUPS, controller, 'cgroup.procs'), pid);
      rmdirSync(path);
    } catch (error) {
      if (Date.now() > endMs) throw error;
      run('sleep', 0.05);
    }
  }
}

/** Returns a function that returns the share of steal time since this call. */
export function measureSteal(): () => number {
  // Steal time is the last of the eight states.
  const ticksByState = (): number[] =>
    readFileSync('/proc/stat', 'utf8').split(/\s+/).slice(1, 9).map(Number);
  const before = ticksByState();
  return () => {
    const ticks = ticksByState().map((count, at) => count - before[at]);
    return Number((ticks[7] / ticks.reduce((sum, count) => sum + count)).toFixed(3));
  };
}

export class Machines {
  readonly #type: VolumeType;
  readonly #diskGroup: string;
  readonly #devices: string[] = [];
  readonly #cleanUps: (() => unknown)[] = [];
  /** By PID: the CPU time of a follower at the last check. */
  readonly #followers = new Map<number, number>();

  constructor(type: VolumeType) {
    if (process.getuid?.() !== 0 || !existsSync(`${CGROUPS}/cpu/cpu.idle`) || CPU_COUNT < 2)
      throw new Error(
        'this benchmark needs root, two CPUs, and Linux 5.15 or later with cgroup v1',
      );
    this.#type = type;
    process.prependListener('exit', this.close);
    this.#diskGroup = this.#group('blkio');
    this.#group('cpu');
    const timer = setInterval(() => this.#balance(), BALANCE_MS);
    const [, ownCpus] = run('taskset', '-c', '-p', process.pid).split(': ');
    this.#cleanUps.push(
      () => clearInterval(timer),
      () => pin(process.pid, ownCpus),
    );
    pin(process.pid, `0-${CPU_COUNT - 1}`);
  }

  /** Mounts a new volume. It has no limits until {@link isolate}. */
  mount(path: string): void {
    const image = `${path}.img`;
    mkdirSync(path, { recursive: true });
    run('fallocate', '-l', VOLUME_SIZE, image);
    run('mkfs.ext4', '-q', '-E', 'nodiscard,lazy_itable_init=0', '-T', 'largefile', image);
    const device = run(
      'losetup',
      '-f',
      '--show',
      '--direct-io=on',
      '-b',
      this.#type.sectorBytes,
      image,
    );
    this.#cleanUps.push(() => run('losetup', '-d', device));
    run('mount', device, path);
    this.#cleanUps.push(() => run('umount', '-l', path));
    rmdirSync(join(path, 'lost+found'));
    rmSync(image);
    this.#devices.push(readFileSync(`/sys/block/${basename(device)}/dev`, 'utf8').trim());
  }

  /** Limits the volumes, and moves this process and the generator off the primary's CPU. */
  isolate(generatorPid: number): void {
    for (const device of this.#devices) {
      const prefix = join(this.#diskGroup, 'blkio.throttle.write');
      writeFileSync(`${prefix}_bps_device`, `${device} ${this.#type.bytesPerSecond}`);
      writeFileSync(`${prefix}_iops_device`, `${device} ${this.#type.writesPerSecond}`);
    }
    for (const pid of [process.pid, generatorPid]) pin(pid, CPU_COUNT - 1);
    run('chrt', '-f', '-p', 1, generatorPid);
  }

  place(pid: number, place: Place): void {
    for (const group of [this.#diskGroup, this.#group('cpu', `/${pid}`)])
      writeFileSync(join(group, 'cgroup.procs'), String(pid));
    pin(pid, place === 'primary' ? 0 : CPU_COUNT - 1);
    this.#setIdle(pid, place === 'background');
    if (place === 'follower') this.#followers.set(pid, 0);
    else this.#followers.delete(pid);
  }

  readonly close = (): void => {
    process.off('exit', this.close);
    for (const cleanUp of this.#cleanUps.splice(0).reverse()) cleanUp();
  };

  #balance(): void {
    const spentNs = new Map<number, number>();
    for (const [pid, beforeNs] of this.#followers) {
      if (!existsSync(`/proc/${pid}`)) continue;
      const totalNs = mainThreadNanoseconds(pid);
      spentNs.set(pid, totalNs - beforeNs);
      this.#followers.set(pid, totalNs);
    }
    const leastNs = Math.min(...spentNs.values());
    for (const [pid, ns] of spentNs) this.#setIdle(pid, ns > MUCH_BUSIER * leastNs);
  }

  #setIdle(pid: number, isIdle: boolean): void {
    writeFileSync(join(this.#group('cpu', `/${pid}`), 'cpu.idle'), isIdle ? '1' : '0');
  }

  #group(controller: string, suffix = ''): string {
    const path = join(CGROUPS, controller, `holdfast-bench-${process.pid}${suffix}`);
    if (existsSync(path)) return path;
    mkdirSync(path);
    this.#cleanUps.push(() => removeGroup(controller, path));
    return path;
  }
}
