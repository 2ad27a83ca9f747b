/**
 * A test client that sends arbitrary bytes and reads replies only on request. It keeps only the start and end of the
 * data that it receives.
 */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { connect as connectTls, type SecureContext } from 'node:tls';

export type Word = string | number | Buffer;

export function encode(...words: readonly Word[]): Buffer {
  return encodeAll(words);
}

/** Like {@link encode}, for more arguments than a JavaScript call can take. */
export function encodeAll(words: readonly Word[]): Buffer {
  const texts = words.map((word) => (Buffer.isBuffer(word) ? word.toString('latin1') : `${word}`));
  const bulks = texts.map((text) => `$${text.length}\r\n${text}\r\n`);
  return Buffer.from(`*${words.length}\r\n${bulks.join('')}`, 'latin1');
}

const KEPT_CHARACTERS = 4096;

let exchangeCount = 0;

export interface Received {
  /** The first and the last few thousand characters. */
  readonly head: string;
  readonly tail: string;
  readonly bytes: number;
  readonly closed: boolean;
}

export class RawClient {
  readonly socket: Socket;

  private constructor(socket: Socket) {
    this.socket = socket;
  }

  /** @param secureContext null for plain TCP. */
  static async open(port: number, secureContext: SecureContext | null): Promise<RawClient> {
    const address = { port, host: '127.0.0.1' };
    const socket =
      secureContext === null ? connect(address) : connectTls({ ...address, secureContext });
    await once(socket, secureContext === null ? 'connect' : 'secureConnect');
    // A reset is one of the outcomes under test, and 'close' follows it.
    socket.on('error', () => undefined);
    socket.pause();
    return new RawClient(socket);
  }

  /** Sends one command and returns the beginning of its reply. */
  async call(...words: readonly Word[]): Promise<string> {
    return (await this.exchange([encodeAll(words)])).head;
  }

  /** For a connection that cannot run ECHO: sends PING and returns the first bytes that arrive, or '' if it closes. */
  ping(): Promise<string> {
    const { socket } = this;
    return new Promise((resolve) => {
      if (socket.destroyed) {
        resolve('');
        return;
      }
      socket.once('data', (chunk: Buffer) => resolve(chunk.toString('latin1').trim()));
      socket.once('close', () => resolve(''));
      socket.resume().write('PING\r\n');
    });
  }

  /** Sends the requests, and reads until all are answered or the connection is closed. */
  exchange(requests: Iterable<Buffer>): Promise<Received> {
    const { socket } = this;
    // Each mark is different, because SLOWLOG GET can return the earlier ones.
    const mark = `end-of-${`${++exchangeCount}`.padStart(11, '0')}`;
    const markReply = `$${mark.length}\r\n${mark}\r\n`;
    let [head, tail, bytes] = ['', '', 0];
    return new Promise((resolve) => {
      const finish = (closed: boolean): void => {
        socket.off('data', onData).off('close', onClose).pause();
        const clean = (text: string): string => text.replace(markReply, '').trim();
        resolve({ head: clean(head), tail: clean(tail), bytes, closed });
      };
      const onClose = (): void => finish(true);
      const onData = (chunk: Buffer): void => {
        bytes += chunk.length;
        if (head.length < KEPT_CHARACTERS) head += chunk.toString('latin1', 0, KEPT_CHARACTERS);
        // A push can follow the mark in the same chunk.
        const seam = tail.slice(-markReply.length) + chunk.toString('latin1', 0, markReply.length);
        tail = (tail + chunk.subarray(-KEPT_CHARACTERS).toString('latin1')).slice(-KEPT_CHARACTERS);
        if (seam.includes(markReply) || chunk.includes(markReply)) finish(false);
      };
      if (socket.destroyed) {
        finish(true);
        return;
      }
      socket.on('data', onData).on('close', onClose).resume();
      void this.#sendWithMark(requests, mark);
    });
  }

  /** Sends each part when the kernel has taken the previous one. */
  async send(requests: Iterable<Buffer>): Promise<void> {
    const { socket } = this;
    for (const request of requests) {
      if (!socket.writable) return;
      await new Promise((resolve) => socket.write(request, resolve));
      // Yield to the event loop, so that writes that complete immediately do not prevent reading replies.
      await new Promise(setImmediate);
    }
  }

  async #sendWithMark(requests: Iterable<Buffer>, mark: string): Promise<void> {
    await this.send(requests);
    if (this.socket.writable) this.socket.write(encode('ECHO', mark));
  }
}
