/** The checks that precede a copy. */
import { randomUUID } from 'node:crypto';
import type { Client, Sides } from './client/client.ts';
import { RefusedError } from './errors.ts';
import { librariesOf } from './functions.ts';
import { isAbsent } from './values/key.ts';

const PROBE_TTL_MS = 60_000;

export async function isEmpty(client: Client): Promise<boolean> {
  return client.keyCount === 0 && (await librariesOf(client)).size === 0;
}

/** Throws unless the target has the source's databases, accepts writes and is distinct from the source. */
export async function preflight({ source, target }: Sides): Promise<void> {
  const probe = { database: 0, name: `holdfast-copy-probe:${randomUUID()}` };
  for (const database of source.topology.primaries.flatMap(({ databases }) => databases)) {
    await target.key({ ...probe, database })('TYPE');
  }
  // Run IDs do not reveal two proxies, or two members, of one database.
  await target.key(probe)('SET', '', 'PX', PROBE_TTL_MS);
  try {
    if (!(await isAbsent(source.key(probe))))
      throw new RefusedError('the source and the target are the same database');
  } finally {
    await target.key(probe)('UNLINK');
  }
}
