/** Reads the archiver's configuration, and detects changes in the certificates and keys that it names. */
import * as v from 'valibot';
import type { ArchiverConfig } from '#protocol/backup/archiver.ts';
import {
  COMMON_FIELDS,
  readConfig,
  storeVersionOf,
  tlsVersionOf,
} from '#service/companion/config-file.ts';

export interface LoadedConfig extends ArchiverConfig {
  /** Changes with the certificates for the members. */
  readonly tlsVersion: string;
  /** Changes with the cluster, the backup location, its CA and the encryption keys. */
  readonly archiveVersion: string;
}

const DURATION = v.pipe(v.number(), v.minValue(1));
/** Covers the fields that decide what the archiver reads, writes and deletes. */
const CONFIG = v.object({
  ...COMMON_FIELDS,
  store: v.object({ kind: v.string() }),
  encryptionKeyFile: v.string(),
  retentionMs: DURATION,
  intervalMs: DURATION,
  baseIntervalMs: DURATION,
});

/** Throws if the file is missing or invalid. */
export function loadConfig(path: string): LoadedConfig {
  const config = readConfig(path, CONFIG) as ArchiverConfig;
  const { cluster } = config;
  return {
    ...config,
    tlsVersion: tlsVersionOf(cluster),
    archiveVersion: JSON.stringify([cluster.name, cluster.clusterId, storeVersionOf(config)]),
  };
}
