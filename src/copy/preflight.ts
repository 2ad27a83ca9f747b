/** The checks that precede a copy. */
import { randomUUID } from 'node:crypto';
import { quote } from '#base/printable.ts';
import type { Client, Sides } from './client/client.ts';
import { hasCode, RefusedError } from '#clients/redis/errors.ts';
import { librariesOf } from './functions.ts';
import { hasKeys } from './scan.ts';
import { isAbsent } from './values/key.ts';

const PROBE_TTL_MS = 60_000;
const MAX_NAMED = 3;

/** Names the keys and function libraries of a side, or returns null if it has none. */
export async function describeContent(client: Client): Promise<string | null> {
  const keyCount = (await hasKeys(client)) ? client.keyCount : 0;
  const libraries = [...(await librariesOf(client)).keys()];
  const parts = libraries.slice(0, MAX_NAMED).map((name) => `function library ${quote(name)}`);
  if (libraries.length > MAX_NAMED) parts.push(`${libraries.length - MAX_NAMED} more libraries`);
  if (keyCount > 0) parts.unshift(keyCount === 1 ? '1 key' : `${keyCount} keys`);
  return parts.length === 0 ? null : parts.join(', ');
}

/** Throws unless the target has the source's databases, accepts writes and is distinct from the source. */
export async function preflight({ source, target }: Sides): Promise<void> {
  const probe = { database: 0, name: `holdfast-copy-probe:${randomUUID()}` };
  for (const database of source.topology.primaries.flatMap(({ databases }) => databases)) {
    await target.key({ ...probe, database })('TYPE');
  }
  // Run IDs do not reveal two proxies, or two members, of one database.
  await target
    .key(probe)('SET', '', 'PX', PROBE_TTL_MS)
    .catch((error: unknown) => {
      if (!hasCode(error, 'NOREPLICAS')) throw error;
      throw new RefusedError(
        `${target.endpoint.label} is fenced or lacks replicas: revoke the access of the application, and then lower min-replicas-to-write`,
      );
    });
  try {
    if (!(await isAbsent(source.key(probe))))
      throw new RefusedError('the source and the target are the same database');
  } finally {
    await target.key(probe)('UNLINK');
  }
}
