/** Runs one stream for each chain of the source, and adds streams for new shards. */
import { setMaxListeners } from 'node:events';
import type { Archive } from '#backup/archive/archive.ts';
import { pause } from '#service/retry/wait.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import type { ExportRecord } from '#protocol/slots/ledger.ts';
import { ownsAll } from '#protocol/slots/spans.ts';
import type { Problem } from '#protocol/replicator/status.ts';
import { ChainStream, type StreamOptions, type Timing } from './chain-stream.ts';
import { retryable } from './errors.ts';
import { findNewChains } from './new-chains.ts';
import type { StandbyTarget } from './ports.ts';
import type { ArchivePosition } from './position.ts';
import { hasReleased } from './source-shard.ts';

const DEFAULT_TIMING: Timing = { pollMs: 500, stallMs: 30_000 };

export class Follower {
  readonly #options: StreamOptions;
  readonly #failure = new AbortController();
  readonly #streams: ChainStream[] = [];
  readonly #runs: Promise<void>[] = [];
  #listingProblem: Problem | null = null;

  constructor(
    archive: Archive,
    target: StandbyTarget,
    stopping: AbortSignal,
    timing = DEFAULT_TIMING,
  ) {
    const signal = AbortSignal.any([stopping, this.#failure.signal]);
    setMaxListeners(0, signal);
    const isReleased: StreamOptions['isReleased'] = (imported) =>
      this.positions.some(
        ({ chain, shard }) => chain.shard === imported.from && hasReleased(shard, imported),
      );
    const hasReceiver = this.#hasReceiver.bind(this);
    this.#options = { ...timing, archive, target, signal, isReleased, hasReceiver };
  }

  /** The positions that all target shards have committed. */
  get positions(): ArchivePosition[] {
    return this.#streams.map(({ committed }) => committed);
  }

  /** A fault that is being retried. A wait for a RELEASE is usually the result of another stream's fault. */
  get problem(): Problem | null {
    const problems = [this.#listingProblem, ...this.#streams.map(({ problem }) => problem)].filter(
      (one) => one !== null,
    );
    return problems.find(({ code }) => code !== 'AwaitingRelease') ?? problems.at(0) ?? null;
  }

  /** True until each stream's first request has ended. An absent {@link problem} means nothing before that. */
  get isConnecting(): boolean {
    const active = this.#streams.filter(({ committed }) => !committed.shard.isRetired);
    return active.length === 0 || active.some(({ hasPolled }) => !hasPolled);
  }

  /** The target has everything that the archive holds for every slot. */
  get isAtTail(): boolean {
    return coverAllSlots(this.#streams.filter(({ isAtTail }) => isAtTail));
  }

  /** Rejects with the reason of the signal, or with the first fault that is not retried. */
  async run(positions: readonly ArchivePosition[]): Promise<never> {
    const { signal, pollMs } = this.#options;
    for (const position of positions) this.#start(position);
    // Only some target shards may know a stream that began just before a restart.
    for (let isFirst = true; !signal.aborted; isFirst = false) {
      if (isFirst || this.#listingProblem !== null || this.#lacksStream()) {
        await this.#addStreams().catch((error: unknown) => this.#failure.abort(error));
      }
      await pause(pollMs, signal);
    }
    await Promise.all(this.#runs);
    throw signal.reason;
  }

  #streamOf(name: string): ChainStream | undefined {
    return this.#streams.find(
      ({ committed: { chain, shard } }) => chain.shard === name && !shard.isRetired,
    );
  }

  /**
   * A stream that has not reached the import may belong to a removed shard with the same name. A stream at the end of its
   * archive does not, and waiting for it would withhold the sender's later writes from a forced promotion.
   */
  #hasReceiver(from: string, { to, number, epoch }: ExportRecord): boolean {
    const receiver = this.#streamOf(to);
    if (receiver === undefined || receiver.committed.index === 0) return false;
    return (
      receiver.isAtTail ||
      receiver.committed.shard.imports.some(
        (one) => one.from === from && one.number === number && one.epoch === epoch,
      )
    );
  }

  #lacksStream(): boolean {
    return (
      !coverAllSlots(this.#streams) ||
      this.#streams.some(
        ({ awaitedShard }) => awaitedShard !== null && this.#streamOf(awaitedShard) === undefined,
      )
    );
  }

  #start(position: ArchivePosition): void {
    const stream = new ChainStream(position, this.#options);
    this.#streams.push(stream);
    this.#runs.push(stream.run().catch((error: unknown) => this.#failure.abort(error)));
  }

  async #addStreams(): Promise<void> {
    try {
      for (const added of await findNewChains(this.#options.archive, this.positions))
        this.#start(added);
      this.#listingProblem = null;
    } catch (error) {
      this.#listingProblem = retryable(error);
    }
  }
}

function coverAllSlots(streams: readonly ChainStream[]): boolean {
  const slots = streams.flatMap(({ committed }) => committed.shard.slots);
  return ownsAll(
    slots.toSorted((one, other) => one.first - other.first),
    0,
    SLOT_COUNT - 1,
  );
}
