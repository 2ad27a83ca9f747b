/** `holdfast local`: runs the clusters in Kubernetes manifests as processes on this machine until interrupted. */
import { readPort } from '#cli/port-flag.ts';
import {
  type Flag,
  type Flags,
  type ParsedFlags,
  type Subcommand,
  UsageError,
} from '#cli/subcommand.ts';
import { loadManifests, type Manifests, parseManifests } from '#local/manifest/manifest.ts';
import { HIGHEST_PORT } from '#local/ports.ts';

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
    'Run the MemoryClusters in Kubernetes manifests as processes on this machine until you press Ctrl-C. The manifests may also contain User, ACL, Secret, ParameterGroup, SubnetGroup and Snapshot objects. When you save a manifest, the changes that need no restart of the members are applied to the running clusters.',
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
  async run(options, paths) {
    const { data = '.data', once = false, 'test-commands': testCommands = false } = options;
    const basePort = readBasePort(options);
    const awsPort = readServicePort(options, 'aws', DEFAULT_AWS_PORT);
    const consolePort = readServicePort(options, 'console', 0);
    const hasServices = awsPort !== null || consolePort !== null;
    const manifests = hasServices ? loadManifests(paths) : manifestsOf(options, paths);
    if (testCommands === true) {
      console.log(
        'CONFIG SET and DEBUG are enabled for every client. Use this cluster only for tests.',
      );
    }
    // Loaded on demand, so that other subcommands start faster.
    const { runLocal } = await import('#cli/run-local.ts');
    await runLocal({
      directory: String(data),
      basePort,
      manifests,
      paths,
      once: once === true,
      ...(hasServices && { services: { awsPort, consolePort } }),
      ...(testCommands === true && { clusterOptions: { nodeOptions: TEST_OPTIONS } }),
    });
  },
};

const TEST_OPTIONS = { enableTestCommands: 'yes', maxmemory: 0 } as const;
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

/** Returns undefined if `--base-port` is not set. */
export function readBasePort({ 'base-port': given }: ParsedFlags): number | undefined {
  if (given === undefined) return undefined;
  const port = Number(given);
  if (!Number.isInteger(port) || port < 1024 || port > HIGHEST_PORT) {
    throw new UsageError(`invalid --base-port ${String(given)}: expected 1024 to ${HIGHEST_PORT}`);
  }
  return port;
}
