/**
 * Loaded into a member with `--import` to make its disk look slower, by reporting the completion of each asynchronous
 * write late. BENCH_DISK_DELAY_MS delays every write. After SIGUSR2, every 100th write stalls for 20 ms.
 */
import fs from 'node:fs';
import { isMainThread } from 'node:worker_threads';

const STALL_EVERY = 100;
const STALL_MS = 20;

type Done = (error: Error | null, count: number) => void;

const usualMs = Number(process.env['BENCH_DISK_DELAY_MS']);
const write = fs.write as (...args: unknown[]) => void;
let stalls = false;
let writes = 0;

function delayedWrite(...args: unknown[]): void {
  const delayMs = stalls && ++writes % STALL_EVERY === 0 ? STALL_MS : usualMs;
  const done = args.pop() as Done;
  const late: Done = (error, count) => void setTimeout(done, delayMs, error, count);
  write(...args, delayMs === 0 ? done : late);
}

if (isMainThread) {
  Reflect.set(fs, 'write', delayedWrite);
  process.on('SIGUSR2', () => (stalls = true));
}
