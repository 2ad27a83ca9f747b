/** The local form of `holdfast history`: reads the log archive of a local cluster, or one in any backup location. */
import type { ArchiverConfig } from '#protocol/backup/archiver.ts';
import type { Access } from '#protocol/backup/task.ts';
import { shellWord } from '#base/shell-word.ts';
import { historyLines } from '#cli/format/recovery.ts';
import { KUBE_OPTIONS, wantsJson, writeJson } from '#cli/kube.ts';
import {
  accessOf,
  BackupError,
  LOCATION_HELP,
  LOCATION_OPTIONS,
  locationArguments,
  requireOperands,
  runTask,
} from './tasks.ts';
import { HISTORY_OPTIONS, readHistoryQuery, TIME_HELP } from '#cli/recovery-flags.ts';
import { type CommandForm, type ParsedFlags, programName, UsageError } from '#cli/subcommand.ts';
import { clusterFiles, readJson } from '#local/files.ts';
import { historyView } from '#management/model/recovery/history.ts';
import { DATA_FLAG } from '#cli/commands/local.ts';

export const localHistory: CommandForm = {
  synopsis: 'history CLUSTER [KEY] --data DIR | --location LOCATION',
  description: [
    'Read a log archive from this machine. With `--data`, the command uses the backup location and the encryption key of a local cluster, which may be stopped. With `--location`, the cluster need not exist.',
    TIME_HELP,
    LOCATION_HELP,
  ],
  examples: ['history shop --data .data', 'history shop cart:7 --location s3://backups/production'],
  options: {
    data: DATA_FLAG,
    location: {
      type: 'string',
      value: 'LOCATION',
      help: 'The backup location that contains the archive.',
      fallback: 'that of the cluster in `--data`',
    },
    ...HISTORY_OPTIONS,
    output: KUBE_OPTIONS.output,
    ...LOCATION_OPTIONS,
  },
  async run(options, operands) {
    const [cluster, key] = requireOperands(operands, ['CLUSTER']);
    if (operands.length > 2) {
      throw new UsageError('history accepts only CLUSTER and KEY: pass a location with --location');
    }
    const asJson = wantsJson(options);
    const query = readHistoryQuery(options, key);
    const archive = findArchive(cluster, options);
    const clusterId = query.clusterId || archive.clusterId;
    const task = { ...archive, ...query, task: 'history', cluster, clusterId } as const;
    const history = historyView(await runTask(task, 'history'));
    if (asJson) {
      writeJson(history);
      return;
    }
    const [location, ...flags] = locationArguments(archive);
    const words = [location, cluster, 'MANIFEST', '--cluster-id', history.clusterId, ...flags];
    const restore = `${programName()} restore ${words.map(shellWord).join(' ')}`;
    console.log(historyLines(history, restore).join('\n'));
  },
};

function findArchive(
  cluster: string,
  options: ParsedFlags,
): Access & { readonly clusterId: string } {
  const { location, data = '.data' } = options;
  if (location !== undefined) {
    if (options['data'] !== undefined)
      throw new UsageError('--data cannot be used with --location');
    return { ...accessOf(String(location), options), clusterId: '' };
  }
  const stray = Object.keys(LOCATION_OPTIONS).find((flag) => options[flag] !== undefined);
  if (stray !== undefined) throw new UsageError(`--${stray} requires --location`);
  const config = readJson(
    clusterFiles(String(data), cluster).archiver.config,
  ) as ArchiverConfig | null;
  if (config === null) {
    throw new BackupError(
      `no archived cluster ${cluster} in ${String(data)}: check the name and --data, and set spec.pointInTimeRecovery`,
    );
  }
  const { store, encryptionKeyFile } = config;
  return { store, encryptionKeyFile, clusterId: config.cluster.clusterId };
}
