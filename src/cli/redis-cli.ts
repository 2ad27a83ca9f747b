/**
 * The line that people paste into a shell to reach a cluster. It works as it is printed, in any folder, and holds
 * no password: redis-cli asks for it.
 */
import { resolve } from 'node:path';
import { DEFAULT_USER } from '#node/acl/users.ts';
import type { LocalCluster } from '#local/cluster.ts';

/** How to connect with redis-cli, as who can: `default` before others. */
export function redisCli({
  endpoints,
  clusterMode,
  ca,
  caFile,
  users,
}: Pick<LocalCluster, 'endpoints' | 'clusterMode' | 'ca' | 'caFile' | 'users'>): string {
  const admitted = users.filter(({ on }) => on);
  const user = admitted.find(({ name }) => name === DEFAULT_USER) ?? admitted.at(0);
  if (user === undefined)
    return 'nobody can log in: the ACL has no User whose access string says on';
  const words = ['redis-cli', ...(clusterMode ? ['-c'] : []), '-p', String(endpoints[0].port)];
  if (ca !== null) words.push('--tls', '--cacert', resolve(caFile));
  if (user.name !== DEFAULT_USER) words.push('--user', user.name);
  if (!user.noPassword) words.push('--askpass');
  // redis-cli says who it is only together with a password; any will do
  else if (user.name !== DEFAULT_USER) words.push('--pass', '', '--no-auth-warning');
  return words.map(quoted).join(' ');
}

/** A word for a POSIX shell. */
function quoted(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
}
