/** `holdfast restore SNAPSHOT NAME`: creates a cluster on Kubernetes from a Snapshot. */
import { stringify } from 'yaml';
import { KUBE_OPTIONS, withKube, writeJson } from '#cli/kube.ts';
import { type ParsedFlags, type Subcommand, UsageError } from '#cli/subcommand.ts';
import { follow, readWaitOptions, WAIT_OPTIONS } from '#cli/waiting.ts';
import { createNew } from '#management/kube.ts';
import { planRestore, type RestoreRequest } from '#management/restore.ts';
import { EXPIRY_FLAG, localRestore, readExpiry } from './local-backups.ts';

export const restore: Subcommand = {
  group: 'backup',
  summary: 'Create a new cluster from a backup or an RDB file',
  synopsis: 'restore SNAPSHOT NAME [--like CLUSTER] [--acl NAME]',
  description: [
    'Create a cluster on Kubernetes from a Snapshot and wait until it is ready. Existing clusters are never modified.',
    'The new cluster copies the spec of the cluster that was backed up. If that cluster no longer exists, pass `--like` or `--acl`.',
  ],
  examples: ['restore monday shop-copy', 'restore monday shop-copy --shards 3 --dry-run'],
  options: {
    ...KUBE_OPTIONS,
    like: {
      type: 'string',
      value: 'CLUSTER',
      help: 'The cluster whose spec is copied.',
      fallback: 'the cluster that was backed up',
    },
    acl: {
      type: 'string',
      value: 'NAME',
      help: 'The ACL of the new cluster. `open-access` admits every client.',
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
  async run(options, [snapshotName, name]) {
    if (name === undefined || `${snapshotName}${name}`.includes('/')) {
      throw new UsageError(
        'restore requires SNAPSHOT and NAME on Kubernetes, or LOCATION, BACKUP and MANIFEST in local mode',
      );
    }
    const waiting = readWaitOptions(options);
    const overrides = readOverrides(options);
    await withKube(options, async (kube) => {
      const { cluster, note } = await planRestore(kube, { snapshotName, name, ...overrides });
      process.stderr.write(`${name} uses ${note}\n`);
      if (options['dry-run'] !== true) {
        await follow(kube, 'MemoryCluster', await createNew(kube, cluster), waiting);
      } else if (waiting.asJson) writeJson(cluster);
      // kubectl parses YAML 1.1, in which the string "yes" needs quotes.
      else process.stdout.write(stringify(cluster, { version: '1.1' }));
    });
  },
};

function readOverrides(options: ParsedFlags): Omit<RestoreRequest, 'snapshotName' | 'name'> {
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
