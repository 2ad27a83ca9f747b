/** Declares the common interface of benchmarked servers, and starts and stops sets of them. */
import type { Endpoint } from './dial.ts';

export interface Server extends Endpoint {
  /** The heading of its column. */
  readonly title: string;
  /** A command that must follow each pipeline of writes to make them durable. */
  readonly trailer?: string;
  /** Returns its process IDs, starting with the process that serves clients. */
  pids(): readonly number[];
  stop(): Promise<void>;
}

/** A server with a replica that can be read. */
export interface ReplicatedServer extends Server {
  readonly replicaPort: number;
}

/** How a server is started. */
export interface ServerKind<S extends Server = Server> {
  readonly title: string;
  start(directory: string): Promise<S>;
}

/** Starts the servers in order. If one fails, those already started are stopped. */
export async function startAll<S extends Server>(
  kinds: readonly ServerKind<S>[],
  directory: string,
): Promise<S[]> {
  const servers: S[] = [];
  try {
    for (const [at, kind] of kinds.entries()) {
      process.stderr.write(`starting ${kind.title}\n`);
      servers.push(await kind.start(`${directory}/${at}`));
    }
    return servers;
  } catch (error) {
    await stopAll(servers);
    throw error;
  }
}

/** Starts servers, and then peers that depend on the first of them, for example on its certificate. */
export async function startWithPeers<S extends Server>(
  kinds: readonly ServerKind<S>[],
  peersOf: (first: S) => readonly ServerKind[],
  directory: string,
): Promise<Server[]> {
  const servers = await startAll(kinds, directory);
  try {
    return [...servers, ...(await startAll(peersOf(servers[0]), `${directory}/peers`))];
  } catch (error) {
    await stopAll(servers);
    throw error;
  }
}

export async function stopAll(servers: readonly Server[]): Promise<void> {
  await Promise.all(servers.map((server) => server.stop()));
}
