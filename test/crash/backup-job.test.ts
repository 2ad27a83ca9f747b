/** Tests that a backup completes after its backup job is killed, and that verification detects a damaged backup. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { afterAll, expect, test } from 'vitest';
import { scaled, SEED } from '#base/testing/seeds.ts';
import type { Access, BackupTask, Report, Task } from '#protocol/backup/task.ts';
import { run } from '#backup/job/run-task.ts';
import { Prng } from '#base/prng.ts';
import { BACKUP_MAIN } from '#local/programs.ts';
import { clusterForTests } from '../wire/cluster.ts';

const ROUNDS = scaled(6, 10);
const KEYS = 200;

console.log(`seed ${SEED}`);
const random = new Prng(SEED);
const folder = mkdtempSync(join(tmpdir(), 'holdfast-courier-'));
const location = join(folder, 'backups');
mkdirSync(location);
const access: Access = { store: { kind: 'folder', path: location }, encryptionKeyFile: '' };
afterAll(() => rmSync(folder, { recursive: true }));

const cluster = clusterForTests(`
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: kept}
spec: {numReplicasPerShard: 1, aclName: open-access, tlsEnabled: false, clusterMode: false}
`);

function backupTask(backup: string): BackupTask {
  const source = cluster.backupSource;
  if (source === null) throw new Error('it is formed');
  return { ...access, ...source, task: 'backup', backup, source: 'manual' };
}

async function lastReport(task: Task): Promise<Report> {
  const reports: Report[] = [];
  await run(task, (report) => reports.push(report));
  return reports[reports.length - 1];
}

/** Lists every file in the backup location with its size, including incomplete files. */
function listFiles(): string {
  const names = readdirSync(location, { recursive: true }).map(String);
  const sizeOf = (name: string) => statSync(join(location, name), { throwIfNoEntry: false })?.size;
  return names.map((name) => `${name} ${sizeOf(name)}`).join();
}

/**
 * Runs a backup job as a child process and kills it after `maxChanges` observed changes. A change is a new or larger
 * file in the backup location, or more output from the job.
 */
async function runBackupJob(task: Task, maxChanges: number) {
  const file = join(folder, 'task.json');
  writeFileSync(file, JSON.stringify(task));
  let before = listFiles();
  const backupJob = spawn(process.execPath, [BACKUP_MAIN, file], {
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  const ended = once(backupJob, 'close');
  let output = '';
  backupJob.stdout.on('data', (text) => (output += text));
  let seen = 0;
  while (seen < maxChanges && backupJob.exitCode === null) {
    await sleep(1);
    const now = listFiles() + output;
    if (now !== before) seen++;
    before = now;
  }
  backupJob.kill('SIGKILL');
  await ended;
  return { seen, wasKilled: backupJob.signalCode === 'SIGKILL' };
}

test(`if a backup job is killed, the next job completes the backup (seed ${SEED})`, async () => {
  const [{ port }] = cluster.endpoints;
  const client = new Redis({ port });
  for (let i = 0; i < KEYS; i++) await client.set(`key${i}`, 'x'.repeat(random.below(100_000)));
  client.disconnect();
  const whole = await runBackupJob(backupTask('whole'), Infinity);
  expect(await lastReport(backupTask('whole'))).toMatchObject({ type: 'backup' });
  let killed = 0;
  const results: (string | Report)[][] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const task = backupTask(`round-${round}`);
    // The rounds spread the kill from the job's start, before any change is observed, to its end.
    const moment = ((round + random.below(1000) / 1000) / ROUNDS) * (whole.seen + 1);
    if ((await runBackupJob(task, Math.floor(moment))).wasKilled) killed++;
    const object = `kept/${task.cluster.clusterId}/${task.backup}.json`;
    // A backup whose manifest exists must be intact, even before a later job repairs anything.
    const isThere = existsSync(join(location, object));
    if (isThere || round % 5 === 0) {
      const { type } = await lastReport(task);
      const verify = { ...access, task: 'verify', manifest: object } as const;
      results.push([type, await lastReport(verify)]);
    }
  }
  expect(results.length).toBeGreaterThanOrEqual(ROUNDS / 5);
  for (const result of results) {
    expect(result).toMatchObject(['backup', { type: 'verified', records: KEYS }]);
  }
  expect(killed).toBeGreaterThan(0);
}, 300_000);

test(`verification detects a flipped bit at any offset (seed ${SEED})`, async () => {
  const found = (await lastReport({ ...access, task: 'list' })) as Extract<
    Report,
    { type: 'list' }
  >;
  const { object, manifest } = found.backups.find((one) => one.manifest.backup === 'whole') ?? {};
  const path = join(location, manifest?.parts[0].object ?? '');
  const whole = readFileSync(path);
  for (let round = 0; round < ROUNDS; round++) {
    const damaged = Buffer.from(whole);
    damaged[random.below(whole.length)] ^= 1 << random.below(8);
    writeFileSync(path, damaged);
    const report = await lastReport({ ...access, task: 'verify', manifest: object ?? '' });
    expect(report).toMatchObject({ type: 'failed', code: 'Damaged' });
  }
  writeFileSync(path, whole);
  expect(readdirSync(location)).toEqual(['kept']);
});
