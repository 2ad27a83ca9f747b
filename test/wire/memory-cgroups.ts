/**
 * A memory cgroup (v1 or v2) for each member of a local cluster, like the one that the kubelet gives a pod. On v1, a
 * thread enforces the limit on the sum of a member's memory and its socket buffers, as the kernel does on v2.
 */
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';

const ROOT = '/sys/fs/cgroup';

export class MemoryCgroups {
  readonly #directory: string;
  readonly #isV2: boolean;
  readonly #members: string[] = [];
  readonly #watchers = new Map<string, { worker: Worker; peakKib: Int32Array }>();

  /** Throws if this process cannot create a memory cgroup. */
  constructor() {
    this.#isV2 = existsSync(join(ROOT, 'cgroup.controllers'));
    const own = /^\d+:memory:(.*)$/m.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1] ?? '';
    // in v2 a cgroup that has processes, as ours does, cannot give a controller to its children
    const parent = this.#isV2
      ? ROOT
      : [join(ROOT, 'memory', own), join(ROOT, 'memory')].find(existsSync);
    if (parent === undefined) throw new Error('there is no memory controller');
    this.#directory = join(parent, `holdfast-test-${process.pid}`);
    mkdirSync(this.#directory);
    try {
      if (this.#isV2) writeFileSync(join(this.#directory, 'cgroup.subtree_control'), '+memory');
    } catch (error) {
      rmdirSync(this.#directory);
      throw error;
    }
  }

  /** Creates the cgroup of a member. Swap is switched off, as it is in a pod. */
  add(member: string, limitBytes: number): void {
    const directory = join(this.#directory, member);
    mkdirSync(directory);
    this.#members.push(directory);
    const [limit, swap] = this.#isV2 ? ['max', 'swap.max'] : ['limit_in_bytes', 'swappiness'];
    writeFileSync(join(directory, `memory.${limit}`), String(limitBytes));
    const swapFile = join(directory, `memory.${swap}`);
    if (existsSync(swapFile)) writeFileSync(swapFile, '0');
    if (this.#isV2) return;
    // Any limit makes v1 count socket buffers.
    writeFileSync(join(directory, 'memory.kmem.tcp.limit_in_bytes'), String(2 ** 40));
    const peakKib = new Int32Array(new SharedArrayBuffer(4));
    const workerData = { directory, limitBytes, peakKib };
    const worker = new Worker(new URL('./socket-limit.ts', import.meta.url), {
      workerData,
      env: {},
    });
    worker.unref();
    this.#watchers.set(member, { worker, peakKib });
  }

  /** Moves a process into a member's cgroup. Memory that it already has is not counted there. */
  join(member: string, pid: number): void {
    writeFileSync(join(this.#directory, member, 'cgroup.procs'), String(pid));
  }

  /** A value for NODE_OPTIONS that makes each member join its cgroup before it loads any code. */
  get nodeOptions(): string {
    const code = `import { writeFileSync } from 'node:fs';
      const at = process.argv.indexOf('--member');
      const procs = ${JSON.stringify(this.#directory)} + '/' + process.argv[at + 1] + '/cgroup.procs';
      if (at > 0) writeFileSync(procs, String(process.pid));`;
    return `--import=data:text/javascript,${encodeURIComponent(code)}`;
  }

  /** The member's highest memory since the last call, in bytes, without the program files that it maps. On v1, socket buffers count too. */
  takePeakBytes(member: string): number {
    const bytes = this.#statusBytes(member, 'VmHWM') - this.#statusBytes(member, 'RssFile');
    writeFileSync(`/proc/${this.#pidOf(member)}/clear_refs`, '5');
    const peakKib = this.#watchers.get(member)?.peakKib;
    return Math.max(bytes, peakKib === undefined ? 0 : 1024 * Atomics.exchange(peakKib, 0, 0));
  }

  /** The member's current resident memory, in bytes, without the program files that it maps. */
  residentBytes(member: string): number {
    return this.#statusBytes(member, 'RssAnon');
  }

  #statusBytes(member: string, field: string): number {
    const status = readFileSync(`/proc/${this.#pidOf(member)}/status`, 'utf8');
    return 1024 * Number(new RegExp(`^${field}:\\s+(\\d+)`, 'm').exec(status)?.[1]);
  }

  #pidOf(member: string): string {
    const pid = readFileSync(join(this.#directory, member, 'cgroup.procs'), 'utf8').trim();
    if (pid === '') throw new Error(`${member} is not running`);
    return pid;
  }

  /** The members must have ended. */
  remove(): void {
    for (const { worker } of this.#watchers.values()) void worker.terminate();
    for (const directory of [...this.#members, this.#directory]) rmdirSync(directory);
  }
}

export function tryCgroups(): MemoryCgroups | null {
  try {
    return new MemoryCgroups();
  } catch (error) {
    console.warn(`skipped: cannot create a memory cgroup (${(error as Error).message})`);
    return null;
  }
}
