/**
 * A client that sends one operation at a time and never repeats one that may have run, so that each outcome is exact.
 * Each client learns the primaries on its own. Some therefore stay with a primary that others have already left.
 */
import { slotOfKey } from '#base/slot.ts';
import type { Command, Connection, Value } from '#clients/redis/connection.ts';
import { Refusal } from '#clients/redis/reply-parser.ts';
import type { Route } from '../systems/system.ts';

const REPLY_TIMEOUT_MS = 3000;
const MAX_REDIRECTS = 3;

export type Outcome =
  | { readonly type: 'reply'; readonly value: Value }
  /** The operation was not sent, or the server answered with an error. It must have no effect. */
  | { readonly type: 'refused'; readonly code: string; readonly text: string }
  | { readonly type: 'unknown' };

export class Client {
  readonly #route: Route;
  readonly #connections = new Map<string, Connection>();
  readonly #primaries = new Map<number, string>();
  /** The server that last executed an operation. Unknown slots are tried there first. */
  #favorite: string | null = null;

  constructor(route: Route) {
    this.#route = route;
  }

  async send(key: string, commands: readonly Command[]): Promise<Outcome> {
    const slot = slotOfKey(Buffer.from(key), 0, key.length);
    let address = this.#primaries.get(slot) ?? this.#favorite;
    for (let redirects = 0; ; redirects++) {
      const connection = await this.#connect(address);
      if ('type' in connection) this.#forget(address);
      const outcome = 'type' in connection ? connection : await exchange(connection.open, commands);
      this.#favorite = outcome.type === 'reply' && 'open' in connection ? connection.address : null;
      if (this.#favorite === null) this.#primaries.delete(slot);
      else this.#primaries.set(slot, this.#favorite);
      if (outcome.type !== 'refused' || outcome.code !== 'MOVED' || redirects === MAX_REDIRECTS)
        return outcome;
      address = outcome.text.split(' ')[2];
    }
  }

  close(): void {
    for (const connection of this.#connections.values()) connection.close();
  }

  /** An unreachable server may belong to a removed shard, so each of its slots would otherwise fail once. */
  #forget(address: string | null): void {
    for (const [slot, primary] of this.#primaries) {
      if (primary === address) this.#primaries.delete(slot);
    }
  }

  async #connect(known: string | null): Promise<{ address: string; open: Connection } | Outcome> {
    try {
      const address = known ?? (await this.#route.guess());
      let open = this.#connections.get(address);
      if (open?.isOpen !== true) open = await this.#route.connect(address);
      this.#connections.set(address, open);
      return { address, open };
    } catch (error) {
      const { code = '', reply } = error as { code?: string; reply?: string };
      return {
        type: 'refused',
        code: reply === undefined ? 'NOCONNECTION' : code,
        text: String(error),
      };
    }
  }
}

async function exchange(connection: Connection, commands: readonly Command[]): Promise<Outcome> {
  const all = commands.length === 1 ? commands : [['MULTI'], ...commands, ['EXEC']];
  const replies = await inTime(connection, connection.callAll(all)).catch(() => null);
  if (replies === null) return { type: 'unknown' };
  const [refusal] = replies.filter((reply) => reply instanceof Refusal);
  const value = replies[replies.length - 1];
  if (!(value instanceof Refusal)) return { type: 'reply', value };
  return { type: 'refused', code: refusal.code, text: refusal.text };
}

/** Closes the connection, which rejects `call`, if the reply is late. */
export function inTime<T>(connection: Connection, call: Promise<T>): Promise<T> {
  const timer = setTimeout(() => connection.close('timeout'), REPLY_TIMEOUT_MS);
  return call.finally(() => clearTimeout(timer));
}
