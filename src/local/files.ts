/**
 * Defines the directory layout of a local cluster and writes its files atomically. A file is written under a temporary
 * name, synced and renamed, so a crash leaves either the old or the new version.
 *
 *   DIR/<cluster>/state.json                    ports, settings revision
 *   DIR/<cluster>/problems.json                 problems of the running cluster, for holdfast status
 *   DIR/<cluster>/ca.crt                        CA for clients (TLS only)
 *   DIR/<cluster>/encryption-key                key of spec.storage.encryption
 *   DIR/<cluster>/recover                       a pending recovery request (recovery.ts)
 *   DIR/<cluster>/pki/…                         CA keys and the operator's certificate
 *   DIR/<cluster>/courier/                      tls.crt tls.key ca.crt of backup jobs
 *   DIR/<cluster>/archiver/                     the archiver's configuration, keys and log
 *   DIR/<cluster>/replicator/                   the same for the replicator; its spool; status and requests
 *   DIR/<cluster>/shard-<shard>/identity.json   the bootstrap record; creating it forms the shard
 *   DIR/<cluster>/shard-<shard>/retiring …      marker files for the shard's state (records.ts)
 *   DIR/<cluster>/<member>/data                 the member's data directory
 *   DIR/<cluster>/<member>/data.1 …             data kept after the member was removed
 *   DIR/<cluster>/<member>/tls/{client,peer}    tls.crt tls.key ca.crt
 *   DIR/<cluster>/<member>/node.log             output of the member's processes
 *   DIR/volume.<claim>/                         backups for a volume claim; never a cluster name
 *   DIR/local.objects/                          objects that were created through the AWS gateway
 *   DIR/local.gateway/                          the gateway's key and audit log
 *   DIR/local.jobs/                             task and keys of each running backup job; replayed backups
 *   DIR/local.locks/                            locks of the running processes (lock.ts)
 *   DIR/local.token-key                         the key that signs login tokens
 */
import {
  closeSync,
  existsSync,
  fsyncSync,
  linkSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';

/** Names of the empty marker files next to a shard's bootstrap record. */
export type ShardMark = 'adopted' | 'retiring' | 'retired';

export const clusterFiles = (directory: string, cluster: string) => {
  const root = join(directory, cluster);
  return {
    root,
    state: join(root, 'state.json'),
    problems: join(root, 'problems.json'),
    caForClients: join(root, 'ca.crt'),
    pki: join(root, 'pki'),
    backupJobTls: join(root, 'courier'),
    encryptionKey: join(root, 'encryption-key'),
    removedKeys: join(root, 'encryption-key.removed'),
    recovery: join(root, 'recover'),
    archiver: {
      home: join(root, 'archiver'),
      config: join(root, 'archiver', 'config.json'),
      log: join(root, 'archiver', 'archiver.log'),
    },
    replicator: {
      home: join(root, 'replicator'),
      config: join(root, 'replicator', 'config.json'),
      log: join(root, 'replicator', 'replicator.log'),
      record: join(root, 'replicator', 'status.json'),
      request: join(root, 'replicator', 'request.json'),
      tls: join(root, 'replicator', 'tls'),
      secret: join(root, 'replicator', 'secret'),
      spool: join(root, 'replicator', 'spool'),
      spoolKey: join(root, 'replicator', 'spool-key'),
    },
    identity: (shard: string) => join(root, `shard-${shard}`, 'identity.json'),
    mark: (shard: string, mark: ShardMark) => join(root, `shard-${shard}`, mark),
    member: (name: string) => {
      const home = join(root, name);
      return {
        home,
        data: join(home, 'data'),
        clientTls: join(home, 'tls', 'client'),
        peerTls: join(home, 'tls', 'peer'),
        log: join(home, 'node.log'),
      };
    },
  };
};

/** The files that belong to no cluster. Their names contain a dot, which a cluster's name cannot. */
export const sharedFiles = (directory: string) => ({
  objects: join(directory, 'local.objects'),
  gateway: join(directory, 'local.gateway'),
  jobs: join(directory, 'local.jobs'),
  locks: join(directory, 'local.locks'),
  tokenKey: join(directory, 'local.token-key'),
});

export type ClusterFiles = ReturnType<typeof clusterFiles>;

/** Returns null if the file does not exist. */
export function readText(path: string): string | null {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return null;
    throw error;
  }
}

/** A file that only this program writes is corrupt. */
export class DamagedFileError extends Error {
  override readonly name = 'DamagedFileError';
  readonly code = 'FILE_DAMAGED';

  constructor(path: string, cause: unknown) {
    super(
      `${path} is damaged: restore it from a copy, or start over with another --data directory`,
      {
        cause,
      },
    );
  }
}

/** Returns null if the file does not exist. Throws {@link DamagedFileError} if it is not JSON. */
export function readJson(path: string): unknown {
  const content = readText(path);
  if (content === null) return null;
  try {
    // Some editors add a byte order mark.
    return JSON.parse(content.replace(/^\uFEFF/, ''));
  } catch (cause) {
    throw new DamagedFileError(path, cause);
  }
}

/** Replaces or creates a file, with its directories. Keys are written with `mode` 0o600. */
export function writeFile(path: string, content: string, mode = 0o644): void {
  renameSync(writeBeside(path, content, mode), path);
  syncDirectory(dirname(path));
}

/** Creates a file. Returns false and changes nothing if it already exists. */
export function createFile(path: string, content: string, mode = 0o644): boolean {
  const beside = writeBeside(path, content, mode);
  try {
    linkSync(beside, path);
    syncDirectory(dirname(path));
    return true;
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'EEXIST') return false;
    throw error;
  } finally {
    rmSync(beside, { force: true });
  }
}

/** Durably deletes a file, if it exists. */
export function removeFile(path: string): void {
  rmSync(path, { force: true });
  if (existsSync(dirname(path))) syncDirectory(dirname(path));
}

/** Deletes a folder if it exists and is empty. */
export function removeIfEmpty(folder: string): void {
  if (existsSync(folder) && readdirSync(folder).length === 0) rmdirSync(folder);
}

/** Deletes the named files with their temporary versions, and then the folder if it is empty. */
export function removeNamed(folder: string, names: readonly string[]): void {
  for (const name of existsSync(folder) ? readdirSync(folder) : []) {
    if (names.includes(name.replace(/\.\d+\.tmp$/, ''))) rmSync(join(folder, name));
  }
  removeIfEmpty(folder);
}

function writeBeside(path: string, content: string, mode: number): string {
  mkdirSync(dirname(path), { recursive: true });
  const beside = `${path}.${process.pid}.tmp`;
  const file = openSync(beside, 'w', mode);
  try {
    writeFileSync(file, content);
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
  return beside;
}

function syncDirectory(path: string): void {
  const directory = openSync(path, 'r');
  try {
    fsyncSync(directory);
  } finally {
    closeSync(directory);
  }
}
