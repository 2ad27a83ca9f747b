/**
 * Loaded into a member with `--import` to make its disk look slower, by starting each asynchronous write late, on both
 * I/O paths. BENCH_DISK_DELAY_MS delays every write. After SIGUSR2, every 100th write stalls for 20 ms.
 */
import fs from 'node:fs';
import { isMainThread } from 'node:worker_threads';

const STALL_EVERY = 100;
const STALL_MS = 20;

type Write = (...args: unknown[]) => unknown;

const usualMs = Number(process.env['BENCH_DISK_DELAY_MS']);
let stalls = false;
let writes = 0;

/** A delayed call returns 0, which the native module returns for a write that it has started. */
function delayed(write: Write): Write {
  return (...args) => {
    const delayMs = stalls && ++writes % STALL_EVERY === 0 ? STALL_MS : usualMs;
    if (delayMs === 0) return write(...args);
    setTimeout(write, delayMs, ...args);
    return 0;
  };
}

if (isMainThread) {
  Reflect.set(fs, 'write', delayed(fs.write as Write));
  const dlopen = process.dlopen.bind(process);
  process.dlopen = (module, path, flags) => {
    dlopen(module, path, flags);
    const { exports } = module as { exports: { writeFile?: Write } };
    if (exports.writeFile !== undefined) exports.writeFile = delayed(exports.writeFile);
  };
  process.on('SIGUSR2', () => (stalls = true));
}
