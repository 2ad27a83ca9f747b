/** `holdfast local`: runs the clusters in Kubernetes manifests as processes on this machine until interrupted. */
import { setTimeout as sleep } from 'node:timers/promises';
import { readPort } from '#cli/port-flag.ts';
import {
  type Flag,
  type Flags,
  type ParsedFlags,
  type Subcommand,
  UsageError,
} from '#cli/subcommand.ts';
import {
  backupLine,
  connectionLines,
  eventLine,
  memberLines,
  seconds,
  untilInterrupted,
} from '#cli/terminal.ts';
import { LocalCluster, type LocalClusterOptions } from '#local/cluster.ts';
import { type ClusterDefinition, defineClusters } from '#local/definition.ts';
import { lockClusters } from '#local/lock.ts';
import { loadManifests, type Manifests, parseManifests } from '#local/manifest/manifest.ts';
import { canWatch, ManifestWatch, type Saved, WATCH_MS } from '#local/manifest/watch.ts';
import { HIGHEST_PORT, type MemberPorts, portsOf } from '#local/ports.ts';

export const DATA_FLAG = {
  type: 'string',
  value: 'DIR',
  help: 'The folder that stores the data of local clusters between runs.',
  fallback: '`.data`',
} as const satisfies Flag;

export const RUN_OPTIONS = {
  data: DATA_FLAG,
  'base-port': {
    type: 'string',
    value: 'N',
    help: 'The port of the first data member. Starting there, a cluster uses 6 ports for each data member and 4 for each log member.',
    fallback: 'the port of the previous run, or `spec.port`',
  },
  once: {
    type: 'boolean',
    help: 'Stop as soon as every cluster is ready and has the shards and members that its manifest specifies.',
  },
} as const satisfies Flags;

/** Below the default `spec.port`, from which clusters take their ports. */
const DEFAULT_AWS_PORT = 6378;

export const local: Subcommand = {
  group: 'local',
  summary: 'Run the clusters in Kubernetes manifests as local processes',
  synopsis: 'local MANIFEST… [--data DIR] [--console] [--aws]',
  description: [
    'Run the MemoryClusters in Kubernetes manifests as processes on this machine until you press Ctrl-C. The manifests may also contain User, ACL, Secret, ParameterGroup, SubnetGroup and Snapshot objects. When you save a manifest, changes to shards, replicas, log copies, users, parameters and point-in-time recovery are applied to the running cluster.',
    '`MANIFEST` is a YAML or JSON file, a folder of such files, or `-` for standard input.',
    'With `--console` or `--aws`, manifests are optional. With `--aws`, the command prints the environment variables with which the AWS CLI, the AWS SDKs and Terraform create and manage local clusters.',
  ],
  examples: [
    'local examples/quickstart.yaml',
    'local --console',
    'local --aws',
    'local --test-commands --shards 3',
  ],
  options: {
    ...RUN_OPTIONS,
    console: {
      type: 'boolean',
      help: 'Serve the web console on 127.0.0.1, and run the clusters that are created in it.',
    },
    'console-port': {
      type: 'string',
      value: 'N',
      help: 'The port of the web console, with `--console`.',
      fallback: 'any free port',
    },
    aws: {
      type: 'boolean',
      help: 'Serve the MemoryDB API on 127.0.0.1, and run the clusters that are created through it.',
    },
    'aws-port': {
      type: 'string',
      value: 'N',
      help: 'The port of the MemoryDB API, with `--aws`; 0 for any free port.',
      fallback: String(DEFAULT_AWS_PORT),
    },
    'test-commands': {
      type: 'boolean',
      help: 'Enable CONFIG SET and DEBUG for every client, as Redis test suites require. Without a manifest, start a cluster that has no TLS, users or replicas.',
    },
    shards: {
      type: 'string',
      value: 'N',
      help: 'The number of shards, with `--test-commands` and no manifest.',
      fallback: '1',
    },
    plain: {
      type: 'boolean',
      help: 'Use standalone mode, with `--test-commands` and no manifest.',
    },
  },
  async run(options, manifests) {
    const { data = '.data', once = false, 'test-commands': testCommands = false } = options;
    const basePort = readBasePort(options);
    const awsPort = readServicePort(options, 'aws', DEFAULT_AWS_PORT);
    const consolePort = readServicePort(options, 'console', 0);
    if (awsPort !== null || consolePort !== null) {
      // Loaded on demand, so that other subcommands start faster.
      const { runWithServices } = await import('#cli/local-services.ts');
      const directory = String(data);
      return await runWithServices({ directory, basePort, awsPort, consolePort, paths: manifests });
    }
    const definitions = defineClusters(manifestsOf(options, manifests));
    if (testCommands === true) {
      console.log(
        'CONFIG SET and DEBUG are enabled for every client. Use this cluster only for tests.',
      );
    }
    await runClusters(definitions, {
      directory: String(data),
      basePort,
      once: once === true,
      testCommands: testCommands === true,
      watched: canWatch(manifests) ? manifests : [],
    });
  },
};

export interface RunOptions extends Pick<LocalClusterOptions, 'bringContent' | 'restoredFrom'> {
  readonly directory: string;
  /** Null to use the ports of the previous run, or those in the manifests. */
  readonly basePort: number | null;
  readonly once: boolean;
  /** True to enable CONFIG SET and DEBUG on the members. */
  readonly testCommands: boolean;
  /** The manifest files and folders to watch for changes. */
  readonly watched?: readonly string[];
}

const MAX_SHARDS = 100;

function manifestsOf(
  { shards: given, plain = false, 'test-commands': testCommands }: ParsedFlags,
  files: readonly string[],
): Manifests {
  if (files.length > 0) {
    if (given !== undefined)
      throw new UsageError('--shards cannot be used with a manifest: set spec.numShards');
    if (plain === true)
      throw new UsageError('--plain cannot be used with a manifest: set spec.clusterMode to false');
    return loadManifests(files);
  }
  if (testCommands !== true) throw new UsageError('local requires at least one manifest');
  if (plain === true && given !== undefined)
    throw new UsageError('--plain cannot be used with --shards: standalone mode has one shard');
  const numShards = given === undefined ? 1 : Number(given);
  if (!Number.isInteger(numShards) || numShards < 1 || numShards > MAX_SHARDS) {
    throw new UsageError(`invalid --shards ${String(given)}: expected 1 to ${MAX_SHARDS}`);
  }
  const clusterMode = plain !== true;
  const object = {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'MemoryCluster',
    metadata: { name: clusterMode ? `suite-${numShards}` : 'suite-plain' },
    spec: {
      clusterMode,
      numShards,
      numReplicasPerShard: 0,
      aclName: 'open-access',
      tlsEnabled: false,
    },
  };
  return parseManifests('--test-commands', JSON.stringify(object));
}

/** Returns null if the service is not requested. */
function readServicePort(options: ParsedFlags, service: string, fallback: number): number | null {
  const portFlag = `${service}-port`;
  if (options[service] !== true) {
    if (options[portFlag] !== undefined)
      throw new UsageError(`--${portFlag} requires --${service}`);
    return null;
  }
  for (const flag of ['once', 'test-commands', 'shards', 'plain']) {
    if (options[flag] !== undefined)
      throw new UsageError(`--${flag} cannot be used with --${service}`);
  }
  return readPort(options, portFlag, fallback);
}

/** Returns null if `--base-port` is not set. */
export function readBasePort({ 'base-port': given }: ParsedFlags): number | null {
  if (given === undefined) return null;
  const port = Number(given);
  if (!Number.isInteger(port) || port < 1024 || port > HIGHEST_PORT) {
    throw new UsageError(`invalid --base-port ${String(given)}: expected 1024 to ${HIGHEST_PORT}`);
  }
  return port;
}

/** Starts the clusters in order, each on the ports that follow those of the previous cluster. */
export async function runClusters(
  definitions: readonly ClusterDefinition[],
  options: RunOptions,
): Promise<void> {
  const { basePort: firstPort, once, watched = [] } = options;
  const unlock = await lockClusters(
    options.directory,
    definitions.map(({ name }) => name),
  );
  const clusters: LocalCluster[] = [];
  const interrupted = untilInterrupted();
  const over = new AbortController();
  try {
    let basePort = firstPort;
    const beside: MemberPorts[] = [];
    for (const definition of definitions) {
      const cluster = makeCluster(definition, basePort, beside, options);
      clusters.push(cluster);
      const starting = startCluster(cluster, definition, once);
      if ((await Promise.race([starting, interrupted])) === 'interrupted') return;
      beside.push(...cluster.members().map(({ ports }) => ports));
      if (basePort !== null) basePort = (portsOf(beside).at(-1) ?? basePort) + 1;
    }
    if (once) {
      await Promise.race([Promise.all(clusters.map((one) => one.settled())), interrupted]);
      return;
    }
    console.log('\nRunning until Ctrl-C.');
    if (watched.length > 0) {
      void followManifests(clusters, new ManifestWatch(watched, definitions), over.signal);
    }
    await interrupted;
  } finally {
    over.abort();
    if (clusters.length > 0) console.log('Stopping…');
    await Promise.all(clusters.map((cluster) => cluster.stop()));
    unlock();
  }
}

async function followManifests(
  clusters: readonly LocalCluster[],
  watch: ManifestWatch,
  over: AbortSignal,
): Promise<void> {
  while (!over.aborted) {
    const saved = watch.poll();
    if (saved !== null) await follow(clusters, saved);
    await sleep(WATCH_MS, undefined, { ref: false });
  }
}

async function follow(clusters: readonly LocalCluster[], saved: Saved): Promise<void> {
  if ('problems' in saved) {
    console.log('The manifests are invalid, so the running clusters are unchanged:');
    for (const problem of saved.problems) console.log(`  ${problem}`);
    return;
  }
  for (const cluster of clusters) {
    const wanted = saved.definitions.find(({ name }) => name === cluster.name);
    const lines =
      wanted === undefined
        ? ['no longer in the manifests; it keeps running unchanged until Ctrl-C']
        : await cluster.follow(wanted);
    for (const line of lines) console.log(`${cluster.name}: ${line}`);
  }
  for (const { name } of saved.definitions) {
    if (clusters.some((cluster) => cluster.name === name)) continue;
    console.log(`${name}: new in the manifests; restart "holdfast local" to start it`);
  }
}

function makeCluster(
  definition: ClusterDefinition,
  basePort: number | null,
  beside: readonly MemberPorts[],
  { directory, testCommands, bringContent, restoredFrom = '' }: RunOptions,
): LocalCluster {
  const cluster: LocalCluster = new LocalCluster({
    definition,
    directory,
    ...(basePort === null ? {} : { basePort }),
    beside: [...beside],
    ...(bringContent === undefined ? {} : { bringContent, restoredFrom }),
    ...(testCommands ? { nodeOptions: { enableTestCommands: 'yes', maxmemory: 0 } } : {}),
    onEvent: (event) => {
      const line = eventLine(event);
      if (line !== null) console.log(`${definition.name}: ${line}`);
      if (event.type === 'settled') void printMembers(cluster);
    },
  });
  return cluster;
}

async function printMembers(cluster: LocalCluster): Promise<void> {
  for (const line of await memberLines(cluster)) console.log(`  ${line}`);
}

async function startCluster(
  cluster: LocalCluster,
  definition: ClusterDefinition,
  once: boolean,
): Promise<void> {
  const startedAtMs = performance.now();
  console.log(`${definition.name}: starting`);
  if (definition.inactive.length > 0) {
    console.log(`${definition.name}: ignored fields: ${definition.inactive.join(', ')}`);
  }
  for (const oddity of definition.warnings) console.log(`${definition.name}: ${oddity}`);
  await cluster.start();
  if (cluster.isStopping) return;
  console.log(`${definition.name}: ready after ${seconds(performance.now() - startedAtMs)}`);
  for (const line of await connectionLines(cluster)) console.log(`  ${line}`);
  for (const snapshot of definition.snapshots) {
    const report = await cluster.makeSnapshot(snapshot);
    const isMade = report.type === 'backup';
    const what = isMade ? backupLine(report) : `failed: ${report.message}`;
    console.log(`${definition.name}: snapshot ${snapshot.name}: ${what}`);
    // With `--once`, the snapshot may be the only purpose of the run.
    if (!isMade && once) process.exitCode = 1;
  }
}
