/**
 * Creates and deletes the folder of a cluster for the control plane.
 *
 * Invariant: the cluster ID in the state file identifies the folder's owner, so that file is written first and deleted
 * last. A stored cluster never uses or deletes the data of another cluster with the same name.
 */
import { readdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { MemoryCluster } from '#api/kinds.ts';
import { type ClusterFiles, removeFile, removeIfEmpty, removeNamed } from '#local/files.ts';
import { removeSource } from '#local/following/source.ts';
import { isFree } from '#local/ports.ts';
import { removeMember } from '#local/processes.ts';
import { existingMembers, readRecords, wasFormed } from '#local/records.ts';
import { readState, saveState, storedPorts } from '#local/state.ts';
import { parseMemberName } from '#control/topology/members.ts';

const EXIT_WITHIN_MS = 10_000;
const POLL_INTERVAL_MS = 100;

/** True if the cluster created or adopted the folder. */
export function ownsFolder(
  files: ClusterFiles,
  { metadata, spec, status }: MemoryCluster,
): boolean {
  const id = readState(files)?.clusterId;
  return (
    id !== undefined && [metadata.uid, spec.storage.adoptClusterId, status?.clusterId].includes(id)
  );
}

/**
 * Prepares the folder for a start. Resolves to true if the cluster must be restored; the members of an interrupted
 * restore are discarded.
 * @param adoptsAny true for a cluster from a manifest, which is identified by its name alone.
 * @param hasBackup true if a new cluster would be restored from a backup.
 */
export async function claimFolder(
  files: ClusterFiles,
  object: MemoryCluster,
  { adoptsAny, hasBackup }: { readonly adoptsAny: boolean; readonly hasBackup: boolean },
): Promise<boolean> {
  const { name, uid = '' } = object.metadata;
  const state = readState(files);
  const [records, members] = [readRecords(files), existingMembers(files, name)];
  if (state === null && records.length + members.length === 0) {
    saveState(files, { clusterId: uid, ports: {}, settings: null, fromBackup: hasBackup });
    return hasBackup;
  }
  if (!adoptsAny && !ownsFolder(files, object)) {
    throw new Error(
      `${files.root} has the data of another cluster with this name: move that folder, or choose another name`,
    );
  }
  await untilMembersExit(files);
  if (state === null || state.served === true) return false;
  // An earlier start may have failed before it formed a shard.
  const isUnformed = records.length === 0 && !members.some((one) => wasFormed(files, one.name));
  if (state.fromBackup !== true && !(hasBackup && isUnformed)) return false;
  if (adoptsAny && !hasBackup) {
    // The members have their initial snapshots before any shard is formed.
    if (records.length >= object.spec.numShards) return false;
    throw new Error(
      `the restore of ${name} was interrupted: delete ${files.root}, and repeat the restore or start with an empty cluster`,
    );
  }
  saveState(files, { ...state, fromBackup: true });
  removeShards(files, name);
  return hasBackup;
}

/** Makes a cluster choose new ports if it shares one with another cluster, because they ran separately before. */
export function releaseSharedPorts(files: ClusterFiles, clusters: readonly ClusterFiles[]): void {
  const taken = new Set(clusters.filter(({ root }) => root !== files.root).flatMap(storedPorts));
  const state = readState(files);
  if (state !== null && storedPorts(files).some((port) => taken.has(port))) {
    saveState(files, { ...state, ports: {} });
  }
}

/** Deletes the files that Holdfast wrote. Other files and the archived data of removed members stay. */
export async function removeFolder(files: ClusterFiles, cluster: string): Promise<void> {
  await untilMembersExit(files);
  removeShards(files, cluster);
  const pairs = ['peer-ca', 'client-ca', 'operator'].flatMap((name) => [
    `${name}.crt`,
    `${name}.key`,
  ]);
  removeNamed(files.pki, pairs);
  removeNamed(files.backupJobTls, ['tls.crt', 'tls.key', 'ca.crt']);
  removeNamed(files.archiver.home, ['config.json', 'archiver.log', 'key', 'ca.crt']);
  removeSource(files);
  removeNamed(files.replicator.tls, ['tls.crt', 'tls.key', 'ca.crt']);
  removeNamed(files.replicator.home, [
    'config.json',
    'replicator.log',
    'status.json',
    'request.json',
  ]);
  for (const path of [
    files.caForClients,
    files.encryptionKey,
    files.removedKeys,
    files.recovery,
    files.problems,
    files.state,
  ]) {
    removeFile(path);
  }
  removeIfEmpty(files.root);
}

function removeShards(files: ClusterFiles, cluster: string): void {
  for (const name of readdirSync(files.root)) {
    const shard = /^shard-(\d+)$/.exec(name)?.[1];
    if (parseMemberName(name)?.cluster === cluster) removeMember(files.member(name));
    else if (shard !== undefined) {
      removeNamed(dirname(files.identity(shard)), [
        'identity.json',
        'adopted',
        'retiring',
        'retired',
      ]);
    }
  }
}

/** The members of a killed process need a moment to exit. The wait is limited: another program may use a port. */
async function untilMembersExit(files: ClusterFiles): Promise<void> {
  const deadlineMs = performance.now() + EXIT_WITHIN_MS;
  for (const port of storedPorts(files)) {
    while (!(await isFree(port)) && performance.now() < deadlineMs) await sleep(POLL_INTERVAL_MS);
  }
}
