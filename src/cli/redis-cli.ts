/**
 * Builds the redis-cli command that local mode prints for connecting to a cluster. The command works from any folder
 * and contains no password: redis-cli prompts for it.
 */
import { resolve } from 'node:path';
import { shellWord } from '#base/shell-word.ts';
import type { LocalCluster } from '#local/cluster.ts';
import { DEFAULT_USER } from '#protocol/acl/users.ts';

/** Logs in as `default` if that user is enabled, and otherwise as the first enabled user. */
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
    return 'no client can log in: the ACL has no User with "on" in its access string';
  const args = ['redis-cli', ...(clusterMode ? ['-c'] : []), '-p', String(endpoints[0].port)];
  if (ca !== null) args.push('--tls', '--cacert', resolve(caFile));
  if (user.name !== DEFAULT_USER) args.push('--user', user.name);
  if (!user.noPassword) args.push('--askpass');
  // redis-cli sends the user name only with a password. A user without a password accepts any.
  else if (user.name !== DEFAULT_USER) args.push('--pass', '', '--no-auth-warning');
  return args.map(shellWord).join(' ');
}
