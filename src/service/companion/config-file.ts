/** Reads the configuration of an archiver or a replicator, and detects changes in the files that it names. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as v from 'valibot';
import type { Access, ClusterAccess } from '#protocol/backup/task.ts';

const SEGMENT = v.pipe(v.string(), v.regex(/^[\w-][\w.-]*$/));
const MEMBER = v.object({ memberId: v.string(), host: v.string(), adminPort: v.number() });
const SHARD = v.object({ name: v.pipe(v.string(), v.regex(/^\d{4,}$/)), members: v.array(MEMBER) });

export const COMMON_FIELDS = {
  cluster: v.object({
    name: SEGMENT,
    clusterId: SEGMENT,
    tlsDir: v.string(),
    shards: v.array(SHARD),
  }),
  listen: v.object({ host: v.string(), port: v.number() }),
};

class ConfigError extends Error {
  override readonly name = 'ConfigError';
  readonly code = 'InvalidConfig';
}

/** Returns all fields, including those that the schema does not cover. Throws if the file is missing or invalid. */
export function readConfig(path: string, schema: v.GenericSchema): unknown {
  const text = readFileSync(path, 'utf8');
  const { issues } = v.safeParse(v.pipe(v.string(), v.parseJson(), schema), text);
  if (issues === undefined) return JSON.parse(text);
  const field = v.getDotPath(issues[0]) ?? 'JSON object';
  throw new ConfigError(`the configuration ${path} has no valid ${field}`);
}

export function tlsVersionOf({ tlsDir }: ClusterAccess): string {
  return ['tls.crt', 'tls.key', 'ca.crt'].map((name) => hashOf(join(tlsDir, name))).join();
}

export function storeVersionOf({ store, encryptionKeyFile }: Access): string {
  const files = [encryptionKeyFile, store.kind === 'folder' ? '' : (store.caFile ?? '')];
  return JSON.stringify([store, files.map(hashOf)]);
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
