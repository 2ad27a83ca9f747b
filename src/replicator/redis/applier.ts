/** Reads the commands of one source shard from the spool, and writes them to the target shards that own their slots. */
import { setTimeout as delay } from 'node:timers/promises';
import { invariant } from '#base/invariant.ts';
import type { StreamPosition } from '#node/following/state.ts';
import { StopFollowing } from '#replicator/target/stop.ts';
import type { StreamWriter } from '#replicator/target/stream-writer.ts';
import type { Target } from '#replicator/target/target.ts';
import { commonSlots } from './discovery.ts';
import { detailOf, positionAt } from './position.ts';
import type { SourceStream } from './receiver-group.ts';
import { transactionTooLarge } from './stops.ts';
import { type CommandSink, ROUTE_LIBRARIES, StreamDecoder } from './stream-decoder.ts';

const POLL_MS = 10;
/** An idle stream sends empty units, which advance the time of its position. */
const IDLE_UNIT_MS = 1000;
/** Holds the largest Redis value. Twice this size still fits into the 32-bit offsets of the parser. */
const MAX_STEP_BYTES = 768 * 2 ** 20;

export interface ApplyOptions {
  readonly clusterMode: boolean;
  readonly spoolBytes: number;
  /** Returns false once no more commands will arrive. */
  isReceiving(): boolean;
}

export class Applier implements CommandSink {
  readonly #stream: SourceStream;
  readonly #target: Target;
  readonly #options: ApplyOptions;
  readonly #writer: StreamWriter;
  readonly #decoder: StreamDecoder;

  constructor(stream: SourceStream, target: Target, options: ApplyOptions) {
    const start = target.positions()[stream.receiver.name];
    this.#stream = stream;
    this.#target = target;
    this.#options = options;
    this.#writer = target.open(stream.receiver.name);
    this.#decoder = new StreamDecoder(start.offset, detailOf(start).database, stream.slots);
  }

  /** Resolves when the receiver has ended and its commands are committed. */
  async run(signal: AbortSignal): Promise<void> {
    try {
      await this.#applyAll(signal);
    } catch (error) {
      const keepsEarlierSteps = error instanceof StopFollowing && !error.reason.isInconsistent;
      if (keepsEarlierSteps) await this.#writer.commit(this.#position());
      throw error;
    }
    await this.#writer.commit(this.#position());
  }

  add(route: number, database: number, bytes: Uint8Array, start: number, end: number): void {
    if (route >= 0)
      return this.#writer.commands(this.#target.owners[route], database, bytes, start, end);
    for (const [shard, { slots }] of this.#target.shards.entries()) {
      const common = commonSlots(slots, this.#stream.slots);
      if (route === ROUTE_LIBRARIES || !this.#options.clusterMode) {
        const lowest = Math.min(...slots.map(([first]) => first));
        if (common.some(([first]) => first === lowest))
          this.#writer.commands(shard, database, bytes, start, end);
      } else {
        for (const [first, last] of common) this.#writer.drop(shard, first, last);
      }
    }
  }

  async #applyAll(signal: AbortSignal): Promise<void> {
    const { receiver } = this.#stream;
    let sentAtMs = -Infinity;
    for (let offset = this.#decoder.offset; ; ) {
      signal.throwIfAborted();
      const limit = receiver.expose();
      if (offset < limit) {
        const chunk = await receiver.commands.read(offset, limit);
        offset += chunk.length;
        await this.#apply(chunk);
      } else if (!this.#options.isReceiving()) {
        return;
      } else if (performance.now() - sentAtMs < IDLE_UNIT_MS) {
        await delay(POLL_MS);
        continue;
      }
      await this.#writer.send(this.#position());
      sentAtMs = performance.now();
      await receiver.commands.release(this.#target.positions()[receiver.name].offset);
    }
  }

  async #apply(chunk: Buffer): Promise<void> {
    this.#decoder.feed(chunk);
    while (this.#fillUnit()) await this.#writer.send(this.#position());
    // An incomplete step cannot be released, so it could fill the spool permanently.
    const maxBytes = Math.min(MAX_STEP_BYTES, Math.floor(this.#options.spoolBytes / 2));
    if (this.#decoder.pendingBytes > maxBytes) throw transactionTooLarge(maxBytes);
  }

  /** Returns false if the decoder needs more bytes. */
  #fillUnit(): boolean {
    while (!this.#writer.isFull && this.#decoder.next()) {
      this.#writer.begin(this.#decoder.offset);
      this.#decoder.emit(this);
    }
    return this.#writer.isFull;
  }

  #position(): StreamPosition {
    const { offset, database } = this.#decoder;
    const { origin, tracker } = this.#stream.receiver;
    invariant(origin !== null, 'a followed stream has an origin');
    return positionAt(offset, tracker.timeAt(offset), {
      replicationId: origin.replicationId,
      database,
      slots: this.#stream.slots,
    });
  }
}
