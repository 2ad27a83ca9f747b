/**
 * Finds the servers whose replies the conformance tests compare with Holdfast's. Only one version of each is accepted,
 * because `differences.ts` lists how that version differs from Redis 7.2. Other versions on PATH are ignored.
 */
import { spawnSync } from 'node:child_process';
import { delimiter, join } from 'node:path';

/** Redis 7.0 and Valkey 8.0. Behavior that both share is also that of Redis 7.2. */
export type OracleName = 'redis-server' | 'valkey-server';

/** The required prefix of the output of `--version`. `bin/setup` checks the same prefixes. */
const VERSIONS: Readonly<Record<OracleName, string>> = {
  'redis-server': 'Redis server v=7.0.',
  'valkey-server': 'Valkey server v=8.0.',
};

/** Returns the first program in the folders of `path` that has the oracle's version, or null. */
export function findOracle(name: OracleName, path = process.env['PATH'] ?? ''): string | null {
  const isOracle = (program: string): boolean =>
    String(spawnSync(program, ['--version']).stdout).startsWith(VERSIONS[name]);
  return (
    path
      .split(delimiter)
      .map((folder) => join(folder, name))
      .find(isOracle) ?? null
  );
}

const PROGRAMS: Readonly<Record<OracleName, string | null>> = {
  'redis-server': findOracle('redis-server'),
  'valkey-server': findOracle('valkey-server'),
};

/** The oracles to compare with. Valkey is optional outside CI; without Redis the tests fail. */
export const ORACLES = (['redis-server', 'valkey-server'] as const).filter(
  (name) => name === 'redis-server' || PROGRAMS[name] !== null,
);

/** The path of an oracle's program. */
export function oracleProgram(name: OracleName): string {
  const program = PROGRAMS[name];
  if (program !== null) return program;
  throw new Error(`no ${name} on PATH reports "${VERSIONS[name]}…"; run sh bin/setup --test`);
}
