/**
 * Measures the CPU time that `holdfast compare` needs for equal data in Redis and in a local cluster. The keys are 50%
 * strings, 20% hashes, 10% each of lists and sets, and 5% each of sorted sets and streams. A third of them expire.
 * Usage: npm run bench:compare -- [KEYS]
 */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { freePort } from '#base/testing/free-port.ts';
import { type Command, Connection } from '#clients/redis/connection.ts';
import { urlEndpoint } from '#clients/redis/endpoint.ts';
import { LocalCluster } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import { endedChildrenSeconds } from '../measure/process-cpu.ts';

const KEYS = Number(process.argv[2] ?? 1_000_000);
const BATCH_KEYS = 1000;
const LATER_MS = 4_000_000_000_000;
const PROGRAM = join(import.meta.dirname, '../../bin/holdfast');
const MANIFEST = `{apiVersion: holdfast.dev/v1alpha1, kind: MemoryCluster, metadata: {name: shop}, spec: {clusterMode: false,
  numReplicasPerShard: 0, tlsEnabled: false, engineVersion: "7.3", resources: {limits: {memory: 2Gi}}}}`;

function commandsFor(index: number): Command[] {
  const key = `key:${index}`;
  const words = Array.from({ length: 5 }, (_, i) => `item-${index + i}`);
  const kinds: readonly (readonly [share: number, create: Command])[] = [
    [10, ['SET', key, key.padEnd(100, '.')]],
    [14, ['HSET', key, ...words.flatMap((word, i) => [`field${i}`, word])]],
    [16, ['RPUSH', key, ...words]],
    [18, ['SADD', key, ...words]],
    [19, ['ZADD', key, ...words.flatMap((word, i) => [i / 10, word])]],
    [20, ['XADD', key, '1-1', 'field', key]],
  ];
  const [, create] = kinds[kinds.findIndex(([share]) => index % 20 < share)];
  return index % 3 === 0 ? [create, ['PEXPIREAT', key, LATER_MS]] : [create];
}

async function fill(port: number): Promise<void> {
  const address = `127.0.0.1:${port}`;
  const connection = new Connection(await urlEndpoint(`redis://${address}`).open(address), address);
  for (let first = 0; first < KEYS; first += BATCH_KEYS) {
    const length = Math.min(BATCH_KEYS, KEYS - first);
    await connection.callAll(Array.from({ length }, (_, i) => commandsFor(first + i)).flat());
  }
  connection.close();
}

async function cpuSeconds(client: Redis): Promise<number> {
  const times = (await client.info('cpu')).matchAll(/^used_cpu_(?:sys|user):([\d.]+)/gm);
  return times.reduce((sum, [, seconds]) => sum + Number(seconds), 0);
}

async function measure(ports: readonly number[]): Promise<void> {
  const clients = ports.map((port) => new Redis(port, '127.0.0.1').on('error', () => {}));
  const sample = async (): Promise<number[]> => [
    endedChildrenSeconds(),
    ...(await Promise.all(clients.map(cpuSeconds))),
  ];
  try {
    // The first sample waits until Redis listens.
    await sample();
    await Promise.all(ports.map(fill));
    const before = await sample();
    const urls = ports.map((port) => `redis://127.0.0.1:${port}`);
    const { stdout } = await promisify(execFile)(PROGRAM, ['compare', ...urls]);
    const after = await sample();
    console.log(stdout.trim());
    for (const [i, name] of ['holdfast compare', 'Redis source', 'Holdfast target'].entries()) {
      const perMillion = ((after[i] - before[i]) * 1_000_000) / KEYS;
      console.log(`${name}: ${perMillion.toFixed(1)} CPU seconds for each million keys`);
    }
  } finally {
    for (const client of clients) client.disconnect();
  }
}

const directory = mkdtempSync(join(tmpdir(), 'holdfast-compare-'));
const [definition] = defineClusters(parseManifests('bench', MANIFEST));
const cluster = new LocalCluster({ definition, directory, basePort: 0 });
const port = await freePort();
const flags = ['--port', String(port), '--bind', '127.0.0.1', '--save', '', '--dir', directory];
const redis = spawn('redis-server', flags, { stdio: 'ignore' });
const exited = once(redis, 'exit');
try {
  await cluster.start();
  await measure([port, cluster.endpoints[0].port]);
} finally {
  redis.kill();
  await Promise.all([exited, cluster.stop()]);
  rmSync(directory, { recursive: true });
}
