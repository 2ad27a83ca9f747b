/**
 * Entry point of a backup job. It reads a task from a file and writes reports as JSON lines (catalog/task.ts). It exits
 * with status 1 if the task failed, and 2 if no task file was given.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { setFlagsFromString } from 'node:v8';
import type { Report, Task } from '#protocol/backup/task.ts';
import { run } from './job/run-task.ts';

/** Kubernetes reads a container's termination message from this file. */
const TERMINATION_LOG = '/dev/termination-log';

const [path] = process.argv.slice(2);
if (path === undefined) {
  process.stderr.write('missing argument: the path of the task file\n');
  process.exit(2);
}
const task = JSON.parse(readFileSync(path, 'utf8')) as Task;
// V8 counts new buffers as heap growth. A backup's heap stays at about 10 MiB, so by default a few chunks in flight
// would cause a full collection.
if (task.task === 'backup') setFlagsFromString('--heap-growing-percent=400');
let last: Report | null = null;
const done = await run(task, (report) => {
  last = report;
  process.stdout.write(`${JSON.stringify(report)}\n`);
});
if (existsSync(TERMINATION_LOG)) writeFileSync(TERMINATION_LOG, `${JSON.stringify(last)}\n`);
process.exitCode = done ? 0 : 1;
