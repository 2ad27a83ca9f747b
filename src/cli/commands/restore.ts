/** `holdfast restore`: creates a cluster on Kubernetes from a Snapshot or a log archive. */
import { stringify } from 'yaml';
import { KUBE_OPTIONS, withKube, writeJson } from '#cli/kube.ts';
import {
  CLUSTER_ID_OPTIONS,
  readClusterId,
  readTarget,
  TARGET_OPTIONS,
  TIME_HELP,
} from '#cli/recovery-flags.ts';
import { type ParsedFlags, type Subcommand, UsageError } from '#cli/subcommand.ts';
import { follow, readWaitOptions, WAIT_OPTIONS } from '#cli/waiting.ts';
import { createNew } from '#management/kube.ts';
import { targetSpec } from '#management/model/recovery/target.ts';
import { planRestore, type RestoreRequest } from '#management/restore.ts';
import { EXPIRY_FLAG, localRestore, readExpiry } from './local-backups/restore.ts';

export const restore: Subcommand = {
  group: 'backup',
  summary: 'Create a new cluster from a backup, a past time or an RDB file',
  synopsis: 'restore SNAPSHOT|CLUSTER NAME [--at TIME]',
  description: [
    'Create a cluster on Kubernetes from a Snapshot and wait until it is ready. Existing clusters are never modified.',
    'The new cluster copies the spec of the cluster that was backed up. If that cluster no longer exists, pass `--like` or `--acl`.',
    'With `--at` or `--before-flush`, the data comes from the log archive of `CLUSTER` (`spec.pointInTimeRecovery`).',
    TIME_HELP,
  ],
  examples: [
    'restore monday shop-copy',
    'restore monday shop-copy --shards 3 --dry-run',
    'restore shop shop-rescued --before-flush',
    'restore shop shop-earlier --at 2026-03-01T14:30:00Z',
  ],
  options: {
    ...KUBE_OPTIONS,
    ...TARGET_OPTIONS,
    ...CLUSTER_ID_OPTIONS,
    like: {
      type: 'string',
      value: 'CLUSTER',
      help: 'The cluster whose spec is copied.',
      fallback: 'the cluster that was backed up',
    },
    acl: {
      type: 'string',
      value: 'NAME',
      help: 'The ACL of the new cluster. `generated-password` generates a password on Kubernetes, and `open-access` admits every client.',
      fallback: 'from the copied spec',
    },
    shards: {
      type: 'string',
      value: 'N',
      help: 'The number of shards.',
      fallback: 'from the copied spec, or else from the backup',
    },
    replicas: {
      type: 'string',
      value: 'N',
      help: 'The number of replicas per shard.',
      fallback: 'from the copied spec',
    },
    expiry: EXPIRY_FLAG,
    'dry-run': { type: 'boolean', help: 'Print the manifest and create nothing.' },
    ...WAIT_OPTIONS,
  },
  local: { form: localRestore, minOperands: 3 },
  async run(options, [from, name]) {
    const source = readSource(options, from);
    if (name === undefined || `${from}${name}`.includes('/')) {
      throw new UsageError(
        'snapshotName' in source
          ? 'restore requires SNAPSHOT and NAME on Kubernetes, or LOCATION, BACKUP and MANIFEST in local mode'
          : 'restore to a time requires CLUSTER and NAME on Kubernetes, or LOCATION, CLUSTER and MANIFEST in local mode',
      );
    }
    const waiting = readWaitOptions(options);
    const overrides = readOverrides(options);
    await withKube(options, async (kube) => {
      const { cluster, note } = await planRestore(kube, { source, name, ...overrides });
      process.stderr.write(`${name} uses ${note}\n`);
      if (options['dry-run'] !== true) {
        await follow(kube, 'MemoryCluster', await createNew(kube, cluster), waiting);
      } else if (waiting.asJson) writeJson(cluster);
      // kubectl parses YAML 1.1, in which the string "yes" needs quotes.
      else process.stdout.write(stringify(cluster, { version: '1.1' }));
    });
  },
};

function readSource(options: ParsedFlags, from: string): RestoreRequest['source'] {
  const target = readTarget(options);
  if (target === null) return { snapshotName: from };
  return { clusterName: from, clusterId: readClusterId(options), ...targetSpec(target) };
}

function readOverrides(options: ParsedFlags): Omit<RestoreRequest, 'source' | 'name'> {
  const count = (option: string): number => {
    const given = String(options[option]);
    if (!/^\d+$/.test(given))
      throw new UsageError(`invalid --${option} ${given}: expected a non-negative integer`);
    return Number(given);
  };
  const { like, acl, shards, replicas } = options;
  // An unset shell variable yields an empty name, which must not select the open default.
  if (acl === '') throw new UsageError('--acl requires a name');
  return {
    ...(like === undefined ? {} : { like: String(like) }),
    ...(acl === undefined ? {} : { aclName: String(acl) }),
    ...(shards === undefined ? {} : { numShards: count('shards') }),
    ...(replicas === undefined ? {} : { numReplicasPerShard: count('replicas') }),
    expiry: readExpiry(options),
  };
}
