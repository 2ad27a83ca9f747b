/**
 * Maps the cluster's engine (Redis or Valkey) and its `engineVersion`, called the command level here, to the name and
 * full version that clients see.
 */

/** The Redis release reported for each command level. */
const REDIS_RELEASES = {
  '6.2': '6.2.14',
  '7.0': '7.0.15',
  '7.1': '7.1.0',
  '7.2': '7.2.4',
  '7.3': '7.3.0',
} as const;
/** Valkey was forked from Redis 7.2, and always reports that as its Redis version. */
const VALKEY_RELEASE = '7.2.6';

export type CommandLevel = keyof typeof REDIS_RELEASES;

export interface EngineIdentity {
  readonly name: 'redis' | 'valkey';
  /** The engine's own version. */
  readonly version: string;
  /** The compatible Redis version. */
  readonly redisVersion: string;
}

/** Returns true at the command level that adds the commands for expiring hash fields. */
export function hasFieldExpiryCommands({ version }: EngineIdentity): boolean {
  return version === REDIS_RELEASES['7.3'];
}

export function engineOf(name: EngineIdentity['name'], level: CommandLevel): EngineIdentity {
  if (name === 'redis') {
    const version = REDIS_RELEASES[level];
    return { name, version, redisVersion: version };
  }
  const version = level === '7.3' ? REDIS_RELEASES[level] : VALKEY_RELEASE;
  return { name, version, redisVersion: REDIS_RELEASES['7.2'] };
}
