/** The local form of `holdfast restore`: runs a new cluster with the data of a backup or of a past time. */
import { whyNotPlaintext } from '#api/backups.ts';
import type { ReplayTask } from '#protocol/backup/archive-tasks.ts';
import { clusterIdIn } from '#protocol/backup/names.ts';
import type { Access, ClusterAccess, Expiry, RestoreTask } from '#protocol/backup/task.ts';
import {
  accessOf,
  BackupError,
  LOCATION_HELP,
  LOCATION_OPTIONS,
  requireOperands,
  runTask,
} from './tasks.ts';
import {
  CLUSTER_ID_OPTIONS,
  readClusterId,
  readTarget,
  TARGET_OPTIONS,
  TIME_HELP,
} from '#cli/recovery-flags.ts';
import { type CommandForm, type Flag, type ParsedFlags, UsageError } from '#cli/subcommand.ts';
import { exitingOnInterrupt } from '#cli/terminal.ts';
import { replayMemory } from '#local/backups/backup-job.ts';
import { ScratchFolder } from '#local/backups/scratch-folder.ts';
import { type ClusterDefinition, defineClusters } from '#local/definition.ts';
import { clusterFiles } from '#local/files.ts';
import { loadManifests } from '#local/manifest/manifest.ts';
import { selfContained } from '#local/manifest/problems.ts';
import { newShardsOf, sourceOf } from '#local/member-access.ts';
import { memoryLimits } from '#local/member-arguments.ts';
import { restoreLimits } from '#protocol/backup/fit.ts';
import { readBasePort, RUN_OPTIONS } from '#cli/commands/local.ts';
import { readOmit } from './backups.ts';
import type { LocalRun } from '#cli/run-local.ts';

export const EXPIRY_FLAG = {
  type: 'string',
  value: 'keep|shift',
  help: 'With `keep`, keys keep their expiration times, so keys that have expired since the backup are dropped. With `shift`, each key gets the TTL that it had at the time of the backup.',
  fallback: '`keep`',
} as const satisfies Flag;

interface NewCluster extends Omit<LocalRun, 'paths'> {
  readonly definition: ClusterDefinition;
  readonly expiry: Expiry;
  readonly omit: readonly string[];
}

interface Backup extends Access {
  readonly manifest: string;
}

export const localRestore: CommandForm = {
  synopsis: 'restore LOCATION BACKUP MANIFEST… [--at TIME]',
  description: [
    'Run a new cluster on this machine, as `local` does, with the data of a backup. `MANIFEST` is the Kubernetes manifest of the new cluster, which may have any number of shards.',
    '`BACKUP` is a path that `backups` prints, an RDB file of Redis or Valkey, or a folder of RDB files (ending in `/`). An RDB file may be compressed with gzip or zstd. The source is checked before any member starts. Append-only files (AOF) are not supported: create an RDB file with the `--rdb` option of redis-cli.',
    'With `--at` or `--before-flush`, pass the name of an archived cluster as `BACKUP`. If several clusters have that name, those in the namespace of `MANIFEST` come first. The command prints the chosen cluster, the time and the last log entry that it includes from each shard, and writes nothing to `LOCATION`.',
    TIME_HELP,
    LOCATION_HELP,
  ],
  examples: [
    'restore /tmp/backups dump.rdb examples/quickstart.yaml',
    'restore /tmp/backups shop examples/quickstart.yaml --at 10m',
  ],
  options: {
    ...RUN_OPTIONS,
    ...TARGET_OPTIONS,
    ...CLUSTER_ID_OPTIONS,
    expiry: EXPIRY_FLAG,
    omit: {
      type: 'string',
      value: 'KINDS',
      help: 'The data in RDB files that the restore may skip, separated by commas, such as `TSDB-TYPE,search-indexes`. The command fails if it would skip any other data, and names the kinds.',
      fallback: 'none',
    },
    'dry-run': {
      type: 'boolean',
      help: 'Check the backup or the time, and create nothing. Only a real restore verifies all of the data.',
    },
    ...LOCATION_OPTIONS,
  },
  async run(options, operands) {
    const target = readTarget(options);
    const names = ['LOCATION', target === null ? 'BACKUP' : 'CLUSTER', 'MANIFEST'];
    const [location, source, ...files] = requireOperands(operands, names);
    const from = accessOf(location, options);
    const cluster = readNewCluster(options, files);
    const isDryRun = options['dry-run'] === true;
    if (target === null) {
      const backup = { ...from, manifest: source };
      await check(cluster, backup, isDryRun);
      if (isDryRun) console.log(`${source} can be restored as ${cluster.definition.name}`);
      else await start(cluster, backup);
    } else {
      const { namespace } = cluster.definition;
      const archive = { cluster: source, clusterId: readClusterId(options), namespace, target };
      if (isDryRun) await runTask({ ...from, ...archive, task: 'plan' }, 'plan');
      else await replayAndStart(cluster, { from, ...archive });
    }
  },
};

export function readExpiry({ expiry = 'keep' }: ParsedFlags): Expiry {
  if (expiry === 'keep' || expiry === 'shift') return expiry;
  throw new UsageError(`invalid --expiry ${String(expiry)}: expected keep or shift`);
}

function readNewCluster(options: ParsedFlags, files: readonly string[]): NewCluster {
  const expiry = readExpiry(options);
  const manifests = loadManifests(files);
  const definitions = defineClusters(selfContained(manifests).manifests);
  if (definitions.length !== 1)
    throw new UsageError('restore requires manifests with exactly one MemoryCluster');
  const [definition] = definitions;
  if (definition.spec.restoreFrom !== undefined) {
    throw new BackupError(
      'restore takes the backup as an argument: remove spec.restoreFrom from the manifest',
    );
  }
  const refusal = options['key-file'] === undefined ? '' : whyNotPlaintext(definition.spec.storage);
  if (refusal !== '') throw new BackupError(refusal);
  const directory = String(options['data'] ?? '.data');
  if (sourceOf(clusterFiles(directory, definition.name), definition) !== null) {
    throw new BackupError(
      `the cluster ${definition.name} already exists in ${directory}, so nothing was restored: ` +
        'choose another name or another --data folder, or start the existing cluster with "holdfast local"',
    );
  }
  const once = options['once'] === true;
  const omit = readOmit(options);
  return { definition, manifests, expiry, omit, directory, basePort: readBasePort(options), once };
}

/** Restores through a temporary backup, which is complete and checked before any member starts. */
async function replayAndStart(
  cluster: NewCluster,
  archive: Pick<ReplayTask, 'from' | 'cluster' | 'clusterId' | 'namespace' | 'target'>,
): Promise<void> {
  const scratch = new ScratchFolder(cluster.directory);
  const backup = await exitingOnInterrupt(async () => {
    const access = scratch.open(archive.from);
    const memory = replayMemory(memoryLimits(cluster.definition), scratch.path);
    const task = { task: 'replay', backup: cluster.definition.name, ...memory } as const;
    const { object: manifest } = await runTask({ ...task, ...access, ...archive }, 'backup');
    await check(cluster, { ...access, manifest });
    return { ...access, manifest };
  });
  await start(cluster, backup, scratch.remove);
}

async function check(cluster: NewCluster, backup: Backup, isDryRun = false): Promise<void> {
  const { engineVersion, numShards } = cluster.definition.spec;
  const shards = newShardsOf(numShards);
  const { leftOut = [] } = await runTask(
    { ...taskFields(cluster, backup), task: 'check', shards, engineVersion, isDryRun },
    'checked',
  );
  for (const what of leftOut) console.log(`would be omitted: ${what}`);
}

async function start(cluster: NewCluster, backup: Backup, onUploaded?: () => void): Promise<void> {
  const bringContent = async (members: ClusterAccess): Promise<void> => {
    const task = { ...taskFields(cluster, backup), task: 'restore', cluster: members } as const;
    const { leftOut } = await runTask(task, 'restored');
    for (const what of leftOut) console.log(`omitted: ${what}`);
    onUploaded?.();
  };
  // Loaded on demand, so that other subcommands start faster.
  const { runLocal } = await import('#cli/run-local.ts');
  const clusterOptions = { bringContent, restoredFrom: clusterIdIn(backup.manifest) };
  await runLocal({ ...cluster, paths: [], clusterOptions });
}

function taskFields(
  { definition, expiry, omit }: NewCluster,
  backup: Backup,
): Omit<RestoreTask, 'task' | 'cluster'> {
  const { clusterMode } = definition.spec;
  return {
    ...backup,
    clusterMode,
    ...restoreLimits(memoryLimits(definition), definition.captures, definition.spec.parameters),
    expiry,
    omit,
    nowMs: Date.now(),
  };
}
