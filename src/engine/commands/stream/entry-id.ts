/** Parses the ID argument of XADD (`*`, `ms-*` or an explicit ID) and chooses the ID of the new entry. */
import type { CommandContext } from '#engine/commands/spec.ts';
import { StreamId } from '#storage/data/stream/id.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { isCharacter, readId } from './id-argument.ts';

const STAR = 0x2a;
const MINUS = 0x2d;

/** One instance is reused for all commands. */
export class EntryId {
  readonly id = new StreamId();
  #given: 'nothing' | 'ms' | 'all' = 'nothing';
  /** The highest ID with the given milliseconds. */
  readonly #highest = new StreamId();

  /** Parses argument `i`. Writes an error and returns false if it is invalid. */
  read(context: CommandContext, i: number): boolean {
    const { args, reply } = context;
    if (isCharacter(args, i, STAR)) {
      this.#given = 'nothing';
      return true;
    }
    const end = args.end(i);
    const isOpen =
      args.length(i) > 2 && args.bytes[end - 1] === STAR && args.bytes[end - 2] === MINUS;
    this.#given = isOpen ? 'ms' : 'all';
    if (!isOpen) return readId(context, i, this.id);
    if (this.id.readMs(args.bytes, args.start(i), end - 2)) return true;
    reply.error(ERRORS.invalidStreamId);
    return false;
  }

  /** True if the argument is `*`. */
  get isGenerated(): boolean {
    return this.#given === 'nothing';
  }

  /** True if the ID is 0-0, which no entry may have. */
  get isNone(): boolean {
    return this.#given === 'all' && this.id.isLowest;
  }

  /**
   * Sets `id` to the ID for the entry after `last`, which must not be the maximum ID. Returns false if the given ID is
   * not above `last`. IDs never decrease: if the current time is not above `last`, the successor of `last` is used.
   */
  choose(last: StreamId, nowMs: number): boolean {
    const { id } = this;
    if (this.#given === 'all') return id.compare(last) > 0;
    if (this.#given === 'nothing') {
      id.set(nowMs, 0);
      if (id.compare(last) > 0) return true;
      id.copyFrom(last);
      return id.increment();
    }
    const highest = this.#highest;
    highest.copyFrom(id);
    highest.setSequence('highest');
    if (last.compare(highest) >= 0) return false;
    if (id.compare(last) > 0) return true;
    id.copyFrom(last);
    return id.increment();
  }
}
