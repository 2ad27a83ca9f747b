/**
 * Assigns loopback ports to the members of a local cluster, in one short range from the base port. Client ports come
 * first, one for each data member, shard by shard; the first data member of shard 1 has the base port. Internal ports
 * follow: four for each member (peer, metrics, admin, heartbeat), plus a Sentinel port for each data member. An
 * internal port that is in use is skipped.
 */
import { createSocket } from 'node:dgram';
import { createServer } from 'node:net';

export interface MemberPorts {
  /** 0 on a log member: it serves no clients. */
  readonly client: number;
  readonly peer: number;
  readonly metrics: number;
  readonly admin: number;
  readonly pulse: number;
  /** 0 on a log member. */
  readonly sentinel: number;
}

export const LOOPBACK = '127.0.0.1';
/** The number of ports for each member, not counting its client and Sentinel ports. */
const INTERNAL_PORTS = 4;
export const HIGHEST_PORT = 65_535;
/** Below the ephemeral ports of Linux and macOS, so that an outgoing connection takes none of them. */
const ANY_BASE = { from: 10_000, count: 18_000 };

/** A cluster cannot get the ports that it needs. */
export class PortError extends Error {
  readonly code: 'PORT_TAKEN' | 'NO_FREE_PORTS';
  readonly port: number;

  constructor(code: 'PORT_TAKEN' | 'NO_FREE_PORTS', port: number, message: string) {
    super(message);
    this.code = code;
    this.port = port;
  }
}

type Kinds = readonly ('data' | 'log')[];

/**
 * Returns free ports for `kinds`, in that order. `basePort` 0 picks any free base, using `random` (0 to 1). Throws
 * {@link PortError} if a client port is in use or too few ports follow the base port.
 */
export async function choosePorts(
  kinds: Kinds,
  basePort: number,
  random: () => number = Math.random,
): Promise<MemberPorts[]> {
  if (basePort !== 0) return await portsFrom(kinds, basePort);
  for (let attempt = 1; ; attempt++) {
    const base = ANY_BASE.from + Math.floor(random() * ANY_BASE.count);
    try {
      const chosen = await portsFrom(kinds, base);
      for (const port of portsOf(chosen)) if (!(await claimPort(port))) throw await taken(port, 1);
      return chosen;
    } catch (error) {
      if (!(error instanceof PortError) || attempt === 100) throw error;
    }
  }
}

/** Throws {@link PortError} for the first client port that is taken. */
export async function assertClientPortsFree(ports: readonly MemberPorts[]): Promise<void> {
  for (const { client } of ports) {
    if (client !== 0 && !(await isFree(client))) throw await taken(client, portsOf(ports).length);
  }
}

/** All ports of a cluster, in ascending order. */
export function portsOf(members: readonly MemberPorts[]): number[] {
  return members
    .flatMap((ports) => Object.values(ports))
    .filter((port) => port !== 0)
    .sort((one, other) => one - other);
}

async function portsFrom(kinds: Kinds, base: number): Promise<MemberPorts[]> {
  const clients = kinds.filter((kind) => kind === 'data').length;
  const wanted = clients * 2 + kinds.length * INTERNAL_PORTS;
  const tooFewPorts = (): PortError => {
    const highest = HIGHEST_PORT + 1 - wanted;
    const message = `the ${kinds.length} members need ${wanted} free ports starting at ${base}; the base port can be ${highest} at most`;
    return new PortError('NO_FREE_PORTS', base, message);
  };
  if (base + wanted > HIGHEST_PORT + 1) throw tooFewPorts();
  for (let port = base; port < base + clients; port++) {
    if (!(await isFree(port))) throw await taken(port, wanted);
  }
  let next = base + clients;
  const hidden = async (): Promise<number> => {
    while (!(await isFree(next))) if (++next > HIGHEST_PORT) throw tooFewPorts();
    return next++;
  };
  const chosen: MemberPorts[] = [];
  let client = base;
  for (const kind of kinds) {
    chosen.push({
      client: kind === 'data' ? client++ : 0,
      peer: await hidden(),
      metrics: await hidden(),
      admin: await hidden(),
      pulse: await hidden(),
      sentinel: kind === 'data' ? await hidden() : 0,
    });
  }
  return chosen;
}

/**
 * Assigns ports to new members of an existing cluster. It uses the next free ports, so that no existing address
 * changes.
 *
 * @param taken reserved ports, which are avoided even if they are free now.
 * @param from the first port to try if the cluster has no ports yet; 0 for a random one.
 */
export async function addPorts(
  kinds: Kinds,
  present: readonly MemberPorts[],
  taken: readonly number[],
  from = ANY_BASE.from,
): Promise<MemberPorts[]> {
  const own = portsOf(present);
  const reserved = new Set([...own, ...taken]);
  let port = own.at(0) ?? (from || ANY_BASE.from + Math.floor(Math.random() * ANY_BASE.count));
  const next = async (): Promise<number> => {
    while (reserved.has(port) || !(await claimPort(port)) || !(await isFree(port))) {
      if (++port > HIGHEST_PORT) {
        const message = `no ports are left for ${kinds.length} more members`;
        throw new PortError('NO_FREE_PORTS', own.at(0) ?? 0, message);
      }
    }
    return port++;
  };
  const added: MemberPorts[] = [];
  for (const kind of kinds) {
    added.push({
      client: kind === 'data' ? await next() : 0,
      peer: await next(),
      metrics: await next(),
      admin: await next(),
      pulse: await next(),
      sentinel: kind === 'data' ? await next() : 0,
    });
  }
  return added;
}

/**
 * Returns the same ports, but reassigns a member's internal ports if any of them is in use. Client ports never change.
 */
export async function withoutTaken(
  members: readonly MemberPorts[],
  taken: readonly number[],
): Promise<MemberPorts[]> {
  const kept = [...members];
  for (const [at, { client, ...hidden }] of members.entries()) {
    const ports = Object.values(hidden).filter((port) => port !== 0);
    if ((await Promise.all(ports.map(isFree))).every(Boolean)) continue;
    const [others] = await addPorts([client === 0 ? 'log' : 'data'], kept, taken);
    kept[at] = { ...others, client };
  }
  return kept;
}

/** Adds Sentinel ports to a cluster from an older version that has none. A member gets 0 if no port is left. */
export async function withSentinelPorts(
  members: readonly (Omit<MemberPorts, 'sentinel'> & { readonly sentinel?: number })[],
): Promise<MemberPorts[]> {
  const completed: MemberPorts[] = [];
  let next = Math.max(...members.flatMap((ports) => Object.values(ports)));
  for (const ports of members) {
    let { sentinel } = ports;
    if (sentinel === undefined && ports.client !== 0) {
      do next++;
      while (next <= HIGHEST_PORT && !(await isFree(next)));
      if (next <= HIGHEST_PORT) sentinel = next;
    }
    completed.push({ ...ports, sentinel: sentinel ?? 0 });
  }
  return completed;
}

/** Builds the error for a port in use. It suggests the next base port with `count` free ports. */
async function taken(port: number, count: number): Promise<PortError> {
  let base = port + 1;
  for (let at = base; at < base + count && at <= HIGHEST_PORT; at++) {
    if (!(await isFree(at))) base = at + 1;
  }
  const other = base + count > HIGHEST_PORT + 1 ? '' : ` ${base}`;
  const message = `port ${port} of ${LOOPBACK} is in use; choose others with --base-port${other}`;
  return new PortError('PORT_TAKEN', port, message);
}

/** True if this loopback port is available for listening. */
export function isFree(port: number): Promise<boolean> {
  if (port > HIGHEST_PORT) return Promise.resolve(false);
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(port, LOOPBACK, () => server.close(() => resolve(true)));
  });
}

const claimedPorts = new Set<number>();

/**
 * Keeps other processes from choosing a port whose member is not listening yet. The claim is a UDP socket with the same
 * number, and lasts until this process exits. Resolves to false if another process has the claim.
 */
export function claimPort(port: number): Promise<boolean> {
  if (port > HIGHEST_PORT) return Promise.resolve(false);
  if (claimedPorts.has(port)) return Promise.resolve(true);
  return new Promise((resolve) => {
    const socket = createSocket('udp4').unref();
    socket.once('error', ({ code }: NodeJS.ErrnoException) => {
      socket.close();
      // If UDP is not permitted, ports are chosen without claims.
      resolve(code !== 'EADDRINUSE');
    });
    socket.bind(port, LOOPBACK, () => {
      claimedPorts.add(port);
      resolve(true);
    });
  });
}
