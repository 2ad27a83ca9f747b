/**
 * Sets and removes the fence of one node: a `min-replicas-to-write` so high that every write fails with NOREPLICAS.
 * The node's previous settings are stored before they change, so a restarted replicator can restore them.
 */
import { type Connection, recordOf } from '#clients/redis/connection.ts';
import { ReplyError } from '#clients/redis/errors.ts';
import { Info } from '#clients/redis/info.ts';

export const MIN_REPLICAS = 'min-replicas-to-write';
/** A value of 0 disables the other setting. */
const MAX_LAG = 'min-replicas-max-lag';
const UNREACHABLE_REPLICAS = '1000000';
/** The maximum segment lifetime of TCP. A command without a reply may still reach its node for this long. */
const IN_TRANSIT_MS = 120_000;

type Settings = Readonly<Record<string, string>>;

export interface FencedNode {
  /** Identifies a node that has several addresses, such as a hostname and an IP address. */
  readonly runId: string;
  /** The number of successful CONFIG REWRITEs in that run. Sentinel sends one with each change of a role. */
  readonly rewrites: number;
  /** True if the node's configuration file may contain the fence. */
  readonly isInFile: boolean;
  /** The previous values of the changed settings. */
  readonly original: Settings;
  /** Until this Unix time, an unanswered CONFIG SET may still take effect. */
  readonly uncertainUntilMs: number;
}

export interface NodeState extends Pick<FencedNode, 'runId' | 'rewrites'> {
  readonly settings: Settings;
  readonly isPrimary: boolean;
  /** The addresses of the connected replicas. */
  readonly replicas: readonly string[];
}

/** Stores or deletes the record of the node. */
type Store = (node: FencedNode | undefined) => Promise<void>;

export async function stateOf(connection: Connection): Promise<NodeState> {
  const [settings, text] = await Promise.all([
    connection.call<string[]>(['CONFIG', 'GET', MIN_REPLICAS, MAX_LAG]),
    connection.call(['INFO', 'server', 'replication', 'commandstats']),
  ]);
  const info = new Info(text);
  const stats = info.rows('cmdstat_').find(({ suffix }) => suffix === 'config|rewrite');
  return {
    settings: recordOf(settings),
    runId: info.text('run_id'),
    rewrites: stats === undefined ? 0 : Number(stats['calls']) - Number(stats['failed_calls']),
    isPrimary: info.text('role') === 'master',
    // A replicator announces no port.
    replicas: info.rows('slave').flatMap(({ ip, port }) => (port === '0' ? [] : `${ip}:${port}`)),
  };
}

/**
 * @param before the record for this address
 * @param all returns the records for all addresses
 */
export async function fenceNode(
  connection: Connection,
  before: FencedNode | undefined,
  all: () => readonly FencedNode[],
  store: Store,
): Promise<void> {
  const state = await stateOf(connection);
  const { settings, runId, rewrites } = state;
  const changes = Object.entries({
    [MIN_REPLICAS]: UNREACHABLE_REPLICAS,
    ...(settings[MAX_LAG] === '0' && { [MAX_LAG]: '10' }),
  });
  const known = before ?? all().find((node) => runId !== '' && node.runId === runId);
  const node: FencedNode = {
    runId,
    rewrites,
    isInFile: known !== undefined && mayBeInFile(known, state),
    original:
      known?.original ?? Object.fromEntries(changes.map(([name]) => [name, settings[name]])),
    uncertainUntilMs: before?.uncertainUntilMs ?? 0,
  };
  if (changes.every(([name, value]) => settings[name] === value)) {
    if (known === undefined) await store(node);
    return;
  }
  await store({ ...node, uncertainUntilMs: Date.now() + IN_TRANSIT_MS });
  try {
    await connection.call(['CONFIG', 'SET', ...changes.flat()]);
  } catch (error) {
    if (error instanceof ReplyError) await store(before);
    throw error;
  }
  await store(node);
}

/** Keeps the record of a node that is or may become fenced, for the status and for a later attempt. */
export async function unfenceNode(
  connection: Connection,
  node: FencedNode,
  store: Store,
): Promise<void> {
  const startedMs = Date.now();
  const { settings } = await stateOf(connection);
  // An administrator or a restart may have changed the setting since.
  if (isFenced(settings))
    await connection.call(['CONFIG', 'SET', ...Object.entries(node.original).flat()]);
  const { runId, rewrites } = await stateOf(connection);
  if (mayBeInFile(node, { settings, runId, rewrites })) {
    await store({ ...node, runId, rewrites, isInFile: true });
    await connection.call(['CONFIG', 'REWRITE']);
  }
  if (node.uncertainUntilMs <= startedMs) await store(undefined);
}

/** Returns the commands that make the node writable, even if an earlier promotion had fenced it. */
export function undoCommands({ original, isInFile }: FencedNode): string {
  const writable = isFenced(original) ? { ...original, [MIN_REPLICAS]: '0' } : original;
  const set = `"CONFIG SET ${Object.entries(writable).flat().join(' ')}"`;
  return isInFile ? `${set} and "CONFIG REWRITE"` : set;
}

function isFenced(settings: Settings): boolean {
  return settings[MIN_REPLICAS] === UNREACHABLE_REPLICAS;
}

function mayBeInFile(
  node: FencedNode,
  { settings, runId, rewrites }: Pick<NodeState, 'settings' | 'runId' | 'rewrites'>,
): boolean {
  // A restart has loaded the file.
  if (runId !== node.runId) return isFenced(settings);
  if (rewrites === node.rewrites) return node.isInFile;
  // Only a rewrite after the fence was found in the file is known to follow its removal.
  return isFenced(settings) || !node.isInFile;
}
