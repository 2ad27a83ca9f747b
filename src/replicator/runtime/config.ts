/** Reads the replicator's configuration. */
import * as v from 'valibot';
import {
  COMMON_FIELDS,
  readConfig,
  storeVersionOf,
  tlsVersionOf,
} from '#service/companion/config-file.ts';
import type { ReplicatorConfig } from '#protocol/replicator/config.ts';

export interface LoadedConfig extends ReplicatorConfig {
  /** Changes with the certificates for the members. */
  readonly tlsVersion: string;
  /** Changes if the source must be opened again. */
  readonly sourceVersion: string;
}

const CONFIG = v.object({
  ...COMMON_FIELDS,
  stage: v.picklist(['check', 'seed', 'demote', 'follow']),
  epoch: v.pipe(v.number(), v.safeInteger(), v.minValue(1)),
  source: v.variant('kind', [
    v.object({ kind: v.literal('redis'), host: v.string(), port: v.number() }),
    v.object({ kind: v.literal('archive'), store: v.object({ kind: v.string() }) }),
  ]),
  clusterMode: v.boolean(),
  maxmemoryBytes: v.number(),
  maxResidentBytes: v.optional(v.number()),
});

/** Throws if the file is missing or invalid. */
export function loadConfig(path: string): LoadedConfig {
  const config = readConfig(path, CONFIG) as ReplicatorConfig;
  const { cluster, epoch, source } = config;
  const layout = cluster.shards.map(({ name, slots }) => [name, slots]);
  const store = source.kind === 'archive' ? storeVersionOf(source) : '';
  return {
    ...config,
    tlsVersion: tlsVersionOf(cluster),
    sourceVersion: JSON.stringify([cluster.clusterId, epoch, layout, source, store]),
  };
}
