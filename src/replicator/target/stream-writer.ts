/**
 * Writes one source stream to all target shards, exactly once. Each shard has one unit in flight and one being filled,
 * so memory does not grow with the lag. Adding a change allocates nothing. A writer that has failed stays failed.
 */
import { NodeClientError } from '#clients/admin/errors.ts';
import type { StreamPosition } from '#storage/following/state.ts';
import { firstCommandsOf, UnitWriter } from '#storage/following/unit.ts';
import type { ShardLink } from './shard-link.ts';
import { StopFollowing } from './stop.ts';

/** A primary runs a unit without interruption, so larger units delay its readers. */
const UNIT_BYTES = 256 * 1024;

/** Describes the first of some RESP commands for a message. */
export type DescribeCommand = (commands: Uint8Array) => string;

/** For each stream, the offset up to which changes are sent singly, because together they were too large. */
export type SplitOffsets = Map<string, number>;

interface ShardBuffer {
  readonly link: ShardLink;
  unit: UnitWriter;
  /** The offset that the shard has once the unit in flight is committed. */
  offset: number;
}

export class StreamWriter {
  /** True if the caller must call `send` or `commit` before the next `begin`. */
  isFull = false;
  readonly #stream: string;
  readonly #epoch: number;
  readonly #shards: readonly ShardBuffer[];
  readonly #splitOffsets: SplitOffsets;
  readonly #splitOffset: number;
  readonly #describe: DescribeCommand | undefined;
  #offset = 0;
  #inFlight: Promise<unknown> = Promise.resolve();

  constructor(
    stream: string,
    epoch: number,
    links: readonly ShardLink[],
    splitOffsets: SplitOffsets,
    describe?: DescribeCommand,
  ) {
    this.#describe = describe;
    this.#stream = stream;
    this.#epoch = epoch;
    this.#shards = links.map((link) => ({
      link,
      unit: new UnitWriter(),
      offset: link.positions.get(stream)?.offset ?? 0,
    }));
    this.#splitOffsets = splitOffsets;
    this.#splitOffset = splitOffsets.get(stream) ?? -1;
  }

  /** Begins a command, transaction or log entry that ends at `offset`. A shard that already has it skips it. */
  begin(offset: number): void {
    this.#offset = offset;
    if (offset <= this.#splitOffset) this.isFull = true;
  }

  /** Copies RESP commands for the shard with this index. */
  commands(shard: number, database: number, bytes: Uint8Array, start: number, end: number): void {
    this.#unitFor(shard, end - start)?.addCommands(database, bytes, start, end);
  }

  effects(shard: number, bytes: Uint8Array, start: number, end: number): void {
    this.#unitFor(shard, end - start)?.addEffects(bytes, start, end);
  }

  /** Deletes all keys in the slots from `first` to `last`, which the shard must own. */
  drop(shard: number, first: number, last: number): void {
    this.#unitFor(shard, last - first)?.addDrop(first, last);
  }

  /** Waits for the previous units, then sends one to every shard. The next call reports a failure. */
  async send(position: StreamPosition): Promise<void> {
    await this.#inFlight;
    this.isFull = false;
    this.#inFlight = Promise.all(this.#shards.map((shard) => this.#sendTo(shard, position)));
    // Prevent an unhandled rejection before the units are awaited.
    this.#inFlight.catch(() => undefined);
  }

  /** Resolves when all shards have committed the position. */
  async commit(position: StreamPosition): Promise<void> {
    await this.send(position);
    await this.#inFlight;
  }

  #unitFor(shard: number, addedBytes: number): UnitWriter | null {
    const { unit, offset } = this.#shards[shard];
    if (this.#offset <= offset) return null;
    if (unit.length + addedBytes >= UNIT_BYTES) this.isFull = true;
    return unit;
  }

  async #sendTo(shard: ShardBuffer, position: StreamPosition): Promise<void> {
    const { link, offset: expectedOffset } = shard;
    if (position.offset < expectedOffset) return;
    const stream = this.#stream;
    const reached = {
      ...position,
      timeMs: Math.max(position.timeMs, link.positions.get(stream)?.timeMs ?? 0),
    };
    const bytes = shard.unit.finish({ epoch: this.#epoch, stream, expectedOffset, reached });
    // Release a buffer that a large value has grown.
    if (bytes.length > 4 * UNIT_BYTES) shard.unit = new UnitWriter();
    shard.offset = reached.offset;
    try {
      await link.call((primary) => primary.applyUnit(bytes));
      link.positions.set(stream, reached);
    } catch (error) {
      if (!(error instanceof NodeClientError)) throw error;
      await this.#handleRefusal(link, error, reached.offset, bytes);
    }
  }

  /** Resolves only if the unit is committed, because the response to an earlier attempt was lost. */
  async #handleRefusal(
    link: ShardLink,
    error: NodeClientError,
    offset: number,
    unit: Uint8Array,
  ): Promise<void> {
    const { code, details } = error;
    const what = `shard ${link.name} refused stream ${this.#stream} before offset ${offset}`;
    const cause = typeof details['message'] === 'string' ? details['message'] : error.message;
    if (code === 'WrongPosition') {
      await link.read();
      if (link.positions.get(this.#stream)?.offset === offset) return;
    } else if (code === 'TooLarge' && offset > this.#splitOffset) {
      this.#splitOffsets.set(this.#stream, offset);
    } else if (code === 'TooLarge') {
      const commands = firstCommandsOf(unit);
      const first = commands && this.#describe?.(commands);
      const change = first ? `the command or transaction that begins with ${first}` : 'a change';
      await link.waitForHigherLimit(
        `${change} is too large: raise the memory of the members or proto-max-bulk-len, and following continues (${what}: ${cause})`,
      );
    } else if (code === 'UnitRefused') {
      const remedy = 'following cannot resume, so fix the cause in a new cluster';
      throw new StopFollowing(code, `${what}: ${cause}; ${remedy}`);
    }
    throw error;
  }
}
