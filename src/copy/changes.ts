/** Collects the keys that change in the source, from the keyspace notifications of all its primaries. */
import { within } from '#management/within.ts';
import type { Client, Key } from './client/client.ts';
import type { Connection } from '#clients/redis/connection.ts';
import { logIn } from '#clients/redis/endpoint.ts';
import { orNull } from '#clients/redis/errors.ts';
import { Backlog, idOf } from './backlog.ts';

const PING_TIMEOUT_MS = 10_000;
const CHANNEL = /^__key(space|event)@(\d+)__:(.*)$/s;
const CONSEQUENCE = 'the final comparison will copy the changes that were missed';

export class Changes {
  /** The number of notifications, other than for the expiry of keys and hash fields. */
  writeCount = 0;
  readonly #source: Client;
  readonly #warn: (message: string) => void;
  readonly #subscribers = new Map<string, Connection>();
  readonly #onPong = new WeakMap<Connection, () => void>();
  /** The hash whose fields expired in the last notification of each primary. */
  readonly #expiringHashes = new Map<string, string>();
  readonly #backlog = new Backlog();

  constructor(source: Client, warn: (message: string) => void) {
    this.#source = source;
    this.#warn = warn;
  }

  get size(): number {
    return this.#backlog.size;
  }

  /** Subscribes to each primary that has no subscription. */
  async receive(): Promise<void> {
    for (const { address } of this.#source.topology.primaries) {
      if (this.#subscribers.has(address)) continue;
      await this.#checkSetting(address);
      const connection = await logIn(this.#source.endpoint, address);
      const reply = await orNull(connection.call(['PSUBSCRIBE', '__key*@*__:*'])).catch(
        (error: unknown) => {
          connection.close();
          throw error;
        },
      );
      this.#subscribers.set(address, connection);
      if (reply === null) this.#warn(`the source forbids PSUBSCRIBE __key*@*__:*; ${CONSEQUENCE}`);
      void this.#listen(address, connection);
    }
  }

  /** Waits for the notifications that the source has already sent. */
  async flush(): Promise<void> {
    for (const connection of this.#subscribers.values()) {
      const pong = new Promise<void>((resolve) => {
        this.#onPong.set(connection, resolve);
      });
      connection.send(['PING']);
      await within(PING_TIMEOUT_MS, pong);
    }
  }

  /** Removes and returns the oldest changed keys. */
  take(): Key[] {
    return this.#backlog.take();
  }

  close(): void {
    for (const connection of this.#subscribers.values()) connection.close();
    this.#subscribers.clear();
  }

  async #checkSetting(address: string): Promise<void> {
    const command = ['CONFIG', 'GET', 'notify-keyspace-events'];
    const flags = (await orNull(this.#source.call<string[]>(address, 0, command)))?.[1];
    if (flags === undefined) {
      this.#warn('cannot read notify-keyspace-events of the source; check that it includes EA');
    } else if (!flags.includes('A') || !/[KE]/.test(flags)) {
      this.#warn(`notify-keyspace-events of the source does not include EA; ${CONSEQUENCE}`);
    }
  }

  async #listen(address: string, connection: Connection): Promise<void> {
    await connection.listen((reply) => {
      const [kind, , channel, message] = reply as string[];
      if (kind === 'pmessage') this.#add(address, channel, message);
      else this.#onPong.get(connection)?.();
    });
    this.#onPong.get(connection)?.();
    if (this.#subscribers.delete(address))
      this.#warn(`lost the notifications of ${address}; ${CONSEQUENCE}`);
  }

  #add(address: string, channel: string, message: string): void {
    const match = CHANNEL.exec(channel);
    if (match === null) return;
    const [, form, database, suffix] = match;
    const [name, event] = form === 'space' ? [suffix, message] : [message, suffix];
    // A read of an absent key must not delete the target's key of that name.
    if (event === 'keymiss') return;
    const key = { database: Number(database), name };
    const id = idOf(key);
    // The expiry of a hash's last field also sends `del`.
    const isEmptied = event === 'del' && this.#expiringHashes.get(address) === id;
    if (!isEmptied) this.#expiringHashes.set(address, event === 'hexpired' ? id : '');
    if (!isEmptied && !event.endsWith('expired')) this.writeCount++;
    if (!this.#backlog.isFull) this.#backlog.add(key);
    else if (!this.#backlog.has(key))
      this.#warn(`the source changes faster than it is copied; ${CONSEQUENCE}`);
  }
}
