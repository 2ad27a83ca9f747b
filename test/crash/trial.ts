/**
 * Runs a fault scenario against a local cluster of real processes under load. It then checks that no acknowledged write
 * was lost, no read from a primary was stale, and all data members end with the same keyspace.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { LocalCluster } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import type { Options } from '#protocol/config/options.ts';
import { Ledger } from './ledger.ts';
import { Load } from './load.ts';

export const SHARD = '0001';
const CLUSTER = 'crash';
const CLIENTS = 4;
const LOOPS_PER_CLIENT = 4;
const BUSY = -1;
const QUIET_WITHIN_MS = 30_000;
/** How long clients may take to find members that are ready. */
export const WRITTEN_WITHIN_MS = 30_000;

export interface ShardOptions {
  /** Defaults to 1. */
  readonly numReplicasPerShard?: number;
  readonly tlsEnabled?: boolean;
  /** True for standalone mode, in which each client connects to one member. */
  readonly standalone?: boolean;
  readonly nodeOptions?: Partial<Options>;
  readonly memberProgram?: string;
  /** Returns the address at which `from` reaches `to`, instead of 127.0.0.1. */
  readonly hostFor?: (from: string, to: string) => string;
}

export interface TrialOptions extends ShardOptions {
  readonly seed: number;
  /**
   * How long a client waits for a reply before it tries another member. If null, it waits until the connection closes.
   */
  readonly commandTimeoutMs?: number | null;
  /** Called before the members start. `dataOf` returns a member's data folder. */
  readonly prepare?: (dataOf: (name: string) => string) => void;
  /** Called after all members have stopped, even if they never started. */
  readonly stopped?: () => void;
  /** Called when the members are serving, before clients connect. */
  readonly started?: (cluster: LocalCluster) => Promise<void>;
}

export interface Trial {
  readonly cluster: LocalCluster;
  readonly load: Load;
  readonly ledger: Ledger;
  /** Returns a member's data folder. */
  readonly dataOf: (name: string) => string;
}

export interface TrialResult {
  readonly acknowledgedWrites: number;
  readonly reads: number;
  readonly digestIndex: number;
  readonly digests: Readonly<Record<string, string>>;
  /** The errors that clients received, with their counts. */
  readonly clientErrors: readonly (readonly [string, number])[];
  /** Empty if all checks passed. Otherwise the directory is kept for debugging. */
  readonly violations: readonly string[];
  readonly directory: string;
}

/** Creates a cluster of one shard with its files in `directory`. Does not start it. */
export function makeCluster(directory: string, options: ShardOptions = {}): LocalCluster {
  const { numReplicasPerShard = 1, tlsEnabled = false, standalone = false } = options;
  const { nodeOptions = {}, memberProgram, hostFor } = options;
  const manifest = {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'MemoryCluster',
    metadata: { name: CLUSTER },
    spec: { numReplicasPerShard, tlsEnabled, clusterMode: !standalone },
  };
  const [definition] = defineClusters(parseManifests('crash', JSON.stringify(manifest)));
  return new LocalCluster({
    definition,
    directory,
    basePort: 0,
    nodeOptions,
    memberProgram,
    ...(hostFor === undefined ? {} : { hostFor }),
  });
}

/** Runs `body` against a serving cluster under load, then stops the load and checks the results. */
export async function trial<T>(
  options: TrialOptions,
  body: (trial: Trial) => Promise<T>,
): Promise<TrialResult & { readonly result: T }> {
  const { seed, commandTimeoutMs = null, standalone = false } = options;
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-crash-'));
  const dataOf = (name: string): string => join(directory, CLUSTER, name, 'data');
  // With odd seeds, I/O threads handle the client sockets.
  const nodeOptions = { ioThreads: seed % 2 === 0 ? 1 : 3, ...options.nodeOptions };
  const cluster = makeCluster(directory, { ...options, nodeOptions });
  const ledger = new Ledger();
  let load: Load | null = null;
  let allIsWell = false;
  try {
    options.prepare?.(dataOf);
    await cluster.start();
    await options.started?.(cluster);
    const { endpoints, ca } = cluster;
    const clients = { clients: CLIENTS, loopsPerClient: LOOPS_PER_CLIENT, commandTimeoutMs };
    load = new Load({ endpoints, ca, ...clients, seed, ledger, standalone });
    load.start();
    const result = await body({ cluster, load, ledger, dataOf });
    await load.stop();
    await load.verify();
    const quiet = await settle(cluster, ledger);
    allIsWell = ledger.violations.length === 0;
    return {
      result,
      acknowledgedWrites: ledger.acknowledgedWrites,
      reads: ledger.reads,
      ...quiet,
      clientErrors: load.errors,
      violations: ledger.violations,
      directory,
    };
  } finally {
    load?.abandon();
    await cluster.stop();
    options.stopped?.();
    if (allIsWell) rmSync(directory, { recursive: true, force: true });
  }
}

/** Waits until all data members have applied the same index, and compares their digests. */
async function settle(
  cluster: LocalCluster,
  ledger: Ledger,
): Promise<Pick<TrialResult, 'digestIndex' | 'digests'>> {
  const names = cluster.members().flatMap(({ name, kind }) => (kind === 'data' ? [name] : []));
  const deadlineMs = performance.now() + QUIET_WITHIN_MS;
  for (;;) {
    const found = await Promise.all(names.map((name) => digestOf(cluster, name)));
    const [{ index, digest }] = found;
    const digests = Object.fromEntries(names.map((name, at) => [name, found[at].digest]));
    if (index !== BUSY && found.every((one) => one.index === index)) {
      if (found.some((one) => one.digest !== digest)) {
        ledger.violations.push(`members differ at index ${index}: ${JSON.stringify(digests)}`);
      }
      return { digestIndex: index, digests };
    }
    if (performance.now() > deadlineMs) {
      const indices = found.map((one) => one.index).join(', ');
      ledger.violations.push(`members did not reach the same index: ${indices}`);
      return { digestIndex: index, digests };
    }
    await delay(100);
  }
}

/** Returns the member's digest. The index is {@link BUSY} while the member has uncommitted effects. */
async function digestOf(
  cluster: LocalCluster,
  name: string,
): Promise<{ readonly index: number; readonly digest: string }> {
  try {
    return await cluster.digestOf(name);
  } catch (error) {
    if ((error as { code?: unknown }).code === 'Busy') return { index: BUSY, digest: '' };
    throw error;
  }
}

/** Formats the result as lines of text. */
export function describeResult(result: TrialResult): string[] {
  const { digests, violations } = result;
  const lines = [
    `${result.acknowledgedWrites} acknowledged writes, ${result.reads} reads of the primary`,
    `digests at index ${result.digestIndex}: ${Object.values(digests).join(' ')}`,
    ...result.clientErrors.slice(0, 8).map(([text, count]) => `  ${count} × ${text}`),
  ];
  if (violations.length === 0) lines.push('nothing lost, nothing backwards, no divergence');
  else {
    lines.push(`${violations.length} VIOLATIONS (files kept in ${result.directory}):`);
    lines.push(...violations.slice(0, 20).map((text) => `  ${text}`));
  }
  return lines;
}

/** Waits until all members are ready, and returns the primary. An election can start between the two observations. */
export async function readyPrimary(cluster: LocalCluster): Promise<string> {
  await cluster.ready();
  return (await cluster.primaryOf(SHARD)) ?? readyPrimary(cluster);
}
