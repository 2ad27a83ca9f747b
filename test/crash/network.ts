/**
 * A network of TCP proxies that lets tests partition the members of a local cluster. Each member reaches each other
 * member at a loopback address for that pair, 127.1.FROM.TO, where a proxy forwards to the real ports. A cut stops
 * traffic in one direction but keeps connections open, like a network that drops packets. The held data arrives when
 * the cut heals. Needs all of 127/8 on the loopback interface (Linux).
 */
import { createServer, connect, type Server, type Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import type { LocalCluster, LocalMember } from '#local/cluster.ts';

const LOOPBACK = '127.0.0.1';
const LINKED_WITHIN_MS = 10_000;

export const isNetworkPossible = process.platform === 'linux';

interface Flow {
  readonly from: string;
  readonly to: string;
  readonly source: Socket;
  readonly what: Traffic;
}

type Traffic = 'links' | 'heartbeats' | 'clients';

export class Network {
  readonly #numbers = new Map<string, number>();
  readonly #servers: Server[] = [];
  readonly #flows = new Set<Flow>();
  readonly #cut = new Set<string>();
  readonly #roundTripMs: number;

  /** @param roundTripMs a delay for one direction of each connection. */
  constructor(roundTripMs = 0) {
    this.#roundTripMs = roundTripMs;
  }

  /** Returns the address at which `from` reaches `to`. */
  hostFor(from: string, to: string): string {
    return `127.1.${this.#number(from)}.${this.#number(to)}`;
  }

  /** Starts the proxies between all `members`. */
  async listen(members: readonly LocalMember[]): Promise<void> {
    for (const from of members) {
      for (const to of members) {
        if (from === to) continue;
        const host = this.hostFor(from.name, to.name);
        await this.#forward(host, to.ports.peer, from.name, to.name, 'links');
        await this.#forward(host, to.ports.pulse, from.name, to.name, 'heartbeats');
        // Clients may be redirected to this address. Their traffic is never cut.
        if (to.ports.client !== 0) {
          await this.#forward(host, to.ports.client, 'client', to.name, 'clients');
        }
      }
    }
  }

  /** Returns true if a connection between the two members passes through a proxy, whichever of them opened it. */
  connects(from: string, to: string, what: Traffic): boolean {
    return [...this.#flows].some(
      (flow) => flow.from === from && flow.to === to && flow.what === what,
    );
  }

  /** Blocks traffic from `from` to `to`. */
  cut(from: string, to: string): void {
    this.#cut.add(`${from}>${to}`);
    this.#apply();
  }

  heal(): void {
    this.#cut.clear();
    this.#apply();
  }

  close(): void {
    for (const server of this.#servers) server.close();
    for (const { source } of this.#flows) source.destroy();
  }

  #number(name: string): number {
    const known = this.#numbers.get(name) ?? this.#numbers.size + 1;
    this.#numbers.set(name, known);
    return known;
  }

  async #forward(
    host: string,
    port: number,
    from: string,
    to: string,
    what: Traffic,
  ): Promise<void> {
    const server = createServer({ pauseOnConnect: true }, (dialler) => {
      const target = connect(port, LOOPBACK);
      this.#pipe(dialler, target, { from, to, source: dialler, what }, this.#roundTripMs);
      this.#pipe(target, dialler, { from: to, to: from, source: target, what }, 0);
    });
    this.#servers.push(server);
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen(port, host, () => resolve());
    });
  }

  #pipe(source: Socket, sink: Socket, flow: Flow, delayMs: number): void {
    this.#flows.add(flow);
    source.setNoDelay(true);
    const forward = (bytes: Buffer): void => {
      if (!sink.write(bytes)) source.pause();
    };
    source.on(
      'data',
      delayMs === 0 ? forward : (bytes: Buffer) => setTimeout(forward, delayMs, bytes),
    );
    sink.on('drain', () => {
      if (!this.#isCut(flow)) source.resume();
    });
    source.on('error', () => {});
    source.on('close', () => {
      this.#flows.delete(flow);
      sink.destroy();
    });
    if (this.#isCut(flow)) source.pause();
    else source.resume();
  }

  #isCut({ from, to }: Flow): boolean {
    return this.#cut.has(`${from}>${to}`);
  }

  #apply(): void {
    for (const flow of this.#flows) {
      if (this.#isCut(flow)) flow.source.pause();
      else flow.source.resume();
    }
  }
}

/**
 * Routes all links through the proxies. The members first connected directly, so this restarts them one at a time. They
 * then use the proxy addresses that they were given.
 */
export async function routeThroughProxies(cluster: LocalCluster, network: Network): Promise<void> {
  const members = cluster.members();
  await network.listen(members);
  await cluster.ready();
  for (const { name } of members) {
    cluster.kill(name, 'SIGKILL');
    const restarts = cluster.restartsOf(name);
    while (cluster.restartsOf(name) === restarts) await delay(10);
    await cluster.ready();
  }
  for (const { name: from } of members) {
    for (const { name: to } of members) {
      if (from !== to) await linked(network, from, to);
    }
  }
}

async function linked(network: Network, from: string, to: string): Promise<void> {
  const deadlineMs = performance.now() + LINKED_WITHIN_MS;
  const isLinked = (): boolean =>
    network.connects(from, to, 'links') && network.connects(from, to, 'heartbeats');
  while (!isLinked()) {
    if (performance.now() > deadlineMs) {
      throw new Error(`${from} and ${to} are not linked through the network`);
    }
    await delay(10);
  }
}
