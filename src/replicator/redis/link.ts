/** Implements the replica's side of Redis' replication protocol on one connection. */
import type { Duplex } from 'node:stream';
import { argumentOf, encode } from '#clients/redis/base-connection.ts';
import type { Login } from '#clients/redis/endpoint.ts';

const MAX_LINE_BYTES = 4096;
const EOF_PREFIX = '$EOF:';

/** An offset counts the bytes of the history that the replication ID names. */
export interface ReplicationPoint {
  readonly replicationId: string;
  readonly offset: number;
}

export class ReplicationLink {
  readonly #socket: Duplex;
  readonly #chunks: AsyncIterator<Buffer>;
  #unread: Buffer = Buffer.alloc(0);

  constructor(socket: Duplex) {
    this.#socket = socket;
    this.#chunks = socket[Symbol.asyncIterator]();
  }

  /** The link announces no listening port, so Sentinel can never connect to the replicator or elect it. */
  async handshake({ user, password }: Login): Promise<void> {
    if (user !== '' || password !== '') await this.#call('AUTH', user || 'default', password);
    await this.#call('REPLCONF', 'capa', 'eof', 'capa', 'psync2');
  }

  /** Valkey 9 refuses a replica that announces no version if the data needs its newest RDB format. */
  async announceValkeyVersion(): Promise<void> {
    await this.#call('REPLCONF', 'version', '9.0.0');
  }

  /** Requests a snapshot, and returns the point at which the source takes it. */
  async requestSnapshot(): Promise<ReplicationPoint> {
    const match = /^\+FULLRESYNC (\w{40}) (\d+)$/.exec(await this.#call('PSYNC', '?', '-1'));
    if (match === null) throw new Error('the source sent an invalid reply to PSYNC');
    return { replicationId: match[1], offset: Number(match[2]) };
  }

  /** Returns the current replication ID, or null if the source cannot continue from that point. */
  async resume({ replicationId, offset }: ReplicationPoint): Promise<string | null> {
    const reply = await this.#call('PSYNC', replicationId, String(offset + 1));
    const [result, newId = replicationId] = reply.split(' ');
    if (result === '+FULLRESYNC') return null;
    if (result === '+CONTINUE') return newId;
    throw new Error('the source sent an invalid reply to PSYNC');
  }

  /** Yields the RDB file, which has a length or, in a diskless transfer, an end mark. */
  async *snapshot(): AsyncGenerator<Buffer> {
    const header = await this.#line();
    if (header.startsWith(EOF_PREFIX)) {
      yield* this.#until(Buffer.from(header.slice(EOF_PREFIX.length), 'latin1'));
      return;
    }
    if (!/^\$\d+$/.test(header))
      throw new Error('the source failed to send its RDB file; check its log');
    for (let left = Number(header.slice(1)); left > 0;) {
      const chunk = await this.read();
      this.#unread = chunk.subarray(left);
      yield chunk.subarray(0, left);
      left -= chunk.length;
    }
  }

  /** Returns at least one byte. */
  async read(): Promise<Buffer> {
    const unread = this.#unread;
    this.#unread = Buffer.alloc(0);
    if (unread.length > 0) return unread;
    const next = await this.#chunks.next();
    if (next.done === true) throw new Error('the source closed the replication link');
    return next.value;
  }

  acknowledge(offset: number): void {
    this.#send(['REPLCONF', 'ACK', String(offset)]);
  }

  close(): void {
    this.#socket.destroy();
  }

  async *#until(mark: Buffer): AsyncGenerator<Buffer> {
    for (let held = Buffer.alloc(0); ;) {
      const bytes = Buffer.concat([held, await this.read()]);
      const end = bytes.indexOf(mark);
      if (end >= 0) {
        this.#unread = bytes.subarray(end + mark.length);
        yield bytes.subarray(0, end);
        return;
      }
      held = bytes.subarray(-mark.length);
      yield bytes.subarray(0, -mark.length);
    }
  }

  #send(words: readonly string[]): void {
    this.#socket.write(encode(words.map(argumentOf)), 'latin1');
  }

  async #call(...words: string[]): Promise<string> {
    this.#send(words);
    const reply = await this.#line();
    if (reply.startsWith('+')) return reply;
    // The error for an unknown command repeats its arguments, which can be secret.
    throw new Error(`the source refused ${words[0]}: ${reply.slice(1).split(', with args')[0]}`);
  }

  /** Skips the empty lines that a primary sends while it prepares a snapshot. */
  async #line(): Promise<string> {
    let line = '';
    while (!line.endsWith('\n')) {
      const chunk = await this.read();
      const end = chunk.indexOf('\n') + 1 || chunk.length;
      this.#unread = chunk.subarray(end);
      line = (line + chunk.toString('latin1', 0, end)).trimStart();
      if (line.length > MAX_LINE_BYTES)
        throw new Error('the source does not use the Redis protocol');
    }
    return line.trimEnd();
  }
}
