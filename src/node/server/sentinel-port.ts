/** Opens a data member's Sentinel port and connects it to the `sentinel` module. */
import type { Logger } from 'pino';
import type { Clock } from '#base/clock.ts';
import { invariant } from '#base/invariant.ts';
import { SENTINEL_LISTENER } from '#protocol/slots/descriptor.ts';
import type { SlotMap } from '#node/cluster/slot-map.ts';
import { engineOf } from '#engine/commands/server/version.ts';
import type { Options } from '#protocol/config/options.ts';
import type { Transport } from '#node/io/transport.ts';
import { ClientListener } from '#node/net/clients.ts';
import type { TlsFiles } from '#node/net/tls-files.ts';
import type { LinksDown } from '#node/cluster/links-down.ts';
import { Sentinel } from '#node/sentinel/sentinel.ts';
import type { Member } from '#node/shard/member.ts';

/** Each client process keeps one Sentinel connection open to be notified of a new primary. */
const MAX_CONNECTIONS = 4096;
/** Enough for each of these connections to subscribe to several of Sentinel's channels. */
const MAX_SUBSCRIPTION_BYTES = 4 * 1024 * 1024;
/** A primary that has been silent for this fraction of an election timeout is not reported until it responds again. */
const SILENT = 0.5;
/**
 * How long requests wait for a primary, in election timeouts. A failover takes half a second, and clients start to give
 * up after one second.
 */
const PRIMARY_WAIT_TIMEOUTS = 2;

export interface SentinelPortOptions {
  readonly options: Options;
  readonly transport: Transport;
  readonly member: Member;
  readonly memberId: string;
  readonly map: SlotMap;
  readonly linksDown: () => LinksDown;
  readonly needsTick: () => void;
  readonly tls: TlsFiles | null;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Returns the Sentinel port, or 0 if the options disable it. */
export function sentinelPortOf({ kind, clientPort, sentinelPort }: Options): number {
  return kind === 'log' || sentinelPort === clientPort ? 0 : sentinelPort;
}

export class SentinelPort {
  readonly #sentinel: Sentinel;
  readonly #listener: ClientListener;
  readonly #log: Logger;

  constructor(given: SentinelPortOptions) {
    const { options, member, memberId, map, linksDown, tls, clock, log } = given;
    const { shard, electionTimeoutMs } = options;
    const port = sentinelPortOf(options);
    const primary = (): string => {
      const { raft, leaderContactMs, heartbeatContactMs } = member;
      if (raft.role === 'leader') return memberId;
      const silentMs = clock.monotonicMs() - Math.max(leaderContactMs, heartbeatContactMs);
      return silentMs > electionTimeoutMs * SILENT ? '' : raft.leaderId;
    };
    const { clientMemory } = member.host;
    this.#log = log;
    this.#sentinel = new Sentinel({
      linksDown,
      needsTick: given.needsTick,
      name: options.cluster,
      server: { engine: engineOf(options.engine, options.engineVersion), self: memberId, port },
      clock,
      primaryWaitMs: electionTimeoutMs * PRIMARY_WAIT_TIMEOUTS,
      maxSubscriptionBytes: Math.min(options.maxSubscriptionBytes, MAX_SUBSCRIPTION_BYTES),
      clientMemory,
      descriptor: () => {
        const known = map.shard(shard);
        invariant(
          known !== undefined,
          "the slot map contains the member's own shard once it is formed",
        );
        return known;
      },
      primary,
    });
    this.#listener = new ClientListener(
      {
        transport: given.transport,
        listener: SENTINEL_LISTENER,
        host: options.clientHost,
        port,
        tls,
        clientAuth: options.clientAuth,
        maxConnections: Math.min(MAX_CONNECTIONS, options.maxConnections),
        hasMemoryFor: (bytes) => clientMemory.hasCapacityFor(bytes),
        socketBudgetBytes: () => 0,
        keepAliveSeconds: () => member.host.settings.number('tcp-keepalive'),
      },
      this.#sentinel,
    );
  }

  /** Starts listening. A failure is only logged, so that the member still serves its regular clients. */
  async listen(): Promise<void> {
    try {
      const port = await this.#listener.listen();
      this.#log.info({ port }, 'listening for Sentinel clients');
    } catch (error) {
      this.#log.warn({ reason: (error as Error).message }, 'could not open the Sentinel port');
    }
  }

  tick(): void {
    this.#sentinel.tick();
  }

  async close(): Promise<void> {
    await this.#listener.close();
  }
}
