/**
 * Tracks the changes that Raft must persist, the writes in flight, and the messages that must wait for them.
 *
 * A message that requests or grants a vote, or acknowledges entries, is sent only after all changes made before it are
 * durable (rule R7 in ./SPEC.md). Each write has a sequence number (`seq`), and the disk completes writes in that
 * order, so a message needs to wait only for the last write that it depends on.
 *
 * Invariants: sequence numbers are assigned and reported as durable in order. `durableIndex` is the highest index up to
 * which the member's current log is on disk; writes in flight do not count. It is 0 while a snapshot has replaced the
 * log (a restart) and that change is not yet durable.
 */
import { invariant } from '#base/invariant.ts';
import { type Entry, entryBytes } from '#protocol/log/entry.ts';
import type { HardState } from './hard-state.ts';
import type { Message } from './message.ts';
import type { Persist } from './ready.ts';

export class Durability {
  /** The size of the entries that were submitted to the disk but are not yet reported as durable. */
  unsyncedBytes = 0;
  #durableIndex: number;
  /** This field and the next three hold the content of the next write. */
  #hardStateDue = false;
  #restart: { readonly index: number; readonly term: number } | null = null;
  #truncateFrom: number | null = null;
  #entries: Entry[] = [];
  /** Writes in flight, oldest first. `lastIndex` is the last log index on disk after the write, or 0 if unchanged. */
  readonly #writing: { readonly seq: number; readonly bytes: number; lastIndex: number }[] = [];
  #seq = 0;
  #persistedSeq = 0;
  /** The seq of the last write that contains a hard state. */
  #hardStateSeq = 0;
  #messages: Message[] = [];
  /** Ascending by `seq`. */
  #held: { readonly seq: number; readonly message: Message }[] = [];

  /** @param lastIndex the end of the log on disk. */
  constructor(lastIndex: number) {
    this.#durableIndex = lastIndex;
  }

  get durableIndex(): number {
    return this.#durableIndex;
  }

  /** True if the current term and vote are on disk. */
  get hardStateDurable(): boolean {
    return !this.#hardStateDue && this.#hardStateSeq <= this.#persistedSeq;
  }

  /** Records that the term or the vote has changed. */
  hardStateChanged(): void {
    this.#hardStateDue = true;
  }

  append(entry: Entry): void {
    this.#entries.push(entry);
  }

  /** Records that the entries from index `from` on were removed from the log. */
  truncate(from: number): void {
    const pending = this.#entries;
    if (pending.length > 0 && pending[0].index <= from) {
      pending.length = from - pending[0].index;
      return;
    }
    pending.length = 0;
    this.#truncateFrom = Math.min(this.#truncateFrom ?? from, from);
    this.#durableIndex = Math.min(this.#durableIndex, from - 1);
    for (const write of this.#writing) write.lastIndex = Math.min(write.lastIndex, from - 1);
  }

  /** Records that the log restarts empty after this entry, superseding its content and all writes in flight. */
  restart(index: number, term: number): void {
    this.#entries = [];
    this.#truncateFrom = null;
    this.#restart = { index, term };
    this.#durableIndex = 0;
    for (const write of this.#writing) write.lastIndex = 0;
  }

  /** Sends with the next Ready. */
  send(message: Message): void {
    this.#messages.push(message);
  }

  /** Sends as soon as everything that has changed so far is on disk. */
  sendWhenPersisted(message: Message): void {
    const seq = this.#changed ? this.#seq + 1 : this.#seq;
    if (seq <= this.#persistedSeq) this.#messages.push(message);
    else this.#held.push({ seq, message });
  }

  /** Returns the changes since the last call as one write request, or null if there are none. */
  takePersist(hardState: () => HardState): Persist | null {
    if (!this.#changed) return null;
    const entries = this.#entries;
    const persist: Persist = {
      seq: ++this.#seq,
      hardState: this.#hardStateDue ? hardState() : null,
      restart: this.#restart,
      truncateFrom: this.#truncateFrom,
      entries,
    };
    const lastIndex =
      entries.length > 0 ? entries[entries.length - 1].index : (this.#restart?.index ?? 0);
    let bytes = 0;
    for (const entry of entries) bytes += entryBytes(entry);
    this.unsyncedBytes += bytes;
    this.#writing.push({ seq: this.#seq, bytes, lastIndex });
    if (this.#hardStateDue) this.#hardStateSeq = this.#seq;
    this.#hardStateDue = false;
    this.#restart = null;
    this.#truncateFrom = null;
    this.#entries = [];
    return persist;
  }

  /** Returns the messages that can be sent now. */
  takeMessages(): readonly Message[] {
    const messages = this.#messages;
    if (messages.length > 0) this.#messages = [];
    return messages;
  }

  /** Records that write `seq` is durable. Returns the messages that waited for it, to send or deliver locally. */
  persisted(seq: number): readonly Message[] {
    const write = this.#writing.shift();
    invariant(write !== undefined && write.seq === seq, 'writes must be persisted in order');
    this.#persistedSeq = seq;
    this.unsyncedBytes -= write.bytes;
    this.#durableIndex = Math.max(this.#durableIndex, write.lastIndex);
    let count = 0;
    while (count < this.#held.length && this.#held[count].seq <= seq) count++;
    if (count === 0) return [];
    return this.#held.splice(0, count).map(({ message }) => message);
  }

  get #changed(): boolean {
    return (
      this.#hardStateDue ||
      this.#restart !== null ||
      this.#truncateFrom !== null ||
      this.#entries.length > 0
    );
  }
}
