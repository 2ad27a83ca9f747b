/**
 * Who waits for which keys: sessions whose command has blocked until one of them changes. Each key has a line, in which
 * they stand in the order of their commands.
 *
 * Keys are gone through in the order in which they have changed, and of each the line from its front, until nobody is
 * left who can be answered: what one takes or moves may be what another waits for.
 */
import { latin1, passingBytes } from '#base/bytes.ts';
import type { KeyChanges } from '#node/commands/blocked-command.ts';
import type { Keyspace, KeyType } from '#node/keyspace/keyspace.ts';
import type { Arguments } from '#node/resp/arguments.ts';
import type { Session } from '#node/session/session.ts';

/** Most sessions that are answered at once; the others are in the next turn (rule W9). */
export const MOST_ANSWERED = 1000;

interface Waiting {
  readonly session: Session;
  readonly type: KeyType;
  readonly orLost: boolean;
  /** One character a byte; each once. */
  readonly keys: readonly string[];
}

interface Line {
  /** In the order in which they came. */
  readonly waiting: Set<Waiting>;
  /** Those to whom a lost key is news. */
  orLost: number;
}

/** Looks up the key bytes[0, length). */
type TypeOf = (bytes: Uint8Array, length: number) => KeyType;

export class KeyLines {
  readonly #keyspace: Keyspace;
  readonly #waiting = new Map<Session, Waiting>();
  /** None is empty. */
  readonly #lines = new Map<string, Line>();

  constructor(keyspace: Keyspace) {
    this.#keyspace = keyspace;
  }

  get keyCount(): number {
    return this.#lines.size;
  }

  /** Who waits, in the order of their commands. */
  sessions(): Session[] {
    return [...this.#waiting.keys()];
  }

  /** Its command has blocked just now. @param args with the names that keys have in the keyspace */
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

  /** It waits no more, if it did. */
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
   * Asks those whose keys have changed. `ask` has a session answer if it can; it then waits
   * no more.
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
      // with what those in its own line have done to it: who stands there now has seen that
      keyspace.passChanged();
    }
  }

  /** Returns how many may still be answered; at 0 others of the line may have to be asked. */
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
      // one large entry may be the reply to every reader of a stream
      waiting.session.memory.measure();
      if (--left === 0 || waiting.session.clientMemoryIsOver) return 0;
      type = typeOf(passingBytes(key), key.length);
    }
    return left;
  }
}
