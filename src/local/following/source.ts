/** Resolves `spec.follow` with its Secrets, and writes and deletes the files that the replicator needs for it. */
import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { archiveLocation, type RedisSource } from '#api/follow/spec.ts';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import {
  archiveLocationOf,
  grantAccess,
  grantRecordAccess,
  RECORD_PREFIX,
  type ResolvedLocation,
  resolveLocation,
} from '#local/backups/location.ts';
import {
  type ClusterFiles,
  createFile,
  removeIfEmpty,
  removeNamed,
  writeFile,
} from '#local/files.ts';
import type { Manifests } from '#local/manifest/manifest.ts';
import { redisConfig, spoolBytes } from '#control/resources/replicator.ts';
import type { ReplicatorConfig } from '#protocol/replicator/config.ts';

const SECRET_KEYS = [
  'username',
  'password',
  'ca.crt',
  'tls.crt',
  'tls.key',
  'sentinel-username',
  'sentinel-password',
];
const SPOOL_FILE = /\.(?:spool|json)(?:\.tmp)?$/;

export interface ClusterReference {
  readonly clusterName: string;
  readonly clusterId: string;
}

export type ResolvedSource =
  | {
      readonly kind: 'redis';
      readonly redis: RedisSource;
      readonly secret: Readonly<Record<string, string>>;
      readonly spoolBytes: number;
    }
  | ({ readonly kind: 'archive'; readonly location: ResolvedLocation } & ClusterReference);

export interface SourceAccess extends Pick<ReplicatorConfig, 'source'> {
  readonly env: Readonly<Record<string, string>>;
}

/** Returns null if `spec.follow` is not set. */
export function resolveSource(
  spec: MemoryClusterSpec,
  secrets: Manifests['secrets'],
  problem: (text: string) => void,
): ResolvedSource | null {
  const { redis, archive } = spec.follow ?? {};
  if (redis !== undefined) {
    const secret = readSecret(redis.secretName, secrets, (text) =>
      problem(`follow.redis.secretName: ${text}`),
    );
    return { kind: 'redis', redis, secret, spoolBytes: spoolBytes(spec, redis) };
  }
  if (archive === undefined) return null;
  const { clusterName, clusterId } = archive;
  const backups = archiveLocation(archive, archiveLocationOf(spec));
  const location = resolveLocation(backups, secrets, (text) => problem(`follow.archive.${text}`));
  return { kind: 'archive', clusterName, clusterId, location };
}

function readSecret(
  name: string,
  secrets: Manifests['secrets'],
  problem: (text: string) => void,
): Record<string, string> {
  if (name === '') return {};
  const secret = secrets.get(name);
  const entries = [...(secret?.data ?? [])].filter(([key]) => SECRET_KEYS.includes(key));
  if (secret === undefined) problem(`Secret ${name} is not in the manifests [SecretNotFound]`);
  else if (entries.length === 0)
    problem(`Secret ${name} has none of the keys ${SECRET_KEYS.join(', ')} [SecretInvalid]`);
  return Object.fromEntries(entries.map(([key, bytes]) => [key, new TextDecoder().decode(bytes)]));
}

/**
 * Replaces the stored credentials. The spool keeps its key.
 * @param own see `ownStore` of the configuration.
 */
export function grantSource(
  source: ResolvedSource,
  own: ResolvedLocation | null,
  files: ClusterFiles,
): SourceAccess {
  const { secret, spool, spoolKey } = files.replicator;
  removeCredentials(files);
  if (source.kind === 'archive') {
    const { location, ...cluster } = source;
    const { access, env } = grantAccess(location, dirname(files.root), secret);
    const record = grantRecordAccess(own, dirname(files.root), secret);
    return {
      source: { ...cluster, ...access, ...(record.store && { ownStore: record.store }) },
      env: { ...env, ...record.env },
    };
  }
  for (const [key, value] of Object.entries(source.secret))
    writeFile(join(secret, key), value, 0o600);
  createFile(spoolKey, `spool ${randomBytes(32).toString('hex')}\n`, 0o600);
  const spoolConfig = { dir: spool, maxBytes: source.spoolBytes, keyFile: spoolKey };
  return { source: redisConfig(source.redis, secret, spoolConfig), env: {} };
}

/** Deletes the credentials and the spool. Files that Holdfast did not write stay. */
export function removeSource(files: ClusterFiles): void {
  removeCredentials(files);
  removeSpool(files.replicator.spool);
  rmSync(files.replicator.spoolKey, { force: true });
}

function removeCredentials(files: ClusterFiles): void {
  removeNamed(files.replicator.secret, [...SECRET_KEYS, 'key', `${RECORD_PREFIX}ca.crt`]);
}

function removeSpool(folder: string): void {
  if (!existsSync(folder)) return;
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) removeSpool(path);
    else if (SPOOL_FILE.test(entry.name)) rmSync(path);
  }
  removeIfEmpty(folder);
}
