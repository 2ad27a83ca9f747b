/**
 * A reusable buffer of members and scores, built on {@link MemberBuffer}. It holds the result of an operation on
 * several keys, or a result that may overwrite its source key.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { compareBytes } from '#base/bytes.ts';
import { mayStore } from '#engine/commands/memory-limits.ts';
import { raiseStored } from '#engine/commands/notify.ts';
import { MemberBuffer } from '#engine/commands/set/member-buffer.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import type { KeyEvent } from '#storage/keyspace/key-events.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

const INITIAL_MEMBERS = 64;
/** A score array larger than this is freed after the command. */
const KEPT_MEMBERS = 4096;

/** How a member's scores from several keys are combined. */
export type Aggregate = 'SUM' | 'MIN' | 'MAX';

/** Combines two scores. As in Redis, the sum of opposite infinities is 0. */
export function aggregated(aggregate: Aggregate, one: number, other: number): number {
  if (aggregate === 'MIN') return other < one ? other : one;
  if (aggregate === 'MAX') return other > one ? other : one;
  const sum = one + other;
  return Number.isNaN(sum) ? 0 : sum;
}

export class ScoredMembers {
  readonly #members = new MemberBuffer();
  #scores = new Float64Array(INITIAL_MEMBERS);

  get count(): number {
    return this.#members.count;
  }

  /** Starts a new, empty result. */
  clear(context: CommandContext): void {
    this.#members.clear(context);
  }

  #release(): void {
    if (this.#scores.length > KEPT_MEMBERS) this.#scores = new Float64Array(INITIAL_MEMBERS);
    this.#members.release();
  }

  /** Adds a member, which must not be present. */
  append(member: ByteRange, score: number): void {
    this.#members.append(member.bytes, member.start, member.end);
    if (!this.#members.overflowed) this.#setScore(this.#members.positionCount - 1, score);
  }

  /** Adds a member, or combines the score with its existing score. */
  combine(member: ByteRange, score: number, aggregate: Aggregate): void {
    const isNew = this.#members.add(member.bytes, member.start, member.end);
    if (this.#members.overflowed) return;
    const { position } = this.#members;
    const combined = isNew ? score : aggregated(aggregate, this.#scores[position], score);
    this.#setScore(position, combined);
  }

  /** Removes a member if it is present. */
  remove(member: ByteRange): void {
    this.#members.remove(member.bytes, member.start, member.end);
  }

  /** Replies with the members, sorted by score and then by bytes. */
  reply(context: CommandContext, withScores: boolean): void {
    if (!this.#refused(context)) this.#reply(context, withScores);
    this.#release();
  }

  #reply({ reply }: CommandContext, withScores: boolean): void {
    const members = this.#members;
    reply.array(withScores && reply.protocol === 2 ? this.count * 2 : this.count);
    for (const position of this.#sorted()) {
      if (withScores && reply.protocol === 3) reply.array(2);
      reply.bulk(members.bytes, members.start(position), members.end(position));
      if (withScores) reply.double(this.#scores[position]);
    }
  }

  /** Replaces the key in argument 1, whatever its type, with the members and replies with their count. */
  store(context: CommandContext, event: KeyEvent): void {
    const fits =
      !this.#refused(context) && mayStore(context, 1, this.count, this.#members.byteLength);
    if (fits) this.#store(context, event);
    this.#release();
  }

  #store(context: CommandContext, event: KeyEvent): void {
    const { args, keyspace, reply } = context;
    const members = this.#members;
    const key = args.bytes;
    const keyStart = args.start(1);
    const keyEnd = args.end(1);
    const wasThere = keyspace.deleteForReplace(key, keyStart, keyEnd);
    const { bytes, positionCount } = members;
    for (let position = 0; position < positionCount; position++) {
      const end = members.end(position);
      if (end < 0) continue;
      const score = this.#scores[position];
      keyspace.sortedSets.add(key, keyStart, keyEnd, score, bytes, members.start(position), end);
    }
    raiseStored(context, event, this.count, wasThere);
    reply.integer(this.count);
  }

  #refused({ reply }: CommandContext): boolean {
    if (!this.#members.overflowed) return false;
    reply.limitError(ERRORS.resultTooLarge);
    return true;
  }

  #setScore(position: number, score: number): void {
    if (position >= this.#scores.length) {
      const grown = new Float64Array(this.#scores.length * 2);
      grown.set(this.#scores);
      this.#scores = grown;
    }
    this.#scores[position] = score;
  }

  /** Returns the buffer indexes of the present members, in sorted-set order. */
  #sorted(): Int32Array {
    const members = this.#members;
    const scores = this.#scores;
    const order = new Int32Array(this.count);
    let count = 0;
    for (let position = 0; position < members.positionCount; position++) {
      if (members.end(position) >= 0) order[count++] = position;
    }
    const { bytes } = members;
    return order.sort((a, b) => {
      if (scores[a] !== scores[b]) return scores[a] < scores[b] ? -1 : 1;
      return compareBytes(
        bytes,
        members.start(a),
        members.end(a),
        bytes,
        members.start(b),
        members.end(b),
      );
    });
  }
}
