/**
 * Maps the cluster's engine (Redis or Valkey) and its `engineVersion` to the name and full version that clients see.
 */
import { type EngineVersion, isAtLeast } from '#base/engine-version.ts';

const REDIS_RELEASES: Readonly<Record<EngineVersion, string>> = {
  '6.2': '6.2.14',
  '7.0': '7.0.15',
  '7.1': '7.1.0',
  '7.2': '7.2.4',
  '7.3': '7.3.0',
  '7.4': '7.4.0',
  '8.0': '8.0.0',
};
/** Valkey was forked from Redis 7.2, and always reports that as its Redis version. */
const VALKEY_RELEASE = '7.2.6';

export interface EngineIdentity {
  readonly name: 'redis' | 'valkey';
  /** The engine's own version. */
  readonly version: string;
  /** The compatible Redis version. */
  readonly redisVersion: string;
}

export function engineOf(name: EngineIdentity['name'], level: EngineVersion): EngineIdentity {
  if (name === 'redis') {
    const version = REDIS_RELEASES[level];
    return { name, version, redisVersion: version };
  }
  const version = isAtLeast(level, '7.3') ? REDIS_RELEASES[level] : VALKEY_RELEASE;
  return { name, version, redisVersion: REDIS_RELEASES['7.2'] };
}
