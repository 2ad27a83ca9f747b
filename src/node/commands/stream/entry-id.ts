/** The id that XADD gives an entry: `*`, `ms-*`, or one that the client names. */
import { StreamId } from '#node/data/stream/id.ts';
import type { CommandContext } from '#node/commands/spec.ts';
import { isCharacter, readId } from './id-argument.ts';
import { ERRORS } from '#node/resp/errors.ts';

const STAR = 0x2a;
const MINUS = 0x2d;

/** One is made and used again. */
export class EntryId {
  readonly id = new StreamId();
  #given: 'nothing' | 'ms' | 'all' = 'nothing';
  /** Of those with the given milliseconds. */
  readonly #highest = new StreamId();

  /** Reads argument `i`; false when it is none, and the error has been written. */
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

  /** It is 0-0, which no entry has. */
  get isNone(): boolean {
    return this.#given === 'all' && this.id.isLowest;
  }

  /**
   * Makes `id` that of the next entry after `last`, which is not the highest one; false when what was given is not
   * above that. Times never go back: an id of now that is not above the last is that one's next.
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
