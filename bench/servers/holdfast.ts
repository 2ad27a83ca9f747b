/** Starts Holdfast for benchmarks: one shard in local mode, usually without a memory limit. */
import { readFileSync } from 'node:fs';
import type { TokenTrust, UserSetting } from '#protocol/admin/wire.ts';
import { LocalCluster, type LocalClusterOptions } from '#local/cluster.ts';
import { type ClusterDefinition, defineClusters } from '#local/definition.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import type { Options } from '#protocol/config/options.ts';
import { Network, routeThroughProxies } from '../../test/crash/network.ts';
import type { ReplicatedServer, Server, ServerKind } from './server.ts';

export interface HoldfastServer extends Server {
  readonly cluster: LocalCluster;
  /** The primary's log file. */
  readonly logFile: string;
  /** The primary's metrics port. */
  readonly metricsPort: number;
  /** When the present process of this member was started, by `performance.now()`. */
  startedMs(name: string): number;
  pidOf(name: string): number;
  /** Returns the PID of the member with this client port. */
  pidAt(clientPort: number): number;
  /** The files of the certificate that the server presents to clients. */
  readonly certificate: { readonly key: string; readonly certificate: string; readonly ca: string };
}

export interface HoldfastOptions {
  readonly title: string;
  /** 1: the only log copy is the primary's own. 3: a primary, a replica and a log member. */
  readonly voters: 1 | 3;
  /** With three voters: two log members in place of the replica. */
  readonly withoutReplica?: true;
  readonly durability: 'sync' | 'async';
  readonly tls?: boolean;
  /** Keeps the default memory and storage, and the limits that derive from them. */
  readonly hasDefaultSize?: true;
  /** The memory limit in the manifest, which decides the address unit. Nothing enforces it. */
  readonly memory?: string;
  /** Switches data tiering on, with this capacity. `memory` then determines the resident limit. */
  readonly tierCapacity?: string;
  /** Called as soon as a member's process exists. */
  readonly onStarted?: (pid: number) => void;
  /** Switches point-in-time recovery on. The server's processes then include the archiver. */
  readonly isArchived?: true;
  readonly isStandalone?: true;
  /** As in a manifest. */
  readonly changeCaptures?: readonly object[];
  /** The loopback port of a Redis server that the cluster follows. */
  readonly followedPort?: number;
  /** Replaces open access. Unlike a manifest, it allows users without TLS. */
  readonly access?: { readonly users: readonly UserSetting[]; readonly tokenTrust: TokenTrust };
  /** Additional member options. */
  readonly nodeOptions?: Partial<Options>;
  /** Default 1. The server's port and primary are those of the first shard. */
  readonly shards?: number;
  /** The interval at which local mode polls the members' status; default 500. */
  readonly watchMs?: number;
  /** The member program of another build. */
  readonly memberProgram?: string;
  /** Added to each disk write and to each round trip between members. If set, the members load `slow-disk.ts`. */
  readonly delayMs?: number;
}

const MEMORY = '16Gi';
const STORAGE = '400Gi';
const SHARD = '0001';
/**
 * Lets each member's inspector choose a free port, because all members run on one machine. Node reads this variable.
 */
const NODE_OPTIONS = '--inspect-port=0';
const SLOW_DISK = `--import=${import.meta.resolve('./slow-disk.ts')}`;

/**
 * With sync durability, a write is acknowledged once it is on two of three disks (3 voters) or on the only disk (1
 * voter).
 */
export function holdfast(options: HoldfastOptions): ServerKind<HoldfastServer> {
  return { title: options.title, start: (directory) => start(options, directory) };
}

/** The same with three voters, one of which is a replica. */
export function holdfastWithReplica(
  options: Omit<HoldfastOptions, 'voters'>,
): ServerKind<HoldfastServer & ReplicatedServer> {
  const kind = holdfast({ ...options, voters: 3 });
  return {
    title: kind.title,
    start: async (directory) => {
      const server = await kind.start(directory);
      const replica = server.cluster.endpoints.find(({ port }) => port !== server.port);
      return { ...server, replicaPort: replica?.port ?? 0 };
    },
  };
}

async function start(options: HoldfastOptions, directory: string): Promise<HoldfastServer> {
  const pids = new Map<string, number>();
  const startedMs = new Map<string, number>();
  const { delayMs } = options;
  const network = delayMs ? new Network(delayMs) : null;
  process.env['NODE_OPTIONS'] =
    delayMs === undefined ? NODE_OPTIONS : `${NODE_OPTIONS} ${SLOW_DISK}`;
  process.env['BENCH_DISK_DELAY_MS'] = String(delayMs ?? 0);
  // Disable the memory limit, which the measured structures could reach.
  const { durability } = options;
  const nodeOptions: Partial<Options> = {
    ...(!options.hasDefaultSize && options.tierCapacity === undefined && { maxmemory: 0 }),
    durability,
    ...options.nodeOptions,
  };
  const cluster = new LocalCluster({
    ...withAccess(benchDefinition(options), options),
    directory,
    basePort: 0,
    nodeOptions,
    memberProgram: options.memberProgram,
    readyWithinMs: 60_000 + 10_000 * (options.shards ?? 0),
    ...(options.watchMs !== undefined && { watchMs: options.watchMs }),
    ...(network && { hostFor: (from, to) => network.hostFor(from, to) }),
    onEvent: (event) => {
      if (event.type === 'started') {
        options.onStarted?.(event.pid);
        pids.set(event.name, event.pid);
        startedMs.set(event.name, performance.now());
      }
      if (event.type === 'exited' && event.restartInMs !== null) {
        process.stderr.write(
          `${event.name} exited with ${event.code ?? event.signal}:\n${lastLines(event.logFile)}\n`,
        );
      }
    },
  });
  const stop = (): Promise<void> => cluster.stop().finally(() => network?.close());
  try {
    await cluster.start();
    if (network !== null) await routeThroughProxies(cluster, network);
    const primary = await cluster.primaryOf(SHARD);
    const member = cluster.members().find(({ name }) => name === primary);
    if (primary === null || member === undefined) throw new Error('the shard has no primary');
    const tls = `${directory}/bench/${primary}/tls/client`;
    return {
      cluster,
      title: options.title,
      port: member.ports.client,
      caFile: options.tls === true ? cluster.caFile : null,
      logFile: member.logFile,
      metricsPort: member.ports.metrics,
      certificate: { key: `${tls}/tls.key`, certificate: `${tls}/tls.crt`, ca: cluster.caFile },
      pidAt: (port) => {
        const at = cluster.members().find(({ ports }) => ports.client === port);
        return pids.get(at?.name ?? '') ?? 0;
      },
      pidOf: (name) => pids.get(name) ?? 0,
      startedMs: (name) => startedMs.get(name) ?? 0,
      pids: () =>
        [primary, ...[...pids.keys()].filter((name) => name !== primary)].map(
          (name) => pids.get(name) ?? 0,
        ),
      stop,
    };
  } catch (error) {
    await stop();
    throw error;
  } finally {
    delete process.env['NODE_OPTIONS'];
  }
}

/** Returns the definition of the benchmark cluster. */
export function benchDefinition({
  voters,
  shards = 1,
  withoutReplica,
  durability,
  tls = false,
  hasDefaultSize,
  memory = MEMORY,
  tierCapacity,
  isArchived,
  isStandalone,
  followedPort,
  changeCaptures = [],
}: HoldfastOptions): ClusterDefinition {
  const manifest = {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'MemoryCluster',
    metadata: { name: 'bench' },
    spec: {
      numShards: shards,
      tlsEnabled: tls,
      durability,
      changeCaptures,
      numReplicasPerShard: voters === 1 || withoutReplica === true ? 0 : 1,
      ...(!hasDefaultSize && {
        resources: { limits: { memory } },
        storage: { size: STORAGE },
      }),
      ...(tierCapacity !== undefined && { dataTiering: { capacity: tierCapacity } }),
      ...(isStandalone && { clusterMode: false }),
      ...(followedPort !== undefined && {
        follow: { redis: { host: '127.0.0.1', port: followedPort } },
      }),
      ...(isArchived && { pointInTimeRecovery: { retentionDays: 1 } }),
    },
  };
  const [definition] = defineClusters(parseManifests('bench', JSON.stringify(manifest)));
  if (voters === 3) return definition;
  // A manifest does not allow a single log copy, but comparing one disk with one disk needs it.
  const transactionLog = { ...definition.spec.transactionLog, copies: 1 };
  return { ...definition, spec: { ...definition.spec, transactionLog } };
}

function withAccess(
  definition: ClusterDefinition,
  { access }: HoldfastOptions,
): Pick<LocalClusterOptions, 'definition' | 'tokenTrust'> {
  if (access === undefined) return { definition };
  const users = access.users.map((setting) => ({ name: setting.name, uid: setting.name, setting }));
  const acl = { state: 'found', name: 'bench', users } as const;
  return { definition: { ...definition, acl, users: access.users }, tokenTrust: access.tokenTrust };
}

function lastLines(file: string): string {
  return readFileSync(file, 'utf8').split('\n').slice(-6).join('\n');
}
