/**
 * `holdfast restore SNAPSHOT NAME`: creates a cluster on Kubernetes from a Snapshot.
 *
 * Its only write creates one object. The ACL is copied from a cluster or named explicitly; it never defaults to open.
 */
import { stringify } from 'yaml';
import { API_VERSION } from '#api/kinds.ts';
import { LABELS } from '#api/names.ts';
import { describeErrors, parseManifest } from '#api/schema/parse.ts';
import {
  createNew,
  findCluster,
  type Kube,
  KUBE_OPTIONS,
  listClusters,
  nameTaken,
  tryRead,
  withKube,
  writeJson,
} from '#cli/kube.ts';
import {
  CommandError,
  EXIT,
  type ParsedFlags,
  type Subcommand,
  UsageError,
} from '#cli/subcommand.ts';
import { follow, readWaitOptions, WAIT_OPTIONS } from '#cli/waiting.ts';
import { inheritance } from '#cli/words/inheritance.ts';
import { restoreProgress, whyNotRestorable } from '#cli/words/progress.ts';
import { type KubeObject, listAt, stringAt } from '#kube/object.ts';
import { EXPIRY_FLAG, localRestore, readExpiry } from './local-backups.ts';

const MAX_SUGGESTIONS = 10;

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
    const asked = askedSpec(snapshotName, options);
    await withKube(options, async (kube) => {
      const clusters = await listClusters(kube, kube.namespace);
      const snapshot = await findSnapshot(kube, snapshotName);
      // This also applies to a dry run: applying its manifest would modify the existing cluster.
      const taken = clusters.find(({ metadata }) => metadata.name === name);
      if (taken !== undefined) throw nameTaken('MemoryCluster', name);
      const { spec, note } = await baseSpec(kube, snapshot, clusters, options);
      const cluster = {
        apiVersion: API_VERSION,
        kind: 'MemoryCluster',
        metadata: { name, namespace: kube.namespace },
        spec: { ...spec, ...asked },
      };
      const parsed = parseManifest('MemoryCluster', cluster, { unknownFields: 'ignore' });
      if (!parsed.ok) throw new CommandError(describeErrors(parsed.errors), EXIT.usage);
      await refuseOldClaims(kube, name);
      process.stderr.write(`${name} uses ${note}\n`);
      if (options['dry-run'] !== true) {
        const made = await createNew(kube, cluster);
        await follow(kube, 'MemoryCluster', made, restoreProgress, waiting);
      } else if (waiting.asJson) writeJson(cluster);
      // kubectl parses YAML 1.1, in which the string "yes" needs quotes.
      else process.stdout.write(stringify(cluster, { version: '1.1' }));
    });
  },
};

function askedSpec(snapshotName: string, options: ParsedFlags): object {
  const count = (option: string): number => {
    const given = String(options[option]);
    if (!/^\d+$/.test(given))
      throw new UsageError(`--${option} ${given} must be a non-negative integer`);
    return Number(given);
  };
  const { acl, shards, replicas } = options;
  // An unset shell variable yields an empty name, which must not select the open default.
  if (acl === '') throw new UsageError('--acl requires a name');
  return {
    ...(acl === undefined ? {} : { aclName: acl }),
    ...(shards === undefined ? {} : { numShards: count('shards') }),
    ...(replicas === undefined ? {} : { numReplicasPerShard: count('replicas') }),
    restoreFrom: { snapshotName, expiry: readExpiry(options) },
  };
}

async function findSnapshot({ client, namespace }: Kube, name: string): Promise<KubeObject> {
  const { items } = await client.list('Snapshot', namespace);
  const found = items.find(({ metadata }) => metadata.name === name);
  if (found === undefined) {
    const timeOf = (one: KubeObject): string => stringAt(one, 'status', 'completedAt');
    const newest = items
      .filter((one) => whyNotRestorable(one) === null)
      .toSorted((one, other) => timeOf(other).localeCompare(timeOf(one)))
      .slice(0, MAX_SUGGESTIONS)
      .map(({ metadata }) => metadata.name);
    const hint =
      newest.length > 0
        ? `newest Snapshots: ${newest.join(', ')}`
        : 'the namespace has no complete Snapshots';
    const message = `Snapshot ${name} not found in namespace ${namespace}; ${hint}`;
    throw new CommandError(message, EXIT.unknown);
  }
  const why = whyNotRestorable(found);
  if (why !== null) throw new CommandError(`Snapshot ${name} ${why}`);
  return found;
}

/** Returns the spec that the overrides are applied to, and a phrase that describes its origin. */
async function baseSpec(
  kube: Kube,
  snapshot: KubeObject,
  clusters: readonly KubeObject[],
  { like, acl }: ParsedFlags,
): Promise<{ readonly spec: object; readonly note: string }> {
  // Match by ID, because a newer cluster with the same name may admit different users.
  const [origin, clusterId] = stringAt(snapshot, 'status', 'manifest').split('/');
  const model =
    like === undefined
      ? clusters.find((one) => stringAt(one, 'status', 'clusterId') === clusterId)
      : await findCluster(kube, String(like));
  if (model !== undefined) {
    const { spec, leftOut } = inheritance(model['spec']);
    const without = leftOut.length === 0 ? '' : `, without ${leftOut.join(', ')}`;
    return { spec, note: `the spec of ${model.metadata.name}${without}` };
  }
  if (acl === undefined) {
    const hasSuccessor = clusters.some(({ metadata }) => metadata.name === origin);
    const successor = hasSuccessor
      ? ' (the current cluster with that name is a different one)'
      : '';
    throw new CommandError(
      `the source cluster ${origin} no longer exists${successor}, and a backup contains no users. ` +
        'Use --like CLUSTER to copy the spec of another cluster, or --acl NAME to set the ACL (open-access admits every client).',
      EXIT.usage,
    );
  }
  return {
    spec: { numShards: listAt(snapshot, 'status', 'shards').length },
    note: `the default spec because ${origin} no longer exists: default memory and volume sizes, cluster mode, no encryption at rest, no nightly backups`,
  };
}

/** A cluster never starts on another cluster's claims. If they cannot be listed here, the operator reports them. */
async function refuseOldClaims({ client, namespace }: Kube, name: string): Promise<void> {
  const labelSelector = `${LABELS.cluster}=${name},!${LABELS.retired}`;
  const claims = await tryRead('claims', [], () =>
    client.list('PersistentVolumeClaim', namespace, { labelSelector }),
  );
  if (claims === null || claims.items.length === 0) return;
  throw new CommandError(
    `volumes of a previous cluster ${name} still exist and may hold newer data than the backup: choose another name. ` +
      `To list them: kubectl get pvc -n ${namespace} -l ${LABELS.cluster}=${name}`,
  );
}
