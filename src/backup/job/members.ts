/** Creates admin API clients for members, using the backup job's certificate. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { NodeClient } from '#clients/admin/client.ts';
import type { ClusterAccess, ShardAccess } from '#protocol/backup/task.ts';

/** Returns a client for each member of the shard, in the same order. */
export function clientsOf(
  { clusterId, tlsDir }: Pick<ClusterAccess, 'clusterId' | 'tlsDir'>,
  { members }: ShardAccess,
): NodeClient[] {
  const read = (name: string): string => readFileSync(join(tlsDir, name), 'utf8');
  const tls = { cert: read('tls.crt'), key: read('tls.key'), ca: read('ca.crt') };
  return members.map(({ host, adminPort }) => {
    return new NodeClient({ host, port: adminPort, clusterId, tls });
  });
}
