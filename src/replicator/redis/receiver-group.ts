/** Keeps one receiver connected to the current primary of each source shard, and detects a changed slot assignment. */
import { setTimeout as delay } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { RedisSourceConfig } from '#protocol/replicator/config.ts';
import { StopFollowing } from '#replicator/target/stop.ts';
import type { Problem } from '#protocol/replicator/status.ts';
import type { Spool } from '#replicator/spool/spool.ts';
import { discover, type Slots } from './discovery.ts';
import type { Receiver } from './receiver.ts';
import { sourceResharded } from './stops.ts';
import { runTogether } from './tasks.ts';

const DISCOVERY_INTERVAL_MS = 1000;
const RETRY_MS = 200;

export interface SourceStream {
  readonly slots: Slots;
  readonly receiver: Receiver;
}

/** Stored contacts are used only with the configured address through which they were found. */
type Contacts = Partial<Record<string, readonly string[]>>;

export class ReceiverGroup {
  readonly streams: readonly SourceStream[];
  readonly spool: Spool;
  /** The error that ended all receivers. */
  failure: Error | null = null;
  readonly #closing = new AbortController();
  readonly #running: Promise<void>;
  readonly #config: RedisSourceConfig;
  /** The address in the configuration. */
  readonly #configured: string;
  readonly #errors = new Map<string, string>();
  #primaries = new Map<string, string>();
  #contacts: Contacts = {};

  constructor(config: RedisSourceConfig, spool: Spool, streams: readonly SourceStream[]) {
    this.#config = config;
    this.#configured = `${config.host}:${config.port}`;
    this.spool = spool;
    this.streams = streams;
    this.#running = this.#run(this.#closing.signal).catch((error: Error) => {
      this.failure = error;
    });
  }

  /** A fault that is being retried. */
  get problem(): Problem | null {
    if (this.streams.some(({ receiver }) => receiver.isSpoolFull)) {
      return {
        code: 'SpoolFull',
        message: 'the spool is full; raise spoolSize, or reduce the writes to the source',
      };
    }
    const [message] = this.#errors.values();
    return message === undefined ? null : { code: 'SourceUnreachable', message };
  }

  /** The Sentinel or node that responded to the last discovery. */
  get contact(): string {
    return this.#contacts[this.#configured]?.at(0) ?? this.#configured;
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#running;
  }

  async #run(signal: AbortSignal): Promise<void> {
    this.#contacts = (await this.spool.readMetadata<Contacts>('contacts')) ?? {};
    const receiving = this.streams.map(
      ({ receiver }) =>
        (inner: AbortSignal) =>
          this.#repeat(receiver.name, RETRY_MS, inner, () => this.#receive(receiver, inner)),
    );
    await runTogether(signal, [(inner) => this.#pollTopology(inner), ...receiving]);
  }

  /** Discovers the primaries, and returns whether each receiver is connected to its own. */
  async refresh(): Promise<boolean> {
    const { shards, contacts } = await discover(this.#config, this.#contacts[this.#configured]);
    if (
      !this.streams.every(({ slots }) =>
        shards.some((shard) => isDeepStrictEqual(shard.slots, slots)),
      )
    ) {
      throw sourceResharded('its slot assignment has changed');
    }
    this.#contacts = { [this.#configured]: contacts };
    this.#primaries = new Map(shards.map(({ name, address }) => [name, address]));
    return this.streams.every(
      ({ receiver }) => receiver.address === this.#primaries.get(receiver.name),
    );
  }

  #pollTopology(signal: AbortSignal): Promise<void> {
    let stored = this.#contacts;
    return this.#repeat('discovery', DISCOVERY_INTERVAL_MS, signal, async () => {
      await this.refresh();
      const contacts = this.#contacts;
      if (!isDeepStrictEqual(stored, contacts))
        await this.spool.writeMetadata('contacts', contacts);
      stored = contacts;
    });
  }

  async #receive(receiver: Receiver, signal: AbortSignal): Promise<void> {
    const address = this.#primaries.get(receiver.name);
    if (address === undefined) return;
    const untilReplaced = async (inner: AbortSignal): Promise<void> => {
      while (this.#primaries.get(receiver.name) === address) {
        await delay(RETRY_MS, null, { signal: inner });
        if (receiver.address !== '') this.#errors.delete(receiver.name);
      }
    };
    await runTogether(signal, [
      untilReplaced,
      (inner) => receiver.receive(this.#config, address, inner),
    ]);
  }

  async #repeat(
    name: string,
    intervalMs: number,
    signal: AbortSignal,
    attempt: () => Promise<void>,
  ): Promise<void> {
    for (;;) {
      try {
        await attempt();
        this.#errors.delete(name);
      } catch (error) {
        if (error instanceof StopFollowing) throw error;
        this.#errors.set(name, `${this.#primaries.get(name) ?? name}: ${(error as Error).message}`);
      }
      await delay(intervalMs, null, { signal });
    }
  }
}
