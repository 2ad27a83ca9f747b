/** A client that streams requests of any size, and keeps only the errors and the queue elements among the replies. */
import type { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Word } from '../raw-client.ts';

/** An argument of this many bytes, which is generated while it is sent. */
export interface Filler {
  readonly bytes: number;
}
export type Command = readonly (Word | Filler)[];

export interface Outcome {
  /** Distinct errors, at most ten. */
  readonly errors: Set<string>;
  readonly jobs: string[];
  isClosed: boolean;
}

/** `late` writes all its requests before it reads, as redis-py does. `slow` reads at most 25 MiB/s. */
export const READERS = ['fast', 'late', 'slow'] as const;

const BLOCK = Buffer.alloc(256 * 1024, 'v');
const MARK = 'end-of-load';

export function* chunksOf(commands: Iterable<Command>): Generator<Buffer | string> {
  let text = '';
  for (const command of commands) {
    text += `*${command.length}\r\n`;
    for (const word of command) {
      if (typeof word === 'object' && 'bytes' in word) {
        const bytes = Math.floor(word.bytes);
        yield `${text}$${bytes}\r\n`;
        for (let left = bytes; left > 0; left -= BLOCK.length) yield BLOCK.subarray(0, left);
        text = '\r\n';
      } else {
        text += `$${String(word).length}\r\n${String(word)}\r\n`;
      }
      if (text.length < BLOCK.length) continue;
      yield text;
      text = '';
    }
  }
  yield text;
}

export async function write(socket: Socket, chunks: Iterable<Buffer | string>): Promise<void> {
  for (const chunk of chunks) {
    if (!socket.writable) return;
    await new Promise((resolve) => socket.write(chunk, () => setImmediate(resolve)));
  }
}

export async function run(
  socket: Socket,
  commands: Iterable<Command>,
  reader: (typeof READERS)[number] = 'fast',
): Promise<Outcome> {
  const writing = write(socket, chunksOf(commands)).then(() => write(socket, [`ECHO ${MARK}\r\n`]));
  if (reader === 'late') await writing;
  const scanner = new ReplyScanner();
  let readBytes = 0;
  try {
    for await (const chunk of socket.iterator({ destroyOnReturn: false })) {
      if (scanner.scan(chunk as Buffer)) break;
      if (reader === 'slow') readBytes += (chunk as Buffer).length;
      for (; readBytes > BLOCK.length; readBytes -= BLOCK.length) await sleep(10);
    }
  } catch {
    // A reset counts as a close.
  }
  return scanner.outcome;
}

class ReplyScanner {
  readonly outcome: Outcome = { errors: new Set(), jobs: [], isClosed: true };
  #line = '';
  #skipBytes = 0;

  /** Returns true at the mark. Short strings are read as lines, so they must not look like replies. */
  scan(chunk: Buffer): boolean {
    const { outcome } = this;
    let at = this.#skipBytes;
    while (at < chunk.length) {
      const end = chunk.indexOf(10, at) + 1 || chunk.length;
      this.#line += chunk.toString('latin1', at, end);
      at = end;
      if (!this.#line.endsWith('\n')) break;
      const line = this.#line.trimEnd();
      this.#line = '';
      if (line[0] === '$' && Number(line.slice(1)) > 30) at += Number(line.slice(1)) + 2;
      else if (line[0] === '-' && outcome.errors.size < 10) outcome.errors.add(line.slice(1, 160));
      else if (line.startsWith('job:')) outcome.jobs.push(line);
      else if (line === MARK) outcome.isClosed = false;
    }
    this.#skipBytes = at - chunk.length;
    return !outcome.isClosed;
  }
}
