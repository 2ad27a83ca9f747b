/** The backup subcommands that need no Kubernetes: `backups`, `export`, and the local `backup` and `restore`. */
import { resolve } from 'node:path';
import { BUCKET_URL_FORMS, parseLocation } from '#backup/catalog/location.ts';
import type { Access, Expiry, Report, Task } from '#backup/catalog/task.ts';
import {
  type CommandForm,
  type Flag,
  type Flags,
  type ParsedFlags,
  type Subcommand,
  UsageError,
} from '#cli/subcommand.ts';
import { backupLine } from '#cli/terminal.ts';
import { defineClusters } from '#local/definition.ts';
import { clusterFiles } from '#local/files.ts';
import { loadManifests } from '#local/manifest/manifest.ts';
import { newShardsOf, sourceOf } from '#local/member-access.ts';
import { keyMemoryBytes } from '#local/member-arguments.ts';
import { size } from '#management/model/units.ts';
import { DATA_FLAG, readBasePort, RUN_OPTIONS, runClusters } from './local.ts';

const LOCATION_OPTIONS = {
  endpoint: {
    type: 'string',
    value: 'URL',
    help: 'The URL of the object store, such as an S3-compatible server.',
    fallback: 'Amazon S3, Google Cloud Storage or Azure',
  },
  region: {
    type: 'string',
    value: 'NAME',
    help: 'The region of an S3 bucket.',
    fallback: '`us-east-1`',
  },
  'key-file': {
    type: 'string',
    value: 'FILE',
    help: 'The key file for encrypting and decrypting backups.',
    fallback: 'no encryption',
  },
} as const satisfies Flags;

const LOCATION_HELP =
  '`LOCATION` is a folder, `s3://BUCKET/PREFIX`, `gs://BUCKET/PREFIX` or `azure://ACCOUNT/CONTAINER/PREFIX`. Credentials are read from `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`, from `GOOGLE_CREDENTIALS` or Application Default Credentials, or from `AZURE_STORAGE_KEY` or `AZURE_STORAGE_SAS_TOKEN`.';

export const EXPIRY_FLAG = {
  type: 'string',
  value: 'keep|shift',
  help: 'With `keep`, keys keep their expiration times, so keys that have expired since the backup are dropped. With `shift`, each key gets the TTL that it had at the time of the backup.',
  fallback: '`keep`',
} as const satisfies Flag;

/** A backup task failed. */
export class BackupError extends Error {
  override readonly name = 'BackupError';
}

export const localBackup: CommandForm = {
  synopsis: 'backup CLUSTER LOCATION [--name NAME] [--data DIR]',
  description: [
    'Back up a cluster that is running on this machine, while it keeps serving clients.',
    LOCATION_HELP,
  ],
  examples: ['backup shop /tmp/backups --name monday'],
  options: {
    name: {
      type: 'string',
      value: 'NAME',
      help: 'The name of the backup.',
      fallback: 'the current time',
    },
    data: DATA_FLAG,
    ...LOCATION_OPTIONS,
  },
  async run(options, operands) {
    const [cluster, location] = requireOperands(operands, ['CLUSTER', 'LOCATION']);
    const { data = '.data' } = options;
    const name = readBackupName(options);
    const files = clusterFiles(String(data), cluster);
    const source = sourceOf(files, { name: cluster, namespace: 'default' });
    if (source === null)
      throw new BackupError(
        `cluster ${cluster} not found in ${String(data)}: check the name and --data`,
      );
    const task = { ...accessOf(location, options), ...source } as const;
    const made = await runTask(
      { ...task, task: 'backup', backup: name, source: 'manual' },
      'backup',
    );
    console.log(backupLine(made));
  },
};

export const backups: Subcommand = {
  group: 'backup',
  summary: 'List the backups in a folder or bucket',
  synopsis: 'backups LOCATION',
  description: [
    'List the backups in a location, with their completion time, key count and size.',
    LOCATION_HELP,
  ],
  examples: ['backups /tmp/backups', 'backups s3://backups/production --region eu-west-1'],
  options: LOCATION_OPTIONS,
  async run(options, operands) {
    const [location] = requireOperands(operands, ['LOCATION']);
    const { backups: found, unreadable } = await runTask(
      { ...accessOf(location, options), task: 'list' },
      'list',
    );
    for (const one of found) console.log(backupLine(one));
    for (const why of unreadable) console.log(why);
    if (found.length + unreadable.length === 0) console.log(`no backups found in ${location}`);
  },
};

export const exportRdb: Subcommand = {
  group: 'backup',
  summary: 'Convert a backup to an RDB file',
  synopsis: 'export LOCATION BACKUP [--rdb-version N]',
  description: [
    'Convert a backup to one RDB file that Redis and Valkey can load. The file is written next to the backup. `BACKUP` is a path that `backups` prints.',
    LOCATION_HELP,
  ],
  examples: ['export /tmp/backups shop/ID/monday.json --rdb-version 12'],
  options: {
    'rdb-version': {
      type: 'string',
      value: 'N',
      help: 'The RDB version: 10 for Redis 7.0, 11 for Redis 7.2 and Valkey 8, or 12 for Redis 7.4. Only 12 keeps the expiration times of hash fields.',
      fallback: '11',
    },
    ...LOCATION_OPTIONS,
  },
  async run(options, operands) {
    const [location, manifest] = requireOperands(operands, ['LOCATION', 'BACKUP']);
    const given = options['rdb-version'] ?? '11';
    const version = ([10, 11, 12] as const).find((known) => String(known) === given);
    if (version === undefined) {
      throw new UsageError(`invalid --rdb-version ${String(given)}: expected 10, 11 or 12`);
    }
    const task = { ...accessOf(location, options), task: 'export', manifest, version } as const;
    const { object, sizeBytes, leftOut } = await runTask(task, 'exported');
    console.log(`${object}: ${size(sizeBytes)}`);
    for (const what of leftOut) console.log(`omitted: ${what}`);
  },
};

export const localRestore: CommandForm = {
  synopsis: 'restore LOCATION BACKUP MANIFEST… [--data DIR] [--once]',
  description: [
    'Run a new cluster on this machine, as `local` does, with the data of a backup. `MANIFEST` is the Kubernetes manifest of the new cluster, which may have any number of shards.',
    '`BACKUP` is a path that `backups` prints, an RDB file of Redis or Valkey, or a folder of RDB files (ending in `/`). An RDB file may be compressed with gzip or zstd. The source is checked before any member starts. Append-only files (AOF) are not supported: create an RDB file with the `--rdb` option of redis-cli.',
    LOCATION_HELP,
  ],
  examples: ['restore /tmp/backups dump.rdb examples/quickstart.yaml'],
  options: { ...RUN_OPTIONS, expiry: EXPIRY_FLAG, ...LOCATION_OPTIONS },
  async run(options, operands) {
    const [location, manifest, ...files] = requireOperands(operands, [
      'LOCATION',
      'BACKUP',
      'MANIFEST',
    ]);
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
    const { clusterMode, engineVersion, numShards } = definition.spec;
    const basePort = readBasePort(options);
    const capacity = { clusterMode, maxmemoryBytes: keyMemoryBytes(definition) };
    const source = { ...accessOf(location, options), ...capacity, manifest, expiry };
    const shards = newShardsOf(numShards);
    await runTask(
      { ...source, task: 'check', shards, engineVersion, nowMs: Date.now() },
      'checked',
    );
    await runClusters(definitions, {
      directory,
      basePort,
      once: options['once'] === true,
      testCommands: false,
      bringContent: async (cluster) => {
        const task = { ...source, task: 'restore', cluster, nowMs: Date.now() } as const;
        const { leftOut } = await runTask(task, 'restored');
        for (const what of leftOut) console.log(`omitted: ${what}`);
      },
    });
  },
};

export function readExpiry({ expiry = 'keep' }: ParsedFlags): Expiry {
  if (expiry === 'keep' || expiry === 'shift') return expiry;
  throw new UsageError(`invalid --expiry ${String(expiry)}: expected keep or shift`);
}

const NAME = /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/;

/** Returns `--name`, or by default `prefix` followed by the current time. */
export function readBackupName({ name }: ParsedFlags, prefix = ''): string {
  if (name === undefined) return `${prefix}${timeName(new Date())}`;
  if (NAME.test(String(name))) return String(name);
  throw new UsageError(
    `invalid --name ${String(name)}: expected up to 63 lowercase letters, digits and "-", with no "-" at either end`,
  );
}

/** Returns the operands, or throws a {@link UsageError} that names the first missing one. */
function requireOperands(operands: readonly string[], names: readonly string[]): readonly string[] {
  const missing = names.at(operands.length);
  if (missing !== undefined) throw new UsageError(`missing argument ${missing}`);
  return operands;
}

function accessOf(location: string, options: ParsedFlags): Access {
  const { endpoint = '', region = 'us-east-1', 'key-file': keyFile = '' } = options;
  const store = parseLocation(location, { endpoint: String(endpoint), region: String(region) });
  if (store === null)
    throw new UsageError(`${location} is not a valid bucket URL: use ${BUCKET_URL_FORMS}`);
  return {
    store: store.kind === 'folder' ? { ...store, path: resolve(store.path) } : store,
    encryptionKeyFile: String(keyFile),
  };
}

/** Runs a backup task in this process. Rejects with the task's error message if it fails. */
async function runTask<T extends Report['type']>(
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
  if (!process.stderr.isTTY || totalBytes === 0) return;
  process.stderr.write(`\r${size(doneBytes)} of ${size(totalBytes)} `);
  if (doneBytes >= totalBytes) process.stderr.write('\n');
}

/** Formats a time in UTC, such as `2026-03-01-04-30-05`. */
function timeName(now: Date): string {
  return now.toISOString().slice(0, 19).replace(/[T:]/g, '-');
}
