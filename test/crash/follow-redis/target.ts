/** Starts local clusters that follow a source, and runs the CLI on them. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { onTestFinished } from 'vitest';
import { API_VERSION } from '#api/kinds.ts';
import { LocalCluster } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { clusterFiles, readText } from '#local/files.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import { RedisConnection } from '../../conformance/redis-server.ts';

export const IS_FULL = process.env['FOLLOW_FULL'] === '1';
export const PATIENTLY = { timeout: 60_000, interval: 25 };
export const PASSWORD = 'password-of-the-source';
export const SECRET = {
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name: 'source' },
  stringData: { password: PASSWORD, 'sentinel-password': PASSWORD },
};

export function dataFolder(): string {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-follow-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

export function clusterObject(name: string, spec: object) {
  const defaults = { aclName: 'open-access', tlsEnabled: false, numReplicasPerShard: 0 };
  return {
    apiVersion: API_VERSION,
    kind: 'MemoryCluster',
    metadata: { name },
    spec: { ...defaults, ...spec },
  };
}

/** The cluster is not started. If the test fails, its events and the end of the replicator's log are printed. */
export function localCluster(directory: string, name: string, spec: object): LocalCluster {
  const list = { kind: 'List', items: [SECRET, clusterObject(name, spec)] };
  const [definition] = defineClusters(parseManifests(name, JSON.stringify(list)));
  const messages: string[] = [];
  const cluster = new LocalCluster({
    definition,
    directory,
    freePortsFrom: 0,
    onEvent: (event) => {
      if ('message' in event) messages.push(`${name}: ${event.message}`);
    },
  });
  onTestFinished(async ({ task }) => {
    await cluster.stop();
    if (task.result?.state !== 'fail') return;
    const log = readText(clusterFiles(directory, name).replicator.log) ?? '';
    console.log([...messages, log.slice(-3000)].join('\n'));
  }, PATIENTLY.timeout);
  return cluster;
}

export async function holdfast(directory: string, ...args: string[]): Promise<string> {
  const main = join(process.env['HOLDFAST_PROGRAMS'] ?? '', 'cli/main.js');
  const running = promisify(execFile)(process.execPath, [main, ...args, '--data', directory]);
  const { stdout } = await running.catch((error: Error & { stdout: string }) => {
    // `status` prints the reason for its exit code to standard output.
    throw new Error(`${error.stdout}${error.message}`, { cause: error });
  });
  return stdout;
}

/** Returns the reply in RESP. */
export async function call(port: number, ...command: string[]): Promise<string> {
  const connection = await RedisConnection.open(port);
  try {
    return await connection.call(...command);
  } finally {
    connection.close();
  }
}
