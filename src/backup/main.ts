/**
 * The program of a courier: a file with a task in, lines of JSON out (catalog/task.ts). Exit status 1: it could not
 * be done; 2: there is no task.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import type { Report, Task } from './catalog/task.ts';
import { run } from './job/run-task.ts';

/** Where Kubernetes looks for a container's last words. */
const LAST_WORDS = '/dev/termination-log';

const [path] = process.argv.slice(2);
if (path === undefined) {
  process.stderr.write('which task? give its file\n');
  process.exit(2);
}
const task = JSON.parse(readFileSync(path, 'utf8')) as Task;
let last: Report | null = null;
const done = await run(task, (report) => {
  last = report;
  process.stdout.write(`${JSON.stringify(report)}\n`);
});
if (existsSync(LAST_WORDS)) writeFileSync(LAST_WORDS, `${JSON.stringify(last)}\n`);
process.exitCode = done ? 0 : 1;
