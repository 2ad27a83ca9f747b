/** Lists the values of `spec.engineVersion`, which selects the Redis version that clients see. */

/** Oldest first. */
export const ENGINE_VERSIONS = ['6.2', '7.0', '7.1', '7.2', '7.3', '7.4', '8.0'] as const;
export const NEWEST_ENGINE_VERSION = '8.0';

export type EngineVersion = (typeof ENGINE_VERSIONS)[number];

/** Compares the major and minor numbers. `version` may have a patch number, or come from a later release. */
export function isAtLeast(version: string, least: EngineVersion): boolean {
  // Each number has one digit, so the strings have the order of the versions.
  return version >= least;
}
