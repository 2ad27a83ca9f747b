/** Runs and measures a backup job. */
import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Report, Task } from '#protocol/backup/task.ts';
import { BACKUP_MAIN } from '#local/programs.ts';

const POLL_MS = 100;

/** Runs a backup job as Kubernetes would. Returns its last report, duration and peak memory. */
export async function runBackupJob(
  directory: string,
  task: Task,
  onStarted?: (pid: number) => void,
): Promise<{ readonly report: Report; readonly seconds: number; readonly peakBytes: number }> {
  const file = join(directory, 'task.json');
  writeFileSync(file, JSON.stringify(task));
  const startedMs = performance.now();
  const child = spawn(process.execPath, [BACKUP_MAIN, file], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const { pid } = child;
  if (pid !== undefined) onStarted?.(pid);
  let peakBytes = 0;
  const poller = setInterval(() => {
    const [, kilobytes = '0'] = /VmHWM:\s+(\d+)/.exec(statusOf(pid ?? 0)) ?? [];
    peakBytes = Math.max(peakBytes, Number(kilobytes) * 1024);
  }, POLL_MS);
  let last = '';
  for await (const line of createInterface({ input: child.stdout })) last = line;
  clearInterval(poller);
  const seconds = (performance.now() - startedMs) / 1000;
  return { report: JSON.parse(last) as Report, seconds, peakBytes };
}

/** '' when the process has ended. */
function statusOf(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/status`, 'latin1');
  } catch {
    return '';
  }
}
