/** Starts real sources for live migration: standalone, behind Sentinel, or a cluster of three shards. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { vi } from 'vitest';
import { issue, makeCa, writeTls } from '#node/net/testing/certificates.ts';
import type { RedisSourceConfig } from '#protocol/replicator/config.ts';
import type { ServerName } from './oracles.ts';
import { launch, RedisConnection } from './redis-server.ts';

export interface SourceOptions {
  readonly server?: ServerName;
  readonly mode?: 'standalone' | 'sentinel' | 'cluster';
  readonly hasConfigFile?: boolean;
  /** Gives each primary one replica. */
  readonly hasReplicas?: boolean;
  /** The nodes also use TLS among themselves, and require a client certificate. */
  readonly hasTls?: boolean;
  readonly password?: string;
  readonly options?: Readonly<Record<string, string | number>>;
}

export interface SourceNode {
  readonly port: number;
  /** The port of the cluster bus. */
  readonly secondPort: number;
  /** The port for replicas and the replicator. It differs from `port` with TLS. */
  readonly sourcePort: number;
  /** Already authenticated. */
  readonly client: RedisConnection;
  /** Kills the server. */
  stop(): Promise<void>;
}

export interface TestSource {
  readonly config: RedisSourceConfig;
  /** The nodes by their first role, in the order of their slots. */
  readonly primaries: readonly SourceNode[];
  readonly replicas: readonly SourceNode[];
  readonly sentinel: SourceNode | null;
  stop(): Promise<void>;
}

const HOST = '127.0.0.1';
const SLOT_RANGES = ['0 5460', '5461 10922', '10923 16383'];

/** Repeats a command until its reply matches. */
export async function untilReply(node: SourceNode, command: string, reply: RegExp): Promise<void> {
  const matches = async (): Promise<boolean> =>
    reply.test(await node.client.call(...command.split(' ')));
  await vi.waitUntil(matches, { timeout: 60_000, interval: 25 });
}

export async function startSource(options: SourceOptions = {}): Promise<TestSource> {
  const dir = await mkdtemp(join(tmpdir(), 'holdfast-source-'));
  const started: SourceNode[] = [];
  const stop = async (): Promise<void> => {
    await Promise.all(started.map((node) => node.stop()));
    await rm(dir, { recursive: true, force: true });
  };
  try {
    await writeFile(join(dir, 'password'), options.password ?? '');
    await writeFile(join(dir, 'keys'), `test ${'ab'.repeat(32)}\n`);
    if (options.hasTls) writeTls(await issue(await makeCa()), dir);
    const shards = options.mode === 'cluster' ? SLOT_RANGES.length : 1;
    while (started.length < shards * (options.hasReplicas ? 2 : 1))
      started.push(await startNode(options, dir));
    const [primaries, replicas] = [started.slice(0, shards), started.slice(shards)];
    if (options.mode === 'cluster') await formCluster(primaries, replicas);
    else await replicas[0]?.client.call('REPLICAOF', HOST, String(primaries[0].sourcePort));
    for (const node of replicas) await untilReply(node, 'INFO', /master_link_status:up/);
    const sentinel =
      options.mode === 'sentinel' ? await startSentinel(options, dir, primaries[0]) : null;
    if (sentinel !== null) started.push(sentinel);
    return {
      config: configOf(options, dir, sentinel ?? primaries[0]),
      primaries,
      replicas,
      sentinel,
      stop,
    };
  } catch (error) {
    await stop();
    throw error;
  }
}

function configOf(
  { mode, hasTls }: SourceOptions,
  dir: string,
  node: SourceNode,
): RedisSourceConfig {
  const login = { usernameFile: join(dir, 'username'), passwordFile: join(dir, 'password') };
  const [caFile, certFile, keyFile] = ['ca.crt', 'tls.crt', 'tls.key'].map((name) =>
    join(dir, name),
  );
  return {
    kind: 'redis',
    host: HOST,
    port: node.sourcePort,
    login,
    sentinel: mode === 'sentinel' ? { masterName: 'shop', login } : null,
    tls: hasTls ? { caFile, certFile, keyFile, serverName: '' } : null,
    spool: { dir: join(dir, 'spool'), maxBytes: 2 ** 28, keyFile: join(dir, 'keys') },
  };
}

async function startNode(source: SourceOptions, dir: string): Promise<SourceNode> {
  const { server = 'redis-server', password = '' } = source;
  const options = (secondPort: number, tlsPort: number): Record<string, string | number> => ({
    requirepass: password,
    masterauth: password,
    'repl-diskless-sync-delay': 0,
    'repl-backlog-size': '64mb',
    ...(source.mode === 'cluster' && { 'cluster-enabled': 'yes', 'cluster-port': secondPort }),
    ...(source.hasTls && tlsOptions(dir, tlsPort)),
    ...source.options,
  });
  const files = source.hasConfigFile ? [join(await mkdtemp(join(dir, 'node-')), 'redis.conf')] : [];
  for (const file of files) await writeFile(file, '');
  return await withClient(await launch(server, options, files), source);
}

function tlsOptions(dir: string, port: number): Record<string, string | number> {
  return {
    'tls-port': port,
    'tls-cert-file': join(dir, 'tls.crt'),
    'tls-key-file': join(dir, 'tls.key'),
    'tls-ca-cert-file': join(dir, 'ca.crt'),
    'tls-replication': 'yes',
    'tls-cluster': 'yes',
  };
}

export async function startSentinel(
  source: SourceOptions,
  dir: string,
  primary: SourceNode,
): Promise<SourceNode> {
  const { server = 'redis-server', password = '' } = source;
  const file = join(await mkdtemp(join(dir, 'sentinel-')), 'sentinel.conf');
  const login = password === '' ? '' : `sentinel auth-pass shop ${password}\n`;
  await writeFile(file, `sentinel monitor shop ${HOST} ${primary.sourcePort} 1\n${login}`);
  const options = (_: number, tlsPort: number): Record<string, string | number> => ({
    requirepass: password,
    ...(source.hasTls && tlsOptions(dir, tlsPort)),
  });
  return await withClient(await launch(server, options, [file, '--sentinel']), source);
}

async function withClient(
  node: Awaited<ReturnType<typeof launch>>,
  { hasTls, password = '' }: SourceOptions,
): Promise<SourceNode> {
  const client = await RedisConnection.open(node.port);
  if (password !== '') await client.call('AUTH', password);
  return { ...node, sourcePort: hasTls ? node.thirdPort : node.port, client };
}

async function formCluster(primaries: SourceNode[], replicas: SourceNode[]): Promise<void> {
  const nodes = [...primaries, ...replicas];
  for (const [i, { client }] of nodes.entries()) {
    await client.call('CLUSTER', 'SET-CONFIG-EPOCH', String(i + 1));
    if (i < primaries.length)
      await client.call('CLUSTER', 'ADDSLOTSRANGE', ...SLOT_RANGES[i].split(' '));
    for (const { sourcePort, secondPort } of nodes.slice(0, i)) {
      await client.call('CLUSTER', 'MEET', HOST, String(sourcePort), String(secondPort));
    }
  }
  for (const [i, replica] of replicas.entries()) {
    const [, id] = (await primaries[i].client.call('CLUSTER', 'MYID')).split('\r\n');
    await untilReply(replica, `CLUSTER REPLICATE ${id}`, /^\+OK/);
  }
  for (const node of nodes) await untilReply(node, 'CLUSTER INFO', /cluster_state:ok/);
}
