/** Presents the record and the request of a local cluster as a MemoryCluster, for `promote` and `demote`. */
import { existsSync } from 'node:fs';
import { API_VERSION } from '#api/kinds.ts';
import { describeErrors, parseManifest } from '#api/schema/parse.ts';
import { fieldAt, type KubeObject, stringAt } from '#kube/object.ts';
import { type ClusterFiles, clusterFiles, removeFile, writeFile } from '#local/files.ts';
import { ManagementError } from '#management/errors.ts';
import type { Clusters } from '#management/kube.ts';
import {
  type FollowRequest,
  isRunning,
  NO_RECORD,
  readFollowRecord,
  readRequest,
} from './record.ts';
import type { ClusterReference } from './source.ts';

const TYPE = { apiVersion: API_VERSION, kind: 'MemoryCluster' };

/** Throws a {@link ManagementError} if the cluster was never started in this data folder. */
export function findClusterFiles(directory: string, name: string): ClusterFiles {
  const files = clusterFiles(directory, name);
  if (existsSync(files.state)) return files;
  throw new ManagementError(
    'not-found',
    `cluster ${name} not found in ${directory}: check the name and --data`,
  );
}

/** Returns a store that contains only the named cluster. */
export function requestStore(directory: string, name: string): Clusters {
  const files = findClusterFiles(directory, name);
  const client: Clusters['client'] = {
    get: async () => readObject(files, name),
    list: async () => ({ items: [readObject(files, name)] }),
    async merge(_kind, _namespace, _name, patch) {
      const request = requestOf(name, patch);
      if (request === null) removeFile(files.replicator.request);
      else writeFile(files.replicator.request, `${JSON.stringify(request)}\n`);
      return readObject(files, name);
    },
  };
  return { client, namespace: '' };
}

function readObject(files: ClusterFiles, name: string): KubeObject {
  const request = readRequest(files);
  const record = readFollowRecord(files);
  if (record !== NO_RECORD && !isRunning(record)) {
    throw new ManagementError(
      'unavailable',
      `${name} is not running: start "holdfast local" and repeat the command`,
    );
  }
  const annotations =
    request === null
      ? {}
      : { [`holdfast.dev/${request.name}`]: `${request.argument}@${request.token}` };
  const { spec, status: follow, commands } = record;
  return { ...TYPE, metadata: { name, annotations }, spec, status: { follow, commands } };
}

/** Returns null for a patch that withdraws the request. */
function requestOf(cluster: string, patch: object): FollowRequest | null {
  for (const name of ['promote', 'demote']) {
    const value = stringAt(patch, 'metadata', 'annotations', `holdfast.dev/${name}`);
    if (value === '') continue;
    const [argument, token] = value.split('@');
    return { name, argument, token, standby: standbyOf(cluster, patch) };
  }
  return null;
}

function standbyOf(name: string, patch: object): ClusterReference | null {
  const archive = fieldAt(patch, 'spec', 'follow', 'archive') as ClusterReference | undefined;
  if (archive === undefined) return null;
  const parsed = parseManifest(
    'MemoryCluster',
    { ...TYPE, metadata: { name }, spec: { follow: { archive } } },
    { mayExist: true },
  );
  if (!parsed.ok) throw new ManagementError('invalid-argument', describeErrors(parsed.errors));
  return archive;
}
