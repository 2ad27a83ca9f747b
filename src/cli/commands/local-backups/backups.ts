/** The backup subcommands that need no Kubernetes: `backups`, `export`, and the local `backup`. */
import { EXPORT_OMISSIONS } from '#api/omissions.ts';
import { existsSync } from 'node:fs';
import {
  accessOf,
  BackupError,
  LOCATION_HELP,
  LOCATION_OPTIONS,
  requireOperands,
  runTask,
} from './tasks.ts';
import {
  type CommandForm,
  type ParsedFlags,
  type Subcommand,
  UsageError,
} from '#cli/subcommand.ts';
import { backupLine } from '#cli/terminal.ts';
import { clusterFiles } from '#local/files.ts';
import { sourceOf } from '#local/member-access.ts';
import { size } from '#management/model/units.ts';
import { DATA_FLAG } from '#cli/commands/local.ts';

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
    plaintext: {
      type: 'boolean',
      help: 'Write an unencrypted backup of a cluster with `storage.encryption`, which otherwise needs `--key-file`.',
    },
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
    if (
      task.encryptionKeyFile === '' &&
      options['plaintext'] !== true &&
      existsSync(files.encryptionKey)
    )
      throw new UsageError(
        `the data of ${cluster} is encrypted, but its backup would not be: add --key-file ${files.encryptionKey}, or --plaintext`,
      );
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
    'List the backups in a location, with their completion time, key count, size and namespace.',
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
  synopsis: 'export LOCATION BACKUP [--rdb-version N] [--omit KINDS]',
  description: [
    'Convert a backup to one RDB file that Redis and Valkey can load. The file is written next to the backup. `BACKUP` is a path that `backups` prints. The command fails if the file would lack data that `--omit` does not name, or if the backup is encrypted.',
    LOCATION_HELP,
  ],
  examples: ['export /tmp/backups shop/ID/monday.json --omit search-indexes'],
  options: {
    'rdb-version': {
      type: 'string',
      value: 'N',
      help: 'The RDB version: 10 for Redis 7.0, 11 for Redis 7.2 and Valkey 8, or 12 for Redis 7.4. Only 12 keeps the expiration times of hash fields.',
      fallback: '11, or 12 if hash fields expire',
    },
    omit: {
      type: 'string',
      value: 'KINDS',
      help: 'The data that the file may lack, separated by commas: `field-expiry`, `search-indexes` or `unportable-streams`.',
      fallback: 'none',
    },
    ...LOCATION_OPTIONS,
  },
  async run(options, operands) {
    const [location, manifest] = requireOperands(operands, ['LOCATION', 'BACKUP']);
    if (options['key-file'] !== undefined)
      throw new UsageError(
        'the RDB file of an encrypted backup would be encrypted too, and Redis could not load it: export a backup that was made with --plaintext',
      );
    const given = options['rdb-version'] ?? '11';
    const version = ([10, 11, 12] as const).find((known) => String(known) === given);
    if (version === undefined) {
      throw new UsageError(`invalid --rdb-version ${String(given)}: expected 10, 11 or 12`);
    }
    const omit = readOmit(options);
    const unknown = omit.find((kind) => !EXPORT_OMISSIONS.some((known) => known === kind));
    if (unknown !== undefined)
      throw new UsageError(`invalid --omit ${unknown}: expected ${EXPORT_OMISSIONS.join(', ')}`);
    const format = { version, isVersionFixed: options['rdb-version'] !== undefined, omit };
    const task = { ...accessOf(location, options), task: 'export', manifest, ...format } as const;
    const exported = await runTask(task, 'exported');
    console.log(`${exported.object}: ${size(exported.sizeBytes)}`);
    if (exported.version !== version)
      console.log(
        'the file has RDB version 12 and needs Redis 7.4 or later, because hash fields expire',
      );
    for (const what of exported.leftOut) console.log(`omitted: ${what}`);
  },
};

export function readOmit({ omit }: ParsedFlags): readonly string[] {
  return omit === undefined ? [] : String(omit).split(',');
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

/** Formats a time in UTC, such as `2026-03-01-04-30-05`. */
function timeName(now: Date): string {
  return now.toISOString().slice(0, 19).replace(/[T:]/g, '-');
}
