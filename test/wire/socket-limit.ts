/** A thread of memory-cgroups.ts. It kills the member of a v1 cgroup if its memory and socket buffers exceed the limit. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { workerData } from 'node:worker_threads';

const { directory, limitBytes, peakKib } = workerData as {
  directory: string;
  limitBytes: number;
  peakKib: Int32Array;
};

function check(): void {
  const pid = Number.parseInt(readFileSync(join(directory, 'cgroup.procs'), 'utf8'), 10);
  const ownKib = Number(
    /^RssAnon:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1],
  );
  const sockets = readFileSync(join(directory, 'memory.kmem.tcp.usage_in_bytes'), 'utf8');
  const kib = ownKib + Number(sockets) / 1024;
  if (kib > Atomics.load(peakKib, 0)) Atomics.store(peakKib, 0, kib);
  if (kib * 1024 > limitBytes) process.kill(pid, 'SIGKILL');
}

setInterval(() => {
  try {
    check();
  } catch (error) {
    // The member is not running, or its cgroup has been removed.
    if (!['ENOENT', 'ESRCH', 'ENODEV'].includes((error as { code: string }).code)) throw error;
  }
}, 10);
