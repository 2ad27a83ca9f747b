/** Applies one chain to the target, and keeps the order of its slot migrations with the other streams. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Archive } from '#backup/archive/archive.ts';
import type { Range } from '#backup/timeline/chain.ts';
import { FrameCursor } from '#storage/feed/frames.ts';
import type { ExportRecord, ImportRecord } from '#protocol/slots/ledger.ts';
import { BASELINE_LEVEL, FORMAT_LEVEL, levelOf } from '#protocol/log/entry.ts';
import type { Problem } from '#protocol/replicator/status.ts';
import { ChainReader } from './chain-reader.ts';
import { EffectRouter } from './effect-router.ts';
import { retryable } from './errors.ts';
import type { EffectsWriter, StandbyTarget } from './ports.ts';
import { type ArchivePosition, encodePosition, streamName } from './position.ts';
import { endsUnit, StreamDecoder } from './stream-decoder.ts';

const RELEASE_POLL_MS = 10;

export interface Timing {
  readonly pollMs: number;
  /** A stream that makes no progress for this long searches for the cause or reports it. */
  readonly stallMs: number;
}

export interface StreamOptions extends Timing {
  readonly archive: Archive;
  readonly target: StandbyTarget;
  readonly signal: AbortSignal;
  /** True if the target has committed the RELEASE of this import. */
  readonly isReleased: (imported: ImportRecord) => boolean;
  /** True if the target has committed a position of the shard that receives this export. */
  readonly hasReceiver: (from: string, exported: ExportRecord) => boolean;
}

export class ChainStream {
  /** The position that all target shards have committed. */
  committed: ArchivePosition;
  /** The last poll found no further range. */
  isAtTail = false;
  /** A request to the archive has succeeded or set `problem`. */
  hasPolled = false;
  problem: Problem | null = null;
  /** The shard whose import this stream waits for. */
  awaitedShard: string | null = null;
  readonly #options: StreamOptions;
  readonly #reader: ChainReader;
  readonly #writer: EffectsWriter;
  readonly #decoder: StreamDecoder;

  constructor(start: ArchivePosition, options: StreamOptions) {
    const { archive, target, stallMs } = options;
    this.committed = start;
    this.#options = options;
    this.#reader = new ChainReader(archive, start, stallMs);
    this.#writer = target.open(streamName(start.chain));
    this.#decoder = new StreamDecoder(start, new EffectRouter(target.shards, this.#writer));
  }

  /** Resolves when the source shard is retired. */
  async run(): Promise<void> {
    const { signal, pollMs } = this.#options;
    while (!this.committed.shard.isRetired) {
      signal.throwIfAborted();
      const range = await this.#read();
      this.hasPolled = true;
      this.isAtTail = range === null && this.problem === null;
      await (range === null ? sleep(pollMs, undefined, { signal }) : this.#apply(range));
    }
  }

  async #read(): Promise<Range | null> {
    try {
      const range = await this.#reader.next();
      this.problem = null;
      return range;
    } catch (error) {
      this.problem = retryable(error);
      return null;
    }
  }

  /** The stream commits before every wait, because another stream may be waiting for one of its migration entries. */
  async #apply({ header, entries }: Range): Promise<void> {
    const { shard } = this.#decoder;
    const frame = new FrameCursor(entries);
    const previous = new FrameCursor(entries);
    let canCommit = false;
    for (; frame.next(); previous.next()) {
      if (frame.index <= shard.tracker.index) continue;
      const isComplete = endsUnit(frame);
      const imported = shard.importOwnedBy(frame);
      const exported = shard.exportReleasedBy(frame);
      const isNewLevel = levelOf(frame.kind) > Math.max(BASELINE_LEVEL, shard.tracker.formatLevel);
      const mayWait = !isComplete || (imported ?? exported) !== undefined || isNewLevel;
      if (canCommit && (mayWait || this.#writer.isFull)) {
        await this.#commit(this.#decoder.positionAt(previous, header));
      }
      if (imported !== undefined) await this.#untilReleased(imported);
      if (exported !== undefined) await this.#untilImported(exported);
      if (isNewLevel) await this.#untilLogged(levelOf(frame.kind));
      this.#writer.begin(frame.index);
      shard.apply(frame);
      canCommit = isComplete;
    }
    if (canCommit) await this.#commit(this.#decoder.positionAt(previous, header));
  }

  async #commit(position: ArchivePosition): Promise<void> {
    await this.#writer.commit(encodePosition(position));
    this.committed = position;
  }

  async #untilReleased(imported: ImportRecord): Promise<void> {
    const { from, first, last } = imported;
    await this.#until(`shard ${from} releases slots ${first} to ${last}`, () =>
      this.#options.isReleased(imported),
    );
  }

  /** Lag and loss are computed from the committed positions, so they would omit slots that have no stream. */
  async #untilImported(exported: ExportRecord): Promise<void> {
    const { to, first, last } = exported;
    this.awaitedShard = to;
    await this.#until(`shard ${to} imports slots ${first} to ${last}`, () =>
      this.#options.hasReceiver(this.committed.chain.shard, exported),
    );
    this.awaitedShard = null;
  }

  async #until(event: string, hasHappened: () => boolean): Promise<void> {
    const { stallMs, signal } = this.#options;
    const message =
      `source shard ${this.committed.chain.shard} waits until the archive of ${event}: ` +
      "check the source's archiver and the access to its archive";
    const reportAtMs = performance.now() + stallMs;
    while (!hasHappened()) {
      if (performance.now() > reportAtMs) this.problem = { code: 'AwaitingRelease', message };
      await sleep(RELEASE_POLL_MS, undefined, { signal });
    }
    this.problem = null;
  }

  async #untilLogged(level: number): Promise<void> {
    const { target, pollMs, signal } = this.#options;
    const isReadable = async (): Promise<boolean> =>
      level <= FORMAT_LEVEL && level <= (await target.formatLevel());
    while (!(await isReadable())) {
      const message = `the source uses format level ${level}: upgrade this cluster to the source's version`;
      this.problem = { code: 'FormatLevel', message };
      await sleep(pollMs, undefined, { signal });
    }
    this.problem = null;
  }
}
