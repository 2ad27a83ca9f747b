/** Reads the archiver's configuration, and detects changes in the certificates and keys that it names. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as v from 'valibot';
import type { ArchiverConfig } from '#backup/catalog/archiver.ts';
import { ArchiverError } from './errors.ts';

export interface LoadedConfig extends ArchiverConfig {
  /** Changes with the certificates for the members. */
  readonly tlsVersion: string;
  /** Changes with the cluster, the backup location, its CA and the encryption keys. */
  readonly archiveVersion: string;
}

const DURATION = v.pipe(v.number(), v.minValue(1));
const SEGMENT = v.pipe(v.string(), v.regex(/^[\w-][\w.-]*$/));
const MEMBER = v.object({ memberId: v.string(), host: v.string(), adminPort: v.number() });
const SHARD = v.object({ name: v.pipe(v.string(), v.regex(/^\d{4,}$/)), members: v.array(MEMBER) });
/** Covers the fields that decide what the archiver reads, writes and deletes. */
const CONFIG = v.object({
  cluster: v.object({
    name: SEGMENT,
    clusterId: SEGMENT,
    tlsDir: v.string(),
    shards: v.array(SHARD),
  }),
  store: v.object({ kind: v.string() }),
  encryptionKeyFile: v.string(),
  retentionMs: DURATION,
  intervalMs: DURATION,
  baseIntervalMs: DURATION,
  listen: v.object({ host: v.string(), port: v.number() }),
});

/** Throws if the file is missing or invalid. */
export function loadConfig(path: string): LoadedConfig {
  const config = parseConfig(path);
  const { cluster, store, encryptionKeyFile } = config;
  const storeFiles = [encryptionKeyFile, store.kind === 'folder' ? '' : (store.caFile ?? '')];
  return {
    ...config,
    tlsVersion: ['tls.crt', 'tls.key', 'ca.crt']
      .map((name) => hashOf(join(cluster.tlsDir, name)))
      .join(),
    archiveVersion: JSON.stringify([
      cluster.name,
      cluster.clusterId,
      store,
      storeFiles.map(hashOf),
    ]),
  };
}

function parseConfig(path: string): ArchiverConfig {
  const text = readFileSync(path, 'utf8');
  const { issues } = v.safeParse(v.pipe(v.string(), v.parseJson(), CONFIG), text);
  if (issues === undefined) return JSON.parse(text) as ArchiverConfig;
  const field = v.getDotPath(issues[0]) ?? 'JSON object';
  throw new ArchiverError('InvalidConfig', `the configuration ${path} has no valid ${field}`);
}

function hashOf(path: string): string {
  if (path === '') return '';
  try {
    return createHash('sha256').update(readFileSync(path)).digest('hex');
  } catch {
    // The code that uses the file reports the error.
    return 'unreadable';
  }
}
