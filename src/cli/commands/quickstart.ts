/**
 * `holdfast quickstart`: starts a local cluster and demonstrates durability. It writes a key, kills the primary with
 * SIGKILL and reads the key back. Unless `--once` is set, the cluster and its console run until Ctrl-C. The data is
 * then deleted.
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { styleText } from 'node:util';
import type { Cluster, Redis } from 'ioredis';
import { PACKAGE_ROOT } from '#cli/package-root.ts';
import { redisCli } from '#cli/redis-cli.ts';
import { CommandError, type Subcommand, UsageError } from '#cli/subcommand.ts';
import { memberLines, seconds, untilInterrupted } from '#cli/terminal.ts';
import { errorMessage } from '#kube/errors.ts';
import type { LocalCluster } from '#local/cluster.ts';
import type { LocalControlPlane } from '#local/control-plane/control-plane.ts';
import { loadManifests } from '#local/manifest/manifest.ts';
import { choosePorts, LOOPBACK, PortError } from '#local/ports.ts';

export const quickstart: Subcommand = {
  group: 'local',
  summary: 'Start a demo cluster and show that it survives a crash',
  synopsis: 'quickstart [--plain] [--once]',
  description: [
    'Start a cluster on this machine, write a key, kill the primary and read the key back. The cluster then runs, with a web console, until you press Ctrl-C. Its data is deleted when it stops.',
  ],
  examples: ['quickstart', 'quickstart --plain --once'],
  options: {
    once: { type: 'boolean', help: 'Stop right after the demonstration.' },
    plain: {
      type: 'boolean',
      help: 'Use standalone mode, for clients without Redis Cluster support.',
    },
  },
  async run({ once = false, plain = false }, operands) {
    if (operands.length > 0)
      throw new UsageError(
        'quickstart accepts no arguments: to run a manifest, use "holdfast local"',
      );
    await runDemo(plain === true ? 'plain.yaml' : 'quickstart.yaml', once === true);
  },
};

const EXAMPLES = join(PACKAGE_ROOT, 'examples');
/** Tried in order, because a Redis server may already be using the default port. */
const BASE_PORTS = [6379, 7379, 0];
const SHARD = '0001';

const bold = (text: string): string => styleText('bold', text);
const green = (text: string): string => styleText('green', text);
const red = (text: string): string => styleText('red', text);

function print(text = ''): void {
  console.log(text === '' ? '' : `  ${text}`);
}

async function firstFreeBase(): Promise<number> {
  for (const base of BASE_PORTS) {
    try {
      await choosePorts(['data', 'data', 'log'], base);
      return base;
    } catch (error) {
      if (!(error instanceof PortError)) throw error;
    }
  }
  return 0;
}

interface Demo {
  readonly plane: LocalControlPlane;
  /** Resolves when the first cluster serves. */
  readonly ready: Promise<LocalCluster>;
}

async function openDemo(directory: string): Promise<Demo> {
  // Loaded on demand, so that other subcommands start faster.
  const { LocalControlPlane } = await import('#local/control-plane/control-plane.ts');
  const { promise: ready, resolve, reject } = Promise.withResolvers<LocalCluster>();
  const plane = await LocalControlPlane.open({
    directory,
    basePort: await firstFreeBase(),
    onEvent: (_subject, event) => {
      if (event.type === 'ready') resolve(event.cluster);
      if (event.type === 'start-failed') reject(new CommandError(event.message));
    },
  });
  return { plane, ready };
}

/** Stores a copy of the manifest's cluster, so that the console can change it. */
async function start({ plane, ready }: Demo, manifest: string): Promise<LocalCluster> {
  const startedAtMs = performance.now();
  print(
    `Starting ${bold(`examples/${manifest}`)}: a primary, a replica and a log member, with TLS.`,
  );
  const [object] = loadManifests([join(EXAMPLES, manifest)]).clusters.values();
  plane.store.add({ ...object, spec: { ...object.spec, backups: plane.backups } });
  const cluster = await ready;
  print(`${green('Ready')} after ${seconds(performance.now() - startedAtMs)}.`);
  print();
  for (const line of await memberLines(cluster)) print(`  ${line}`);
  return cluster;
}

function explainConnecting(cluster: LocalCluster): void {
  const [{ port }] = cluster.endpoints;
  print();
  print(bold('Connect with redis-cli'));
  print(`  ${redisCli(cluster)}`);
  print();
  print(bold('or from a program'));
  const [kind, made] = cluster.clusterMode
    ? ['Cluster', `[{ host: '127.0.0.1', port: ${port} }], { redisOptions: { tls: { ca } } }`]
    : ['Redis', `{ host: '127.0.0.1', port: ${port}, tls: { ca } }`];
  print("  import { readFileSync } from 'node:fs';");
  print(`  import { ${kind} } from 'ioredis';`);
  print(`  const ca = readFileSync(${JSON.stringify(cluster.caFile)});`);
  print(`  new ${kind}(${made});`);
  print();
}

async function connect(cluster: LocalCluster): Promise<Cluster | Redis> {
  // Loaded on demand, because no other subcommand needs a Redis client.
  const { Cluster, Redis } = await import('ioredis');
  const redisOptions = {
    tls: { ca: readFileSync(cluster.caFile) },
    connectTimeout: 1000,
    maxRetriesPerRequest: 0,
  };
  if (!cluster.clusterMode) {
    // In standalone mode every data member accepts all commands. Use the replica, which survives the kill.
    const client = new Redis({
      ...redisOptions,
      ...(await replicaOf(cluster)),
      retryStrategy: () => 20,
    });
    client.on('error', () => {});
    return client;
  }
  const client = new Cluster(cluster.endpoints, {
    redisOptions,
    slotsRefreshTimeout: 1000,
    clusterRetryStrategy: () => 50,
    retryDelayOnFailover: 20,
    retryDelayOnClusterDown: 20,
    retryDelayOnTryAgain: 20,
    maxRedirections: 3,
    enableOfflineQueue: true,
  });
  // Each failed command rejects with its own error.
  client.on('error', () => {});
  return client;
}

async function replicaOf(cluster: LocalCluster): Promise<{ host: string; port: number }> {
  const primary = await cluster.primaryOf(SHARD);
  const replica = cluster.members().find(({ name, kind }) => kind === 'data' && name !== primary);
  if (replica === undefined) throw new Error('the shard has no replica');
  return { host: LOOPBACK, port: replica.ports.client };
}

/** Retries a write until it is acknowledged. Returns the monotonic time of the acknowledgment in milliseconds. */
async function firstWrite(client: Cluster | Redis): Promise<number> {
  for (;;) {
    try {
      await client.set('beat', String(Date.now()));
      return performance.now();
    } catch {
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  }
}

async function demonstrate(cluster: LocalCluster): Promise<void> {
  const client = await connect(cluster);
  try {
    const greeting = `written at ${new Date().toISOString()}`;
    await client.set('greeting', greeting);
    print(
      `SET greeting ${JSON.stringify(greeting)}   ${green('OK')}: on disk in 2 of 3 log copies`,
    );
    print(`GET greeting   ${JSON.stringify(await client.get('greeting'))}`);
    const primary = await cluster.primaryOf(SHARD);
    if (primary === null) throw new Error('the shard has no primary');
    cluster.kill(primary, 'SIGKILL');
    const killedAtMs = performance.now();
    print(red(`kill -9 ${primary}`) + `, the primary`);
    const refusedMs = (await firstWrite(client)) - killedAtMs;
    const successor = await cluster.primaryOf(SHARD);
    const found = await client.get('greeting');
    if (found !== greeting) throw new Error(`the key was lost: GET returned ${String(found)}`);
    print(`GET greeting   ${JSON.stringify(found)}   ${green('still there')}`);
    print(
      `Writes were unavailable for ${bold(seconds(refusedMs))}; ${successor ?? '?'} is the new primary.`,
    );
    await cluster.ready();
    print(`${primary} was restarted and has caught up.`);
  } finally {
    client.disconnect();
  }
}

/** The cluster stays usable if the console cannot start. */
async function keepRunning({ plane }: Demo, interrupted: Promise<unknown>): Promise<void> {
  const { serveConsole } = await import('#cli/local-services.ts');
  print();
  const server = await serveConsole(plane, 0).catch((error: unknown) => {
    print(`The console is unavailable: ${errorMessage(error)}`);
    return null;
  });
  if (server !== null) print(`${bold('Console:')} ${server.url}`);
  print();
  print(`The cluster keeps running until you press ${bold('Ctrl-C')}.`);
  await interrupted;
  await server?.close();
}

async function runDemo(manifest: string, once: boolean): Promise<void> {
  const interrupted = untilInterrupted();
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-quickstart-'));
  const demo = await openDemo(directory);
  try {
    print();
    const show = (async () => {
      const cluster = await start(demo, manifest);
      explainConnecting(cluster);
      await demonstrate(cluster);
    })();
    if ((await Promise.race([show, interrupted])) === 'interrupted') {
      // The step in progress is expected to fail when the members stop.
      show.catch(() => {});
      return;
    }
    if (!once) await keepRunning(demo, interrupted);
  } finally {
    print();
    await demo.plane.stop();
    rmSync(directory, { recursive: true, force: true });
    print('Stopped the cluster and deleted its data.');
  }
}
