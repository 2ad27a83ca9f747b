/**
 * Copies the RDB file and the command stream of one source shard to the spool, independently of the target. The stored
 * replication ID always names a history that includes every byte of the command log.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { Connection } from '#clients/redis/connection.ts';
import { withConnection } from '#clients/redis/endpoint.ts';
import { Info } from '#clients/redis/info.ts';
import type { RedisSourceConfig } from '#protocol/replicator/config.ts';
import type { Spool } from '#replicator/spool/spool.ts';
import { SpoolLog } from '#replicator/spool/spool-log.ts';
import { endpointOf } from './endpoint.ts';
import { ReplicationLink, type ReplicationPoint } from './link.ts';
import { PrimaryTracker } from './primary-tracker.ts';
import { cannotResume, sourceDiverged } from './stops.ts';
import { runTogether } from './tasks.ts';
import { WriteHistory } from './write-history.ts';

const SAMPLE_INTERVAL_MS = 50;
const ACK_INTERVAL_MS = 250;
const FULL_RETRY_MS = 20;
const GETACK = Buffer.from('GETACK');

/** The start of the command log, with the newest replication ID. It is stored once the RDB file is complete. */
export interface Origin extends ReplicationPoint {
  readonly timeMs: number;
}

export class Receiver {
  readonly name: string;
  readonly snapshot: SpoolLog;
  readonly commands: SpoolLog;
  readonly history = new WriteHistory();
  origin: Origin | null = null;
  tracker = new PrimaryTracker();
  /** The primary whose commands are arriving; '' while there is none. */
  address = '';
  isSpoolFull = false;
  readonly #spool: Spool;
  /** The target may have the commands before this offset, so a failover cannot discard them. */
  #exposedOffset = 0;

  private constructor(spool: Spool, name: string, snapshot: SpoolLog, commands: SpoolLog) {
    this.#spool = spool;
    this.name = name;
    this.snapshot = snapshot;
    this.commands = commands;
  }

  static async open(spool: Spool, name: string): Promise<Receiver> {
    const snapshot = await SpoolLog.open(spool, `${name}-rdb`);
    const receiver = new Receiver(
      spool,
      name,
      snapshot,
      await SpoolLog.open(spool, `${name}-commands`),
    );
    receiver.origin = await spool.readMetadata<Origin>(name);
    return receiver;
  }

  /** Returns the offset up to which the target may apply commands, and raises it to at least `offset`. */
  expose(offset = 0): number {
    const replicated = Math.min(this.tracker.replicatedOffset, this.commands.end);
    this.#exposedOffset = Math.max(this.#exposedOffset, offset, replicated);
    return Math.min(this.#exposedOffset, this.commands.end);
  }

  /** Empties the command log, so that the next link requests the stream from `origin`. No link may be open. */
  async restartAt(origin: Origin): Promise<void> {
    await this.commands.reset(origin.offset);
    await this.#store(origin);
  }

  /** Marks the content of both logs as unusable. No link may be open. */
  async discard(): Promise<void> {
    await this.#store(null);
  }

  /** Replicates from one primary until a connection fails or `signal` aborts. */
  async receive(config: RedisSourceConfig, address: string, signal: AbortSignal): Promise<void> {
    const tracker = new PrimaryTracker(this.history);
    const endpoint = await endpointOf(config, address, { signal });
    await withConnection(endpoint, address, async (connection) => {
      const info = await sample(connection, tracker, 'server');
      const monitor = async (inner: AbortSignal): Promise<void> => {
        for (;;) {
          await delay(SAMPLE_INTERVAL_MS, null, { signal: inner });
          await sample(connection, tracker);
        }
      };
      const replicate = async (inner: AbortSignal): Promise<void> => {
        // The monitor detects a dead primary. The link itself is silent while the spool is full.
        const untimed = await endpointOf(config, address, { signal: inner, timeoutMs: 0 });
        const link = new ReplicationLink(await untimed.open(address));
        await link.handshake(untimed);
        if (Number.parseInt(info.text('valkey_version'), 10) >= 9)
          await link.announceValkeyVersion();
        if (this.origin === null) await this.#receiveSnapshot(link, inner);
        else await this.#resume(link, this.origin, info, address);
        this.tracker = tracker;
        this.address = address;
        await this.#receiveCommands(link, inner).finally(() => (this.address = ''));
      };
      await runTogether(signal, [monitor, replicate]);
    });
  }

  async #receiveSnapshot(link: ReplicationLink, signal: AbortSignal): Promise<void> {
    await this.snapshot.reset(0);
    const timeMs = Date.now();
    const point = await link.requestSnapshot();
    for await (const chunk of link.snapshot()) await this.#append(this.snapshot, chunk, signal);
    await this.snapshot.sync();
    await this.restartAt({ ...point, timeMs });
  }

  async #resume(link: ReplicationLink, origin: Origin, info: Info, address: string): Promise<void> {
    if (info.text('master_replid2') === origin.replicationId) {
      const commonEnd = info.number('second_repl_offset') - 1;
      this.tracker = new PrimaryTracker();
      if (commonEnd < Math.max(this.#exposedOffset, origin.offset)) throw sourceDiverged(address);
      if (commonEnd < this.commands.end) await this.commands.truncate(commonEnd);
    }
    const replicationId = await link.resume({ ...origin, offset: this.commands.end });
    if (replicationId === null) {
      // The spool may hold the only copy of the last writes.
      this.expose(this.commands.end);
      throw cannotResume(address);
    }
    if (replicationId !== info.text('master_replid')) throw new Error('a failover is in progress');
    if (replicationId !== origin.replicationId) await this.#store({ ...origin, replicationId });
  }

  async #receiveCommands(link: ReplicationLink, signal: AbortSignal): Promise<void> {
    // WAIT counts the replicator as a replica, so it acknowledges only bytes that survive a power failure.
    const acknowledge = async (): Promise<void> => {
      await this.commands.sync();
      link.acknowledge(this.commands.syncedEnd);
    };
    const copy = async (inner: AbortSignal): Promise<void> => {
      inner.addEventListener('abort', () => link.close());
      for (let tail: Buffer = Buffer.alloc(0); ;) {
        const chunk = await link.read();
        await this.#append(this.commands, chunk, inner);
        // WAIT sends REPLCONF GETACK. The same word in a value only causes an additional acknowledgement.
        const seam = Buffer.concat([tail, chunk.subarray(0, GETACK.length)]);
        if (chunk.includes(GETACK) || seam.includes(GETACK)) await acknowledge();
        tail = (chunk.length > GETACK.length ? chunk : seam).subarray(1 - GETACK.length);
      }
    };
    // After a diskless transfer, an acknowledgement also starts the stream.
    const heartbeat = async (inner: AbortSignal): Promise<void> => {
      for (;;) {
        await acknowledge();
        await delay(ACK_INTERVAL_MS, null, { signal: inner });
      }
    };
    await runTogether(signal, [copy, heartbeat]);
  }

  async #append(log: SpoolLog, chunk: Buffer, signal: AbortSignal): Promise<void> {
    while (!(await log.append(chunk))) {
      this.isSpoolFull = true;
      await delay(FULL_RETRY_MS, null, { signal });
    }
    this.isSpoolFull = false;
  }

  async #store(origin: Origin | null): Promise<void> {
    await this.#spool.writeMetadata(this.name, origin);
    this.origin = origin;
  }
}

async function sample(
  connection: Connection,
  tracker: PrimaryTracker,
  ...sections: string[]
): Promise<Info> {
  const requestedAtMs = Date.now();
  const info = new Info(await connection.call(['INFO', 'replication', 'persistence', ...sections]));
  if (info.text('role') !== 'master')
    throw new Error('the node is a replica; if the source is standalone, set host to its primary');
  if (info.number('loading') === 1) throw new Error('the node is loading its data');
  tracker.add(info, requestedAtMs, Date.now());
  return info;
}
