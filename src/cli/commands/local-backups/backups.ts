/** The backup subcommands that need no Kubernetes: `backups`, `export`, and the local `backup`. */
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
