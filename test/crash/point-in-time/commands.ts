/** Writes manifests and runs `holdfast` commands for the point-in-time tests. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { onTestFinished } from 'vitest';
import { API_VERSION } from '#api/kinds.ts';
import { choosePorts } from '#local/ports.ts';

const CLI = join(process.env['HOLDFAST_PROGRAMS'] ?? '', 'cli/main.js');

export const PATIENTLY = { timeout: 120_000 };
export const ARCHIVED = { pointInTimeRecovery: { retentionDays: 1, intervalSeconds: 1 } };

/** Writes the manifest of a cluster and its Secrets, and returns the path. */
export function writeManifest(
  folder: string,
  name: string,
  spec: object,
  secrets: Readonly<Record<string, object>> = {},
): string {
  const path = join(folder, `${name}.json`);
  const items = [
    {
      apiVersion: API_VERSION,
      kind: 'MemoryCluster',
      metadata: { name },
      spec: { tlsEnabled: false, ...spec },
    },
    ...Object.entries(secrets).map(([name, stringData]) => ({
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name },
      stringData,
    })),
  ];
  writeFileSync(path, JSON.stringify({ kind: 'List', items }));
  return path;
}

export async function holdfast(...args: string[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, [CLI, ...args])).stdout;
}

/** Runs `holdfast restore` for a cluster of one shard until the test ends. Resolves when the cluster serves. */
export async function serveRestored(
  ...args: string[]
): Promise<{ readonly port: number; readonly output: string }> {
  const [{ client: port }] = await choosePorts(['data', 'log', 'log'], 0);
  const child = spawn(process.execPath, [CLI, 'restore', ...args, '--base-port', `${port}`], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const exited = once(child, 'exit');
  onTestFinished(async () => {
    child.kill('SIGTERM');
    await exited;
  }, PATIENTLY.timeout);
  let output = '';
  for await (const chunk of child.stdout.iterator({ destroyOnReturn: false })) {
    output += String(chunk);
    if (output.includes('Running until Ctrl-C')) return { port, output };
  }
  throw new Error(`the restore failed:\n${output}`);
}
