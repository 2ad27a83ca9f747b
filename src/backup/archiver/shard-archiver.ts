/**
 * Copies the change feed of one shard into its chain. It fills one range while it uploads the previous one, and holds
 * no more. After any failure it discards both and reads again from the stored tail: the members' logs are the buffer.
 */
import type { Logger } from 'pino';
import { FeedReader } from '#clients/admin/feed-reader.ts';
import { RangeBuilder } from '#backup/archive/range-builder.ts';
import type { ShardArchiveStatus } from '#protocol/backup/archiver.ts';
import {
  type Chain,
  chainEndingAt,
  isClosed,
  lastPositionOf,
  lastTimeOf,
  type RangeHeader,
} from '#backup/timeline/chain.ts';
import { MAX_PAGE_BYTES } from '#storage/feed/page.ts';
import { ORIGIN } from '#storage/feed/position.ts';
import { type ChainWriter, isChainDamage } from './chain-writer.ts';
import { ChainEnd, type EndReason, feedError } from './errors.ts';
import { Lag } from './lag.ts';
import type { ShardMembers } from './shard-members.ts';
import { LastError } from '#service/companion/last-error.ts';
import { pause, waitFor } from '#service/retry/wait.ts';

/** A request costs a member far more than an entry, so a reader that has caught up lets entries accumulate. */
const POLL_MS = 250;
const RETRY_MS = 1000;

/** A range closes when it reaches either limit. */
export interface RangeLimits {
  readonly sizeBytes: number;
  readonly ageMs: number;
}

export interface ShardArchiverOptions {
  readonly name: string;
  readonly namespace: string;
  readonly members: ShardMembers;
  readonly writer: ChainWriter;
  readonly limits: () => RangeLimits;
  /** See `ChainStart`. If it is 0, the archive is empty and has no use for the shard's earlier entries. */
  readonly absentUntilMs: number;
  readonly onStored: (sizeBytes: number) => void;
  readonly log: Logger;
}

export class ShardArchiver {
  readonly name: string;
  readonly members: ShardMembers;
  readonly error: LastError;
  readonly #options: ShardArchiverOptions;
  readonly #feed: FeedReader;
  readonly #stopping = new AbortController();
  readonly #lag: Lag;
  /** The writer's chain is known to belong to this incarnation of the shard. */
  #isAttached = false;
  #endReason: EndReason | null = null;
  /** The number of callers that wait for entries to be stored. Ranges close early meanwhile. */
  #flushes = 0;
  /** The archiver is about to stop. */
  isDraining = false;

  constructor(options: ShardArchiverOptions) {
    const { name, members, limits, log } = options;
    this.name = name;
    this.members = members;
    this.error = new LastError(log, 'archiving');
    this.#options = options;
    const { chain } = options.writer;
    this.#lag = new Lag(chain === null || isClosed(chain) ? 0 : lastTimeOf(chain));
    // With a backlog, round trips limit the throughput, so each page then becomes one large range.
    const pageBytes = Math.min(MAX_PAGE_BYTES, 2 * limits().sizeBytes);
    this.#feed = new FeedReader({ shard: name, members: () => members.clients(), pageBytes });
  }

  get chain(): Chain | null {
    return this.#isAttached ? this.#options.writer.chain : null;
  }

  get status(): ShardArchiveStatus {
    const { name } = this;
    const tail = this.chain?.tail;
    const timeMs = tail?.timeMs ?? 0;
    const open = timeMs > 0 ? 'archiving' : 'starting';
    return {
      name,
      state: tail?.isClosing === true ? 'closed' : open,
      index: tail?.last.index ?? 0,
      timeMs,
    };
  }

  get lagMs(): number {
    return this.status.state === 'closed' ? 0 : this.#lag.valueMs;
  }

  /** Archives until the chain is closed or {@link stop} is called. Never rejects. */
  async run(): Promise<void> {
    while (!this.#isDone()) {
      try {
        const { chain } = this;
        if (chain === null || this.#endReason !== null) await this.#attach();
        else await this.#follow(chain);
      } catch (error) {
        this.error.set(error);
        if (isChainDamage(error) && this.#isAttached) this.abandonChain();
        await pause(RETRY_MS, this.#stopping.signal);
      }
    }
    this.error.clear();
    this.members.close();
  }

  stop(): void {
    this.#stopping.abort();
  }

  /** Begins a new chain, because stored ranges of the current one are lost. */
  abandonChain(): void {
    this.#endReason = 'Damaged';
  }

  /** Waits until every entry that is now committed is stored, or the chain has ended. */
  async flush(signal: AbortSignal): Promise<void> {
    await waitFor(() => this.#isAttached || this.#isDone(), signal);
    if (this.#isDone()) return;
    const number = this.chain?.number;
    const index = await this.members.commitIndex();
    await this.#flushUntil(
      (chain) => chain.number !== number || lastPositionOf(chain).index >= index,
      signal,
    );
  }

  /** Waits until an entry later than `timeMs` is stored, which makes that time restorable. */
  async flushPast(timeMs: number, signal: AbortSignal): Promise<void> {
    await this.#flushUntil((chain) => lastTimeOf(chain) > timeMs, signal);
  }

  async #flushUntil(isReached: (chain: Chain) => boolean, signal: AbortSignal): Promise<void> {
    this.#flushes++;
    await waitFor(() => this.#isDone() || (this.chain !== null && isReached(this.chain)), signal);
    this.#flushes--;
  }

  #isDone(): boolean {
    return this.#stopping.signal.aborted || this.status.state === 'closed';
  }

  /** Continues the newest stored chain if it belongs to this shard and has not ended. Otherwise begins a chain. */
  async #attach(): Promise<void> {
    const { writer, namespace, absentUntilMs, log } = this.#options;
    const incarnation = await this.members.incarnation();
    const reason = writer.chain?.incarnation === incarnation ? this.#endReason : 'New';
    if (reason !== null) {
      const found = await this.#feed.locate();
      if (found.kind !== 'located') throw feedError(found);
      const after = reason === 'New' && absentUntilMs > 0 && found.hasOrigin ? ORIGIN : found.last;
      await writer.begin({ namespace, incarnation, reason, after, absentUntilMs });
      log[reason === 'New' ? 'info' : 'warn'](
        { reason, chain: writer.chain?.number },
        'began a chain',
      );
    }
    this.#endReason = null;
    this.#isAttached = true;
  }

  /** Stores ranges until the chain ends or another archiver extends it. */
  async #follow(chain: Chain): Promise<void> {
    const interruption = new AbortController();
    let upload = Promise.resolve();
    try {
      for await (const [header, builder] of this.#readRanges(chain, interruption.signal)) {
        await upload;
        if (interruption.signal.aborted) return;
        upload = this.#upload(header, builder, interruption);
        upload.catch(() => interruption.abort());
      }
    } catch (error) {
      await upload;
      if (!(error instanceof ChainEnd)) throw error;
      // The entries that the members have compacted may have been stored by another archiver.
      const hasAdvanced = interruption.signal.aborted || (await this.#options.writer.catchUp());
      if (!hasAdvanced) this.#endReason = error.reason;
      await pause(POLL_MS, this.#stopping.signal);
    }
    await upload;
  }

  async #upload(
    header: RangeHeader,
    builder: RangeBuilder,
    interruption: AbortController,
  ): Promise<void> {
    const { writer, onStored } = this.#options;
    if (await writer.append(header, builder.pages)) onStored(builder.sizeBytes);
    else interruption.abort();
    if (writer.chain !== null) this.#lag.stored(writer.chain);
    this.error.clear();
  }

  /** Yields the ranges that follow the chain. If the feed fails, it yields the entries that it has and then throws. */
  async *#readRanges(
    chain: Chain,
    signal: AbortSignal,
  ): AsyncGenerator<[RangeHeader, RangeBuilder]> {
    let builder = new RangeBuilder(chain);
    // The first range closes at once, so that a restart or a retry adds little lag.
    let openedMs = -Infinity;
    let retiredIndex = await this.members.retiredIndex();
    let hasRetireEntry = false;
    while (!signal.aborted && !this.#isDone() && this.#endReason === null) {
      const page = await this.#feed.read(builder.last);
      if (page.kind !== 'entries') {
        if (builder.sizeBytes > 0) yield [this.#headerOf(builder, false, false), builder];
        throw feedError(page);
      }
      builder.add(page.frames);
      const isCaughtUp = page.lastIndex <= builder.last.index;
      if (isCaughtUp) this.#lag.caughtUp(builder.last.index);
      // A RETIRE entry has no effect on a shard that is importing slots, so a member must confirm it.
      hasRetireEntry ||= builder.migrations.some(({ entry }) => entry.op === 'retire');
      if (hasRetireEntry && retiredIndex === Infinity)
        retiredIndex = await this.members.retiredIndex();
      const isClosing = builder.last.index >= retiredIndex;
      if (isClosing || this.#isDue(builder, openedMs, isCaughtUp)) {
        const header = this.#headerOf(builder, isClosing, isCaughtUp);
        yield [header, builder];
        if (isClosing) return;
        builder = new RangeBuilder(chainEndingAt(header));
        openedMs = performance.now();
      }
      if (isCaughtUp) await pause(POLL_MS, this.#stopping.signal);
    }
  }

  #headerOf(builder: RangeBuilder, isClosing: boolean, isCaughtUp: boolean): RangeHeader {
    const nextRangeMs = this.isDraining && isCaughtUp ? 0 : this.#options.limits().ageMs;
    return { ...builder.header(isClosing), nextRangeMs };
  }

  #isDue({ sizeBytes }: RangeBuilder, openedMs: number, isCaughtUp: boolean): boolean {
    if (sizeBytes === 0) return false;
    const limits = this.#options.limits();
    if (sizeBytes >= limits.sizeBytes || performance.now() - openedMs >= limits.ageMs) return true;
    return isCaughtUp && (this.#flushes > 0 || this.status.state === 'starting');
  }
}
