/** Reads the commands of one source shard from the spool, and writes them to the target shards that own their slots. */
import { setTimeout as delay } from 'node:timers/promises';
import { waitFor } from '#service/retry/wait.ts';
import { invariant } from '#base/invariant.ts';
import type { StreamPosition } from '#storage/following/state.ts';
import type { Problem } from '#protocol/replicator/status.ts';
import { StopFollowing } from '#replicator/target/stop.ts';
import type { StreamWriter } from '#replicator/target/stream-writer.ts';
import type { Target } from '#replicator/target/target.ts';
import type { DefinitionSync } from './definitions/sync.ts';
import { commonSlots } from './discovery.ts';
import { detailOf, positionAt } from './position.ts';
import type { SourceStream } from './receiver-group.ts';
import { transactionTooLarge } from './stops.ts';
import {
  aliasIn,
  type CommandSink,
  describeCommand,
  ROUTE_FLUSH,
  ROUTE_INDEXES,
  StreamDecoder,
} from './stream-decoder.ts';

const POLL_MS = 10;
/** An idle stream sends empty units, which advance the time of its position. */
const IDLE_UNIT_MS = 1000;
/** Holds the largest Redis value. Twice this size still fits into the 32-bit offsets of the parser. */
const MAX_STEP_BYTES = 768 * 2 ** 20;

export interface ApplyOptions {
  readonly definitions: DefinitionSync;
  readonly isOnlyStream: boolean;
  readonly clusterMode: boolean;
  readonly spoolBytes: number;
  /** Returns false once no more commands will arrive. */
  isReceiving(): boolean;
}

export class Applier implements CommandSink {
  /** A limit that blocks the stream until it is raised. */
  problem: Problem | null = null;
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
    this.#writer = target.open(stream.receiver.name, describeCommand);
    this.#decoder = new StreamDecoder(start.offset, detailOf(start).database, stream.slots);
  }

  /** Resolves when the receiver has ended and its commands are committed. */
  async run(signal: AbortSignal): Promise<void> {
    try {
      await this.#applyAll(signal);
    } catch (error) {
      const keepsEarlierSteps = error instanceof StopFollowing && !error.reason.isInconsistent;
      if (keepsEarlierSteps) await this.#writer.commit(await this.#position());
      throw error;
    }
    await this.#writer.commit(await this.#position());
  }

  add(route: number, database: number, bytes: Uint8Array, start: number, end: number): void {
    if (route >= 0) {
      this.#writer.commands(this.#target.owners[route], database, bytes, start, end);
      return;
    }
    const { definitions, clusterMode, isOnlyStream } = this.#options;
    // A flush also drops the indexes of RediSearch.
    definitions.isStale = true;
    if (route === ROUTE_INDEXES) {
      const alias = aliasIn(bytes, start, end);
      if (alias !== null) definitions.aliases.add(alias);
      return;
    }
    for (const [shard, { slots }] of this.#target.shards.entries()) {
      if (route === ROUTE_FLUSH && clusterMode) {
        for (const [first, last] of commonSlots(slots, this.#stream.slots))
          this.#writer.drop(shard, first, last);
      } else if (isOnlyStream) {
        this.#writer.commands(shard, database, bytes, start, end);
      }
    }
  }

  async #applyAll(signal: AbortSignal): Promise<void> {
    const { receiver } = this.#stream;
    let sentAtMs = -Infinity;
    for (let offset = this.#decoder.offset; ;) {
      signal.throwIfAborted();
      const limit = receiver.expose();
      if (offset < limit) {
        const chunk = await receiver.commands.read(offset, limit);
        offset += chunk.length;
        await this.#apply(chunk, signal);
      } else if (!this.#options.isReceiving()) {
        return;
      } else if (performance.now() - sentAtMs < IDLE_UNIT_MS) {
        await delay(POLL_MS);
        continue;
      }
      await this.#writer.send(await this.#position());
      sentAtMs = performance.now();
      await receiver.commands.release(this.#target.positions()[receiver.name].offset);
    }
  }

  async #apply(chunk: Buffer, signal: AbortSignal): Promise<void> {
    this.#decoder.feed(chunk);
    while (this.#fillUnit()) await this.#writer.send(await this.#position());
    const { pendingBytes } = this.#decoder;
    if (pendingBytes > MAX_STEP_BYTES) throw transactionTooLarge(MAX_STEP_BYTES);
    // An incomplete step cannot be released, so it could fill the spool permanently.
    if (pendingBytes <= this.#options.spoolBytes / 2) return;
    await this.#writer.commit(await this.#position());
    this.problem = {
      code: 'TransactionTooLarge',
      message: `a command or transaction of the source exceeds half the spool; raise spoolSize, and following continues`,
    };
    // A new size replaces the source.
    await waitFor(() => false, signal);
    signal.throwIfAborted();
  }

  /** Returns false if the decoder needs more bytes. */
  #fillUnit(): boolean {
    while (!this.#writer.isFull && this.#decoder.next()) {
      this.#writer.begin(this.#decoder.offset);
      this.#decoder.emit(this);
    }
    return this.#writer.isFull;
  }

  /** Returns the position of the decoded commands, once it is safe to commit. */
  async #position(): Promise<StreamPosition> {
    await this.#options.definitions.aliases.store();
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
