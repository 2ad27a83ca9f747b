/**
 * Keeps a FIFO queue of blocked sessions for each key that commands such as BLPOP wait for.
 *
 * Keys are served in the order in which they changed, and each queue from its front, until no blocked command can
 * reply. Serving one command may change a key that another one waits for.
 */
import { latin1, scratchLatin1 } from '#base/bytes.ts';
import type { KeyChanges } from '#engine/commands/blocked-command.ts';
import type { Keyspace, KeyType } from '#storage/keyspace/keyspace.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import type { Session } from '#node/session/session.ts';

/**
 * The maximum number of sessions served at once, which bounds the work of one event-loop iteration (rule W9 in
 * docs/internals/write-path.md). The rest are served in the next iteration.
 */
export const MAX_SERVED_PER_TURN = 1000;

interface Waiting {
  readonly session: Session;
  readonly type: KeyType;
  readonly wakeOnDelete: boolean;
  /** Distinct key names as Latin-1 strings. */
  readonly keys: readonly string[];
}

interface KeyQueue {
  /** In arrival order. */
  readonly waiting: Set<Waiting>;
  /** The number of waiters that must also be woken when the key is deleted or changes its type. */
  wakeOnDelete: number;
}

/** Looks up the key bytes[0, length). */
type TypeOf = (bytes: Uint8Array, length: number) => KeyType;

export class WaitQueues {
  readonly #keyspace: Keyspace;
  readonly #mayServe: () => boolean;
  readonly #waiting = new Map<Session, Waiting>();
  /** The queue of each key. Empty queues are removed. */
  readonly #queues = new Map<string, KeyQueue>();

  /** @param mayServe is asked before each retry. If it returns false, the remaining commands stay due. */
  constructor(keyspace: Keyspace, mayServe: () => boolean) {
    this.#keyspace = keyspace;
    this.#mayServe = mayServe;
  }

  get keyCount(): number {
    return this.#queues.size;
  }

  /** Counts the keys whose deletion wakes a waiter. */
  countWakingOnDelete(): number {
    let count = 0;
    for (const { wakeOnDelete } of this.#queues.values()) if (wakeOnDelete > 0) count++;
    return count;
  }

  /** Returns the blocked sessions in the order in which they blocked. */
  sessions(): Session[] {
    return [...this.#waiting.keys()];
  }

  keysOf(session: Session): readonly string[] {
    return this.#waiting.get(session)?.keys ?? [];
  }

  /**
   * Enqueues a session whose command has just blocked.
   *
   * @param args the arguments, with keys named as they are stored in the keyspace.
   */
  add(session: Session, { from, end, type, wakeOnDelete }: KeyChanges, args: Arguments): void {
    const keys: string[] = [];
    const waiting = { session, type, wakeOnDelete: wakeOnDelete, keys };
    this.#waiting.set(session, waiting);
    for (let i = from; i < end; i++) {
      const key = latin1(args.bytes, args.start(i), args.end(i));
      let queue = this.#queues.get(key);
      if (queue === undefined) {
        queue = { waiting: new Set(), wakeOnDelete: 0 };
        this.#queues.set(key, queue);
        this.#keyspace.awaitChanges(key);
      } else if (queue.waiting.has(waiting)) {
        continue;
      }
      keys.push(key);
      queue.waiting.add(waiting);
      if (wakeOnDelete) queue.wakeOnDelete++;
    }
  }

  /** Removes a session from all queues, if it is in any. */
  delete(session: Session): void {
    const waiting = this.#waiting.get(session);
    if (waiting === undefined) return;
    this.#waiting.delete(session);
    for (const key of waiting.keys) {
      const queue = this.#queues.get(key);
      if (queue === undefined) continue;
      queue.waiting.delete(waiting);
      if (waiting.wakeOnDelete) queue.wakeOnDelete--;
      if (queue.waiting.size > 0) continue;
      this.#queues.delete(key);
      this.#keyspace.stopAwaiting(key);
    }
  }

  /**
   * Retries the commands whose keys have changed. `retry` returns true if the command replied, which also removes it
   * from the queues.
   */
  serve(typeOf: TypeOf, retry: (session: Session) => boolean): void {
    const keyspace = this.#keyspace;
    let left = MAX_SERVED_PER_TURN;
    for (;;) {
      const key = keyspace.firstChanged();
      if (key === undefined) return;
      const queue = this.#queues.get(key);
      if (queue !== undefined) left = this.#serveQueue(queue, key, left, typeOf, retry);
      if (left === 0) return;
      // This also clears changes made by the key's own queue, because the remaining waiters have seen them.
      keyspace.acknowledgeChanged();
    }
  }

  /** Returns how many more sessions may be served. If that is 0, this queue may still have sessions to retry. */
  #serveQueue(
    queue: KeyQueue,
    key: string,
    most: number,
    typeOf: TypeOf,
    retry: (session: Session) => boolean,
  ): number {
    let left = most;
    let type = typeOf(scratchLatin1(key), key.length);
    for (const waiting of queue.waiting) {
      if (type === 'none' && queue.wakeOnDelete === 0) break;
      if (waiting.type !== type && !waiting.wakeOnDelete) continue;
      if (!this.#mayServe()) return 0;
      if (!retry(waiting.session)) continue;
      if (--left === 0) return 0;
      type = typeOf(scratchLatin1(key), key.length);
    }
    return left;
  }
}
