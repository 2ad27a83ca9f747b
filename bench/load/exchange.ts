/** Sends pipelines of binary commands, and compares the replies byte for byte with the expected ones. */
import type { Socket } from 'node:net';
import { dial, type Endpoint } from '#bench/servers/dial.ts';

/** A number is an integer reply, and `{ line }` is a reply of one line. */
export type Reply = number | string | Uint8Array | { readonly line: string } | readonly Reply[];
export type Exchange = readonly [command: readonly (string | Uint8Array)[], expected: Reply];

/** Longer parts are not copied. */
const MAX_JOINED_BYTES = 4096;

/** Encodes values as RESP2, in few pieces. */
function encode(values: readonly Reply[]): Uint8Array[] {
  const pieces: Uint8Array[] = [];
  let text = '';
  const add = (value: Reply): void => {
    if (typeof value === 'number') text += `:${value}\r\n`;
    else if (typeof value === 'string') text += `$${value.length}\r\n${value}\r\n`;
    else if (value instanceof Uint8Array) {
      const { buffer, byteOffset, length } = value;
      if (length <= MAX_JOINED_BYTES) {
        add(Buffer.from(buffer, byteOffset, length).toString('latin1'));
        return;
      }
      pieces.push(Buffer.from(`${text}$${length}\r\n`, 'latin1'), value);
      text = '\r\n';
    } else if ('line' in value) text += `${value.line}\r\n`;
    else {
      text += `*${value.length}\r\n`;
      value.forEach(add);
    }
  };
  values.forEach(add);
  return [...pieces, Buffer.from(text, 'latin1')];
}

export class CheckedConnection {
  readonly #socket: Socket;
  /** The reply bytes that are still expected, last piece first. */
  #expected: Uint8Array[] = [];
  #done = Promise.withResolvers<void>();

  constructor(endpoint: Endpoint) {
    const received = (bytes: Uint8Array, length: number): void =>
      this.#compare(bytes.subarray(0, length));
    this.#socket = dial(endpoint, { buffer: new Uint8Array(1 << 20), received });
    this.#socket.on('error', (error) => this.#done.reject(error));
    this.#socket.on('close', () => this.#done.reject(new Error('the connection was closed')));
  }

  /** Rejects at the first byte that differs from the expected replies. */
  async run(exchanges: readonly Exchange[]): Promise<void> {
    this.#done = Promise.withResolvers();
    this.#expected = encode(exchanges.map(([, reply]) => reply)).reverse();
    for (const piece of encode(exchanges.map(([command]) => command))) this.#socket.write(piece);
    await this.#done.promise;
  }

  close(): void {
    this.#done.resolve();
    this.#socket.destroy();
  }

  #compare(bytes: Uint8Array): void {
    for (let rest = bytes; rest.length > 0;) {
      const piece = this.#expected.pop() ?? new Uint8Array(0);
      const length = Math.min(piece.length, rest.length);
      if (
        length === 0 ||
        Buffer.compare(piece.subarray(0, length), rest.subarray(0, length)) !== 0
      ) {
        const at = Math.max(
          0,
          rest.findIndex((byte, i) => byte !== piece[i]),
        );
        const [wanted, got] = [piece, rest].map((one) =>
          JSON.stringify(Buffer.from(one.subarray(at, at + 80)).toString('latin1')),
        );
        this.#done.reject(new Error(`expected ${wanted}, but received ${got}`));
        return;
      }
      if (length < piece.length) this.#expected.push(piece.subarray(length));
      rest = rest.subarray(length);
    }
    if (this.#expected.length === 0) this.#done.resolve();
  }
}
