/** The backup subcommands that need no Kubernetes: `backups`, `export`, and the local `backup` and `restore`. */
import { resolve } from 'node:path';
import { parsePlace } from '#backup/catalog/location.ts';
import type { Access, Expiry, Report, Task } from '#backup/catalog/task.ts';
import { sourceOf } from '#local/member-access.ts';
import { defineClusters } from '#local/definition.ts';
import { clusterFiles } from '#local/files.ts';
import { loadManifests } from '#local/manifest/manifest.ts';
import { keyMemoryBytes } from '#local/member-arguments.ts';
import { readBasePort, runClusters } from './local.ts';
import { backupLine } from '#cli/terminal.ts';
import { type GivenOptions, UsageError, type Verb } from '#cli/verb.ts';
import { size } from '#cli/words/amounts.ts';

const PLACE_OPTIONS = {
  endpoint: { type: 'string' },
  region: { type: 'string' },
  'key-file': { type: 'string' },
} as const;

/** A backup task failed. */
export class BackupError extends Error {
  override readonly name = 'BackupError';
}

export const localBackup: Verb = {
  synopsis: 'backup CLUSTER PLACE [--name NAME] [--data DIR]',
  help: `backup CLUSTER PLACE writes the content of a cluster that runs here to PLACE, while it serves: a folder, or s3://BUCKET/PREFIX
with keys from the environment (AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY).

  --name NAME      of the backup (default: the time)
  --endpoint URL   of a store that is not AWS
  --region NAME    of the bucket (default: us-east-1)
  --key-file FILE  encrypts what is written, and reads what was encrypted
`,
  options: { ...PLACE_OPTIONS, name: { type: 'string' }, data: { type: 'string' } },
  async run(options, operands) {
    const [cluster, place] = needed(operands, ['CLUSTER', 'LOCATION']);
    const { data = '.data' } = options;
    const name = readBackupName(options);
    const files = clusterFiles(String(data), cluster);
    const source = sourceOf(files, { name: cluster, namespace: 'default' });
    if (source === null)
      throw new BackupError(
        `cluster ${cluster} not found in ${String(data)}: check the name and --data`,
      );
    const task = { ...accessOf(place, options), ...source } as const;
    const made = await send({ ...task, task: 'backup', backup: name, source: 'manual' }, 'backup');
    console.log(backupLine(made));
  },
};

export const backups: Verb = {
  synopsis: 'backups PLACE',
  help: `backups lists what is in PLACE.
`,
  options: PLACE_OPTIONS,
  async run(options, operands) {
    const [place] = needed(operands, ['LOCATION']);
    const { backups: found, unreadable } = await send(
      { ...accessOf(place, options), task: 'list' },
      'list',
    );
    for (const one of found) console.log(backupLine(one));
    for (const why of unreadable) console.log(why);
    if (found.length + unreadable.length === 0) console.log(`no backups found in ${place}`);
  },
};

export const exportRdb: Verb = {
  synopsis: 'export PLACE BACKUP [--rdb-version N]',
  help: `export writes BACKUP as one RDB file beside it, which Redis and Valkey load.

  --rdb-version N  10 for Redis 7.0, 11 for 7.2 and Valkey 8 (default), 12 for 7.4, which keeps when hash fields expire
`,
  options: { ...PLACE_OPTIONS, 'rdb-version': { type: 'string' } },
  async run(options, operands) {
    const [place, manifest] = needed(operands, ['LOCATION', 'BACKUP']);
    const given = options['rdb-version'] ?? '11';
    const version = ([10, 11, 12] as const).find((known) => String(known) === given);
    if (version === undefined) {
      throw new UsageError(`--rdb-version ${String(given)} must be 10, 11 or 12`);
    }
    const task = { ...accessOf(place, options), task: 'export', manifest, version } as const;
    const { object, sizeBytes, leftOut } = await send(task, 'exported');
    console.log(`${object}: ${size(sizeBytes)}`);
    for (const what of leftOut) console.log(`omitted: ${what}`);
  },
};

export const localRestore: Verb = {
  synopsis:
    'restore PLACE BACKUP MANIFEST… [--expiry keep|shift] [--data DIR] [--base-port N] [--once]',
  help: `restore PLACE … runs a new cluster as local does, which begins with the content of BACKUP: as backups names it, or
an RDB file (.rdb), or a folder of them (ends with /). The manifest may say any number of shards. Append-only files
(AOF) are refused: get an RDB file with redis-cli --rdb.

  --expiry keep    keys expire at their time, so what is past is gone (default)
  --expiry shift   keys have as much time left as when the backup was made
`,
  options: {
    ...PLACE_OPTIONS,
    data: { type: 'string' },
    'base-port': { type: 'string' },
    once: { type: 'boolean' },
    expiry: { type: 'string' },
  },
  async run(options, operands) {
    const [place, manifest, ...files] = needed(operands, ['LOCATION', 'BACKUP', 'MANIFEST']);
    const expiry = readExpiry(options);
    const definitions = defineClusters(loadManifests(files));
    if (definitions.length !== 1)
      throw new UsageError('restore requires manifests with exactly one MemoryCluster');
    const [definition] = definitions;
    const directory = String(options['data'] ?? '.data');
    if (sourceOf(clusterFiles(directory, definition.name), definition) !== null) {
      throw new BackupError(
        `the cluster ${definition.name} already exists in ${directory}, so nothing was restored: ` +
          'choose another name or another --data folder, or start the existing cluster with "holdfast local"',
      );
    }
    const { clusterMode } = definition.spec;
    const access = accessOf(place, options);
    const room = { clusterMode, maxmemoryBytes: keyMemoryBytes(definition) };
    await runClusters(definitions, {
      directory,
      basePort: readBasePort(options),
      once: options['once'] === true,
      testCommands: false,
      bringContent: async (cluster) => {
        const time = { expiry, nowMs: Date.now() };
        const task = { ...access, ...room, ...time, task: 'restore', manifest, cluster } as const;
        const { leftOut } = await send(task, 'restored');
        for (const what of leftOut) console.log(`omitted: ${what}`);
      },
    });
  },
};

export function readExpiry({ expiry = 'keep' }: GivenOptions): Expiry {
  if (expiry === 'keep' || expiry === 'shift') return expiry;
  throw new UsageError(`--expiry ${String(expiry)} must be keep or shift`);
}

const NAME = /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/;

/** Returns `--name`, or by default `prefix` followed by the current time. */
export function readBackupName({ name }: GivenOptions, prefix = ''): string {
  if (name === undefined) return `${prefix}${timeName(new Date())}`;
  if (NAME.test(String(name))) return String(name);
  throw new UsageError(
    `--name ${String(name)} must be up to 63 lowercase letters, digits and "-", with no "-" at either end`,
  );
}

/** Returns the operands, or throws a {@link UsageError} that names the first missing one. */
function needed(operands: readonly string[], names: readonly string[]): readonly string[] {
  const missing = names.at(operands.length);
  if (missing !== undefined) throw new UsageError(`missing argument ${missing}`);
  return operands;
}

function accessOf(place: string, options: GivenOptions): Access {
  const { endpoint = '', region = 'us-east-1', 'key-file': keyFile = '' } = options;
  const store = parsePlace(place, { endpoint: String(endpoint), region: String(region) });
  if (store === null)
    throw new UsageError(`${place} is not a valid bucket URL: use s3://BUCKET/PREFIX`);
  return {
    store: store.kind === 'folder' ? { ...store, path: resolve(store.path) } : store,
    encryptionKeyFile: String(keyFile),
  };
}

/** Runs a backup task in this process. Rejects with the task's error message if it fails. */
async function send<T extends Report['type']>(
  task: Task,
  type: T,
): Promise<Extract<Report, { type: T }>> {
  const reports: Report[] = [];
  // Loaded on demand, so that other subcommands start faster.
  const { run } = await import('#backup/job/run-task.ts');
  await run(task, (report) => {
    if (report.type === 'progress') showProgress(report.doneBytes, report.totalBytes);
    else reports.push(report);
  });
  const [report] = reports;
  if (report.type === 'failed') throw new BackupError(report.message);
  if (report.type !== type)
    throw new BackupError(`the backup task returned an unexpected result: ${report.type}`);
  return report as Extract<Report, { type: T }>;
}

function showProgress(doneBytes: number, totalBytes: number): void {
  if (!process.stderr.isTTY) return;
  process.stderr.write(`\r${size(doneBytes)} of ${size(totalBytes)} `);
  if (doneBytes >= totalBytes) process.stderr.write('\n');
}

/** Formats a time in UTC, such as `2026-03-01-04-30-05`. */
function timeName(now: Date): string {
  return now.toISOString().slice(0, 19).replace(/[T:]/g, '-');
}
