/**
 * Finds the servers whose replies the conformance tests compare with Holdfast's. Only one version of each is accepted,
 * because `differences.ts` lists how that version differs from Redis 7.2. Other versions on PATH are ignored.
 */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';

/** Redis 7.0 and Valkey 8.0. Behavior that both share is also that of Redis 7.2. */
export type OracleName = 'redis-server' | 'valkey-server';

/**
 * The servers that `bin/setup --conda` installs: the version that Holdfast reports, and the current Redis and Valkey.
 * They are the references for behavior that the two oracles lack or disagree on, and for files and payloads.
 */
export type CondaServerName = 'redis-7.2' | 'redis-8.8' | 'valkey-9.1';

export type ServerName = OracleName | CondaServerName;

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

function findCondaServer(name: CondaServerName, program: OracleName): string | null {
  const path = join(import.meta.dirname, '../../node_modules/.servers', name, 'bin', program);
  return existsSync(path) ? path : null;
}

const PROGRAMS: Readonly<Record<ServerName, string | null>> = {
  'redis-server': findOracle('redis-server'),
  'valkey-server': findOracle('valkey-server'),
  'redis-7.2': findCondaServer('redis-7.2', 'redis-server'),
  'redis-8.8': findCondaServer('redis-8.8', 'redis-server'),
  'valkey-9.1': findCondaServer('valkey-9.1', 'valkey-server'),
};

/** Whether a server is installed. CI installs all of them; elsewhere, a test that needs a missing one is skipped. */
export function hasServer(name: ServerName): boolean {
  return PROGRAMS[name] !== null;
}

/** The oracles to compare with. Valkey is optional outside CI; without Redis the tests fail. */
export const ORACLES = (['redis-server', 'valkey-server'] as const).filter(
  (name) => name === 'redis-server' || PROGRAMS[name] !== null,
);

/** The path of a server's program. */
export function oracleProgram(name: ServerName): string {
  const program = PROGRAMS[name];
  if (program !== null) return program;
  throw new Error(`the required version of ${name} is not installed; run sh bin/setup --test`);
}
