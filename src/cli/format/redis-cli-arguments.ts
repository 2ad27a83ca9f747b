/** Builds the arguments for running redis-cli inside a member's pod. */

export interface Login {
  /** '' connects as `default`. */
  readonly user: string;
  /** Null if the user has no password or it could not be read. */
  readonly password: string | null;
  /** True if redis-cli must prompt for the password. */
  readonly asks: boolean;
}

export interface Connection {
  readonly port: number;
  readonly clusterMode: boolean;
  /** '' without TLS. */
  readonly caFile: string;
  readonly login: Login;
}

export function redisCliArguments({ port, clusterMode, caFile, login }: Connection): string[] {
  const { user, password, asks } = login;
  const args = ['-p', String(port)];
  if (clusterMode) args.push('-c');
  if (caFile !== '') args.push('--tls', '--cacert', caFile);
  if (user === '' || user === 'default') return asks ? [...args, '--askpass'] : args;
  args.push('--user', user);
  if (asks) args.push('--askpass');
  // redis-cli sends the user name only with a password. A user without a password accepts any.
  else if (password === null) args.push('--pass', '', '--no-auth-warning');
  return args;
}
