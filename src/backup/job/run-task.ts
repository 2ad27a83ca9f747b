/** Runs one task of a backup job and emits its reports. The last report contains the result. */
import { totalsOf } from '#protocol/backup/manifest.ts';
import type { Access, Report, Task, VerifyTask } from '#protocol/backup/task.ts';
import { readHistory } from '#backup/history/history.ts';
import { planReplay, planReport } from '#backup/replay/plan.ts';
import { replay } from '#backup/replay/replay.ts';
import { openStore } from '#backup/store/open.ts';
import { type Store } from '#backup/store/store.ts';
import { SnapshotReader } from '#storage/snapshot/reader.ts';
import { Activity } from './activity.ts';
import { backUp } from './backup.ts';
import { copyBackup } from './copy.ts';
import { exportRdb } from './export.ts';
import { Progress, type Reporter } from './progress.ts';
import { checkRestore, restore } from './restore.ts';
import { listBackups, readManifest, readPart, removeBackup } from './stored-backups.ts';

/** Returns false if the task failed. Never rejects: a failure is emitted as a report. */
export async function run(task: Task, emit: Reporter): Promise<boolean> {
  let store: Store | null = null;
  try {
    store = await openStore(task);
    const activity = new Activity(emit);
    await execute(task, activity.watch(store), activity);
    return true;
  } catch (error) {
    emit(failure(error));
    return false;
  } finally {
    store?.close();
  }
}

function failure(error: unknown): Report {
  if (!(error instanceof Error)) return { type: 'failed', code: 'Failed', message: String(error) };
  const { message } = error;
  return { type: 'failed', code: 'code' in error ? String(error.code) : 'Failed', message };
}

async function execute(task: Task, store: Store, activity: Activity): Promise<void> {
  const { emit } = activity;
  switch (task.task) {
    case 'backup':
      return await backUp(task, store, emit);
    case 'copy':
      return await withStore(task.from, (source) => copyBackup(task, source, store, emit));
    case 'plan':
      return emit(planReport(await planReplay(store, task, task.target)));
    case 'replay':
      return await withStore(task.from, (source) =>
        replay(task, activity.watch(source), store, emit),
      );
    case 'history':
      return emit(await readHistory(task, store));
    case 'check':
      return await checkRestore(task, store, emit);
    case 'restore':
      return await restore(task, store, emit);
    case 'verify':
      return await verify(store, task, emit);
    case 'remove':
      await removeBackup(store, task.manifest);
      return emit({ type: 'removed' });
    case 'export':
      return await exportRdb(task, store, emit);
    case 'list':
      return emit({ type: 'list', ...(await listBackups(store)) });
    default:
      throw new Error(`unknown task ${(task satisfies never as { task: string }).task}`);
  }
}

async function withStore(access: Access, use: (store: Store) => Promise<void>): Promise<void> {
  const store = await openStore(access);
  try {
    await use(store);
  } finally {
    store.close();
  }
}

/** Verifies a backup by reading all of it, as a restore does. */
async function verify(store: Store, task: VerifyTask, emit: Reporter): Promise<void> {
  const { parts } = await readManifest(store, task.manifest);
  const progress = new Progress(emit);
  const totals = totalsOf(parts);
  progress.expect(totals.sizeBytes);
  const after = (bytes: number): Promise<void> => Promise.resolve(progress.done(bytes));
  for (const part of parts) await readPart(store, part, new SnapshotReader(null), after);
  emit({ type: 'verified', ...totals });
}
