/** The format of the recorded output of Redis 8.10. Strings have one character per byte. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliCompressSync, brotliDecompressSync } from 'node:zlib';

export type Exchange = readonly [line: readonly string[], reply: string];

export interface Recording {
  readonly version: string;
  /** Generated list commands, starting from an empty database. */
  readonly moves: readonly Exchange[];
  readonly commandInfo: Exchange;
  /** The commands that a replica received, starting from an empty database. */
  readonly stream: string;
  /** The RDB file at the end of that stream, and the DUMP payload of each key in it. */
  readonly file: string;
  readonly payloads: Readonly<Record<string, string>>;
  /** Reads that return the content of all those keys. */
  readonly reads: readonly Exchange[];
}

const PATH = join(import.meta.dirname, 'recording.json.br');

export function readRecording(): Recording {
  return JSON.parse(brotliDecompressSync(readFileSync(PATH)).toString()) as Recording;
}

export function writeRecording(recording: Recording): void {
  writeFileSync(PATH, brotliCompressSync(JSON.stringify(recording)));
}
