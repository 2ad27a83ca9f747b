/**
 * Measures the memory that the kernel charges to the member's cgroup and cannot reclaim, besides the pages of the
 * process. Most of it is socket buffers. cgroup v2 always charges them, and v1 counts them only if they have a limit.
 */
import { existsSync, openSync, readFileSync, readSync } from 'node:fs';
import { join } from 'node:path';

/** Reading `memory.stat` makes the kernel sum the counters of all CPUs. */
const MEASURE_EVERY_MS = 20;
const SOCKETS = /^(?:sock )?(\d+)$/m;
const OTHER = /^(?:kernel_stack|pagetables|slab_unreclaimable) (\d+)$/gm;

export class KernelMemory {
  socketBytes = 0;
  /** Includes {@link socketBytes}. */
  totalBytes = 0;
  /** It stays open, so that measuring also works while no descriptor is free. */
  readonly #file: number | null;
  readonly #buffer = Buffer.alloc(8192);
  #measuredAtMs = Number.NEGATIVE_INFINITY;

  /** @param path a cgroup's `memory.stat` (v2) or `memory.kmem.tcp.usage_in_bytes` (v1); null to measure nothing. */
  constructor(path: string | null) {
    this.#file = path === null ? null : openSync(path, 'r');
  }

  measure(nowMs: number): void {
    if (this.#file === null || nowMs - this.#measuredAtMs < MEASURE_EVERY_MS) return;
    this.#measuredAtMs = nowMs;
    const length = readSync(this.#file, this.#buffer, { position: 0 });
    const text = this.#buffer.toString('latin1', 0, length);
    this.socketBytes = Number(SOCKETS.exec(text)?.[1] ?? 0);
    this.totalBytes = text
      .matchAll(OTHER)
      .reduce((sum, [, bytes]) => sum + Number(bytes), this.socketBytes);
  }
}

/** Returns the file with the kernel memory of this process' cgroup, or null if it has none. */
export function kernelMemoryFile(
  membership = '/proc/self/cgroup',
  root = '/sys/fs/cgroup',
): string | null {
  const groups = existsSync(membership) ? readFileSync(membership, 'utf8') : '';
  const v1 = /^\d+:memory:(.*)$/m.exec(groups)?.[1];
  const v2 = /^0::(.*)$/m.exec(groups)?.[1] ?? '';
  // A container without a cgroup namespace has its own cgroup mounted at the root.
  const paths =
    v1 === undefined
      ? [join(root, v2, 'memory.stat'), join(root, 'memory.stat')]
      : [join(root, 'memory', v1, 'memory.kmem.tcp.usage_in_bytes')];
  return paths.find(existsSync) ?? null;
}
