/**
 * Keeps a FIFO queue of blocked sessions for each key that commands such as BLPOP wait for.
 *
 * Keys are served in the order in which they changed, and each queue from its front, until no blocked command can
 * reply. Serving one command may change a key that another one waits for.
 */
import { latin1, passingBytes } from '#base/bytes.ts';
import type { KeyChanges } from '#node/commands/blocked-command.ts';
import type { Keyspace, KeyType } from '#node/keyspace/keyspace.ts';
import type { Arguments } from '#node/resp/arguments.ts';
import type { Session } from '#node/session/session.ts';

/** The maximum number of sessions served at once. The rest are served in the next event-loop iteration (W9). */
export const MOST_ANSWERED = 1000;

interface Waiting {
  readonly session: Session;
  readonly type: KeyType;
  readonly orLost: boolean;
  /** Distinct key names as Latin-1 strings. */
  readonly keys: readonly string[];
}

interface Line {
  /** In arrival order. */
  readonly waiting: Set<Waiting>;
  /** The number of waiters that must also be woken when the key is deleted or changes its type. */
  orLost: number;
}

/** Looks up the key bytes[0, length). */
type TypeOf = (bytes: Uint8Array, length: number) => KeyType;

export class KeyLines {
  readonly #keyspace: Keyspace;
  readonly #waiting = new Map<Session, Waiting>();
  /** The queue of each key. Empty queues are removed. */
  readonly #lines = new Map<string, Line>();

  constructor(keyspace: Keyspace) {
    this.#keyspace = keyspace;
  }

  get keyCount(): number {
    return this.#lines.size;
  }

  /** Returns the blocked sessions in the order in which they blocked. */
  sessions(): Session[] {
    return [...this.#waiting.keys()];
  }

  /**
   * Enqueues a session whose command has just blocked.
   *
   * @param args the arguments, with keys named as they are stored in the keyspace.
   */
  add(session: Session, { from, end, type, orLost }: KeyChanges, args: Arguments): void {
    const keys: string[] = [];
    const waiting = { session, type, orLost, keys };
    this.#waiting.set(session, waiting);
    for (let i = from; i < end; i++) {
      const key = latin1(args.bytes, args.start(i), args.end(i));
      let line = this.#lines.get(key);
      if (line === undefined) {
        line = { waiting: new Set(), orLost: 0 };
        this.#lines.set(key, line);
        this.#keyspace.awaitChanges(key);
      } else if (line.waiting.has(waiting)) {
        continue;
      }
      keys.push(key);
      line.waiting.add(waiting);
      if (orLost) line.orLost++;
    }
  }

  /** Removes a session from all queues, if it is in any. */
  delete(session: Session): void {
    const waiting = this.#waiting.get(session);
    if (waiting === undefined) return;
    this.#waiting.delete(session);
    for (const key of waiting.keys) {
      const line = this.#lines.get(key);
      if (line === undefined) continue;
      line.waiting.delete(waiting);
      if (waiting.orLost) line.orLost--;
      if (line.waiting.size > 0) continue;
      this.#lines.delete(key);
      this.#keyspace.awaitNoMore(key);
    }
  }

  /**
   * Retries the commands whose keys have changed. `ask` returns true if the command replied, which also removes it from
   * the queues.
   */
  serve(typeOf: TypeOf, ask: (session: Session) => boolean): void {
    const keyspace = this.#keyspace;
    let left = MOST_ANSWERED;
    for (;;) {
      const key = keyspace.firstChanged();
      if (key === undefined) return;
      const line = this.#lines.get(key);
      if (line !== undefined) left = this.#serveLine(line, key, left, typeOf, ask);
      if (left === 0) return;
      // This also clears changes made by the key's own queue, because the remaining waiters have seen them.
      keyspace.passChanged();
    }
  }

  /** Returns how many more sessions may be served. If that is 0, this queue may still have sessions to retry. */
  #serveLine(
    line: Line,
    key: string,
    most: number,
    typeOf: TypeOf,
    ask: (session: Session) => boolean,
  ): number {
    let left = most;
    let type = typeOf(passingBytes(key), key.length);
    for (const waiting of line.waiting) {
      if (type === 'none' && line.orLost === 0) break;
      if (waiting.type !== type && !waiting.orLost) continue;
      if (!ask(waiting.session)) continue;
      // One large stream entry may be copied into the reply of every reader.
      waiting.session.memory.measure();
      if (--left === 0 || waiting.session.clientMemoryIsOver) return 0;
      type = typeOf(passingBytes(key), key.length);
    }
    return left;
  }
}
