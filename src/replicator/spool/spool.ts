/** The folder, the encryption keys and the size limit that all logs of a spool share. */
import { mkdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { readKeyLines } from '#base/key-file.ts';
import type { RedisSourceConfig } from '#protocol/replicator/config.ts';
import { readOptional, replaceFile } from './files.ts';

const MAX_SEGMENT_BYTES = 16 * 2 ** 20;

export class Spool {
  readonly dir: string;
  /** The first key encrypts new segments. */
  readonly keys: readonly Buffer[];
  readonly maxBytes: number;
  readonly logs = new Map<string, { readonly fileBytes: number }>();

  private constructor(dir: string, keys: readonly Buffer[], maxBytes: number) {
    this.dir = dir;
    this.keys = keys;
    this.maxBytes = maxBytes;
  }

  /** Each target cluster has its own subfolder, so it never reads the stream of an earlier cluster. */
  static async open(config: RedisSourceConfig['spool'], clusterId: string): Promise<Spool> {
    const keys = readKeyLines(await readFile(config.keyFile, 'utf8'));
    if (typeof keys === 'string') throw new Error(`invalid key file of the spool: ${keys}`);
    const dir = join(config.dir, clusterId);
    await mkdir(dir, { recursive: true, mode: 0o700 });
    return new Spool(
      dir,
      keys.map(({ digits }) => Buffer.from(digits, 'hex')),
      config.maxBytes,
    );
  }

  get freeBytes(): number {
    return this.logs.values().reduce((free, log) => free - log.fileBytes, this.maxBytes);
  }

  /** A log cannot release its last segment, so these segments together must leave most of the spool free. */
  get segmentBytes(): number {
    return Math.min(MAX_SEGMENT_BYTES, this.maxBytes / (8 * this.logs.size));
  }

  /** Metadata is not encrypted, and must contain no keys, values or credentials. */
  async writeMetadata(name: string, value: object | null): Promise<void> {
    await replaceFile(join(this.dir, `${name}.json`), JSON.stringify(value));
  }

  async readMetadata<T>(name: string): Promise<T | null> {
    const text = await readOptional(join(this.dir, `${name}.json`));
    return text === '' ? null : (JSON.parse(text) as T);
  }
}
