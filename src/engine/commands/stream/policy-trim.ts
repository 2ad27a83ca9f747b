/**
 * Trims a stream with DELREF or ACKED. Both visit each entry, so `~` only limits their work. A first pass that changes
 * nothing measures the effects, so that a command that is too large fails before it writes.
 */
import { mayWrite } from '#engine/commands/memory-limits.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { LOWEST, StreamId } from '#storage/data/stream/id.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { EFFECT_BYTES, MAX_LOOKUPS } from './deletion.ts';

/** One instance is reused. Its methods apply to the open stream, whose key is argument 1. */
export class PolicyTrim {
  /** True for ACKED, and false for DELREF. */
  keepsReferenced = false;
  /** The threshold is `minId` or, if that is null, `maxLength`. */
  minId: StreamId | null = null;
  maxLength = 0;
  /** No node is started that could raise the number of removed entries above this. 0 means no limit. */
  limit = 0;
  /** As in Redis, MAXLEN stops after the node that holds the threshold, even if ACKED has kept entries there. */
  stopsAtNode = true;

  readonly #id = new StreamId();
  /** The lowest last delivered ID of all groups. */
  readonly #readByAll = new StreamId();
  /** No entry from the current one to just below this ID is pending in any group. */
  readonly #nextPending = new StreamId();
  readonly #maxDeletedId = new StreamId();
  #lookups = 0;
  #effectBytes = 0;

  /**
   * Writes an error and returns false if the trimming exceeds the limits of one command.
   * @param added the number of entries that the command appends first.
   */
  check(context: CommandContext, added: number): boolean {
    this.#pass(context, added, false);
    if (this.#lookups <= MAX_LOOKUPS) return mayWrite(context, 0, this.#effectBytes);
    context.reply.limitError(ERRORS.tooManyTrimLookups(MAX_LOOKUPS));
    return false;
  }

  /** Returns the number of removed entries. */
  run(context: CommandContext): number {
    const { args, keyspace } = context;
    const { streams } = keyspace;
    const maxDeletedId = this.#maxDeletedId;
    maxDeletedId.copyFrom(streams.maxDeletedId);
    const removed = this.#pass(context, 0, true);
    // Unlike XDEL, trimming does not change the highest deleted ID.
    if (streams.maxDeletedId.compare(maxDeletedId) !== 0) {
      const { lastId, entriesAdded } = streams;
      streams.setIds(args.bytes, args.start(1), args.end(1), lastId, entriesAdded, maxDeletedId);
    }
    return removed;
  }

  #pass(context: CommandContext, added: number, applies: boolean): number {
    const { args, keyspace } = context;
    const { streams } = keyspace;
    const excess = this.minId === null ? streams.length + added - this.maxLength : Infinity;
    const id = this.#id;
    this.#begin(context);
    let removed = 0;
    // The entries before the first one that stays are removed at the end, with one effect.
    let leading = 0;
    let leftInNode = 0;
    let isLastNode = false;
    let more = streams.seek(LOWEST);
    for (let visited = 0; more && removed < excess && this.#isCandidate(streams.id); visited++) {
      if (leftInNode === 0) {
        leftInNode = streams.entriesInNode;
        if (isLastNode || (this.limit > 0 && removed + leftInNode > this.limit)) break;
        isLastNode = this.stopsAtNode && removed + leftInNode > excess;
      }
      leftInNode--;
      id.copyFrom(streams.id);
      const isPending = id.compare(this.#nextPending) >= 0 && this.#visitGroups(context, applies);
      if (!applies && this.#lookups > MAX_LOOKUPS) break;
      if (!(isPending && this.keepsReferenced)) {
        if (leading === visited) leading++;
        else if (applies) streams.delete(args.bytes, args.start(1), args.end(1), id);
        else this.#effectBytes += EFFECT_BYTES;
        removed++;
      }
      const hasChanged = applies && (isPending || leading <= visited);
      more = hasChanged ? id.increment() && streams.seek(id) : streams.next();
    }
    if (applies && leading > 0)
      streams.removeFirst(args.bytes, args.start(1), args.end(1), leading);
    return removed;
  }

  #begin({ keyspace }: CommandContext): void {
    const groups = keyspace.streamGroups;
    const readByAll = this.#readByAll;
    this.#lookups = 0;
    this.#effectBytes = 0;
    this.#nextPending.setLowest();
    readByAll.setHighest();
    for (let more = this.keepsReferenced && groups.first(); more; more = groups.next()) {
      if (groups.lastDeliveredId.compare(readByAll) < 0) readByAll.copyFrom(groups.lastDeliveredId);
    }
  }

  #isCandidate(id: StreamId): boolean {
    return id.compare(this.#readByAll) <= 0 && (this.minId === null || id.compare(this.minId) < 0);
  }

  /** Returns true if the current entry is pending in any group. DELREF then acknowledges it in each of them. */
  #visitGroups(context: CommandContext, applies: boolean): boolean {
    const { args, keyspace } = context;
    const groups = keyspace.streamGroups;
    const id = this.#id;
    const nextPending = this.#nextPending;
    let isPending = false;
    nextPending.setHighest();
    for (let more = groups.first(); more; more = groups.next()) {
      this.#lookups++;
      if (!groups.seekPending(id, false)) continue;
      if (groups.pendingId.compare(nextPending) < 0) nextPending.copyFrom(groups.pendingId);
      if (groups.pendingId.compare(id) !== 0) continue;
      if (this.keepsReferenced) return true;
      isPending = true;
      if (applies) groups.acknowledge(args.bytes, args.start(1), args.end(1), id);
      else this.#effectBytes += EFFECT_BYTES + groups.name.length;
    }
    return isPending;
  }
}
