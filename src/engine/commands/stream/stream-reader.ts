/**
 * Shared implementation of XREAD and XREADGROUP, used for both the first attempt and retries after blocking. It
 * validates all keys, groups and IDs, and then returns the entries of each stream that has any. `$` means the stream's
 * last ID when the command arrived, and `+` selects its last entry at each attempt.
 */
import type { BlockedCommand, KeyChanges } from '#engine/commands/blocked-command.ts';
import { mayGrow, mayHoldKeys, replyIsLost } from '#engine/commands/memory-limits.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { HIGHEST, StreamId } from '#storage/data/stream/id.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { countsTrimmed, incremented, maxPendingChanges, useConsumer } from './consumers.ts';
import { isCharacter, readId, replyId } from './id-argument.ts';
import { type ReadForm, ReadOptions } from './read-options.ts';
import { findGroup, findStream, isTrimmed, replyEntry, replyFromHere } from './replies.ts';

const DOLLAR = 0x24;
const GREATER = 0x3e;
const PLUS = 0x2b;
/** An ID array longer than this is not kept for the next command. */
const KEPT_IDS = 16;
/** Memory of an entry in the pending lists of its group and its consumer. */
const PENDING_ENTRY_BYTES = 96;

const from = new StreamId();
const pendingId = new StreamId();

/** The reader for the next command. It is reused until a command blocks and keeps it. */
let spare: StreamReader | undefined;

/** Runs XREAD or XREADGROUP. */
export function readStreams(context: CommandContext, form: ReadForm): void {
  const reader = spare ?? new StreamReader();
  spare = reader;
  const { options } = reader;
  if (!options.read(context, form)) return;
  if (!mayHoldKeys(context, options.streamCount)) return;
  reader.begin();
  if (reader.tryAnswer(context)) return;
  if (options.timeoutMs < 0 || !context.session.mayBlock) {
    reader.onTimeout(context);
    return;
  }
  spare = undefined;
  context.session.block(reader, options.timeoutMs);
}

export class StreamReader implements BlockedCommand {
  readonly options = new ReadOptions();
  /** For each stream, the ID after which to read. */
  #after: StreamId[] = [];
  /** True once `$` has been resolved to an ID. */
  #begun = false;

  /** Resets the reader after the options of a new command are parsed. */
  begin(): void {
    this.#begun = false;
    const { streamCount } = this.options;
    if (this.#after.length > KEPT_IDS) this.#after = [];
    while (this.#after.length < streamCount) this.#after.push(new StreamId());
  }

  get awaits(): KeyChanges {
    const { keysAt, streamCount, groupAt } = this.options;
    return { from: keysAt, end: keysAt + streamCount, type: 'stream', wakeOnDelete: groupAt > 0 };
  }

  tryAnswer(context: CommandContext): boolean {
    const { reply } = context;
    const { streamCount } = this.options;
    for (let i = 0; i < streamCount; i++) if (!this.#check(context, i)) return true;
    if (this.options.groupAt > 0 && !mayGrow(context)) return true;
    this.#begun = true;
    const at = reply.beginArray();
    let given = 0;
    for (let i = 0; i < streamCount; i++) if (this.#replyStream(context, i)) given++;
    if (given === 0) return false;
    if (reply.protocol === 3) reply.endMap(at, given);
    else reply.endArray(at, given);
    return true;
  }

  onTimeout({ reply }: CommandContext): void {
    reply.nullArray();
  }

  /** Checks the key and group of stream `i` and parses its ID. Writes an error and returns false if any is invalid. */
  #check(context: CommandContext, i: number): boolean {
    const { args, given, keyspace, reply } = context;
    const { groupAt, keysAt, streamCount } = this.options;
    const found = findStream(context, keysAt + i);
    if (found === 'refused') return false;
    if (groupAt > 0 && (found === 'none' || !findGroup(context, groupAt))) {
      reply.error(ERRORS.noGroupToRead(given.text(keysAt + i), args.text(groupAt)));
      return false;
    }
    const idAt = keysAt + streamCount + i;
    const after = this.#after[i];
    if (isCharacter(args, idAt, DOLLAR)) {
      if (groupAt > 0) return refuse(context, ERRORS.lastIdInGroup);
      if (this.#begun) return found === 'none' || !isTrimmed(context, keysAt + i, after);
      if (found === 'found') after.copyFrom(keyspace.streams.lastId);
      else after.setLowest();
      return true;
    }
    if (this.options.form === 'xread with +' && isCharacter(args, idAt, PLUS)) {
      if (found === 'found' && keyspace.streams.seekBack(HIGHEST)) {
        after.copyFrom(keyspace.streams.id);
        after.decrement();
      } else after.setLowest();
      return true;
    }
    if (!isCharacter(args, idAt, GREATER)) {
      if (!readId(context, idAt, after)) return false;
      return groupAt > 0 || found === 'none' || !isTrimmed(context, keysAt + i, after);
    }
    if (groupAt === 0) return refuse(context, ERRORS.newEntriesWithoutGroup);
    // As in Redis, `>` is equivalent to the highest ID.
    after.setHighest();
    return true;
  }

  /** Writes the entries of stream `i`. Writes nothing and returns false if there are none. */
  #replyStream(context: CommandContext, i: number): boolean {
    const { keyspace } = context;
    const { groupAt, keysAt, maxEntries } = this.options;
    if (findStream(context, keysAt + i) === 'none') return false;
    from.copyFrom(this.#after[i]);
    if (groupAt > 0) {
      findGroup(context, groupAt);
      useConsumer(context, keysAt + i, groupAt + 1);
      if (from.compare(HIGHEST) !== 0) {
        this.#replyPending(context, i);
        return true;
      }
      from.copyFrom(keyspace.streamGroups.lastDeliveredId);
    }
    if (!from.increment()) return false;
    if (!keyspace.streams.seek(from)) return false;
    beginStream(context, keysAt + i);
    const count = replyFromHere(
      context,
      HIGHEST,
      groupAt > 0 ? Math.min(maxEntries, maxDelivered(context)) : maxEntries,
    );
    if (groupAt > 0 && !replyIsLost(context)) this.#deliver(context, i, count);
    return true;
  }

  #deliver(context: CommandContext, i: number, count: number): void {
    const { args, keyspace } = context;
    const { streamGroups: groups, nowMs } = keyspace;
    const keyAt = this.options.keysAt + i;
    const [start, end] = [args.start(keyAt), args.end(keyAt)];
    const { acknowledged } = this.options;
    groups.deliver(args.bytes, start, end, count, acknowledged, nowMs, countsTrimmed(context));
  }

  /** Redelivers the consumer's pending entries after `from`. */
  #replyPending(context: CommandContext, i: number): void {
    const { args, keyspace, reply } = context;
    const { groupAt, keysAt } = this.options;
    const most = Math.min(this.options.maxEntries, maxPendingChanges(context, groupAt));
    const { streams, streamGroups: groups, nowMs } = keyspace;
    const [start, end] = [args.start(keysAt + i), args.end(keysAt + i)];
    beginStream(context, keysAt + i);
    const at = reply.beginArray();
    let count = 0;
    while (count < most && from.increment() && groups.seekPending(from, true)) {
      count++;
      pendingId.copyFrom(groups.pendingId);
      from.copyFrom(pendingId);
      if (streams.find(pendingId)) {
        replyEntry(context);
        // Keep the active time, because the consumer received no new entry.
        const { activeAtMs } = groups;
        const deliveryCount = incremented(groups.deliveryCount);
        groups.assignPending(args.bytes, start, end, pendingId, nowMs, deliveryCount);
        groups.servedConsumer(activeAtMs);
      } else {
        // The entry was deleted after it was delivered.
        reply.array(2);
        replyId(reply, pendingId);
        reply.nullArray();
      }
    }
    reply.endArray(at, count);
  }
}

/**
 * Returns how many more entries may become pending before the keyspace exceeds its budget. The next read gets the rest.
 */
function maxDelivered(context: CommandContext): number {
  return Math.max(1, Math.floor(context.node.memory.remainingGrowthBytes / PENDING_ENTRY_BYTES));
}

/** Writes the name of the stream in argument `keyAt`, which its entries follow. */
function beginStream({ given, reply }: CommandContext, keyAt: number): void {
  if (reply.protocol === 2) reply.array(2);
  reply.bulk(given.bytes, given.start(keyAt), given.end(keyAt));
}

function refuse({ reply }: CommandContext, error: string): false {
  reply.error(error);
  return false;
}
