import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { KernelMemory, kernelMemoryFile } from './kernel-memory.ts';

const STAT = `anon 400000000
file 90000000
kernel 7000000
kernel_stack 300000
pagetables 20000
sec_pagetables 5
sock 64000000
slab_reclaimable 6000000
slab_unreclaimable 1000
sock_throttled 7
`;

test.each([
  ['v2 in a container', '0::/\n', 'memory.stat', STAT, [64_000_000, 64_321_000]],
  ['v2 on a host', '0::/a.slice/b\n', 'a.slice/b/memory.stat', STAT, [64_000_000, 64_321_000]],
  ['v2 without a namespace', '0::/kubepods/x\n', 'memory.stat', STAT, [64_000_000, 64_321_000]],
  ['v1', '4:memory:/a\n0::/\n', 'memory/a/memory.kmem.tcp.usage_in_bytes', '4096\n', [4096, 4096]],
  ['no controller', '0::/a\n', 'other', STAT, [0, 0]],
])('the kernel memory of %s', (_, membership, file, text, expected) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'holdfast-cgroup-'));
  mkdirSync(dirname(join(folder.path, file)), { recursive: true });
  writeFileSync(join(folder.path, file), text);
  writeFileSync(join(folder.path, 'self'), membership);
  const kernel = new KernelMemory(kernelMemoryFile(join(folder.path, 'self'), folder.path));
  kernel.measure(0);
  expect([kernel.socketBytes, kernel.totalBytes]).toEqual(expected);
});
