/**
 * Maintains the encryption key file of a local cluster. A key that leaves the manifest is kept in a second file until
 * no member needs it, so that a stopped cluster can start and re-encrypt its files.
 */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { readKeyLines } from '#base/key-file.ts';
import type { ShardView } from '#control/topology/shard.ts';
import { fingerprintsIn, keyFingerprint } from '#protocol/auth/key-fingerprint.ts';
import { type ClusterFiles, writeFile } from '#local/files.ts';

export class KeyFiles {
  readonly #files: ClusterFiles;
  /** The content that was last written; null without encryption. */
  #written: string | null = null;
  /** The last report of each member. */
  #needed = new Map<string, readonly string[]>();

  constructor(files: ClusterFiles) {
    this.#files = files;
  }

  /** Gives running members the manifest's keys. */
  write(keys: string | null): void {
    if (keys === null || keys === this.#written) return;
    this.#keepRemoved(keys);
    this.#write(keys);
  }

  /** Also gives members the removed keys, which they may need to start. */
  writeForStart(keys: string | null): void {
    if (keys !== null) this.#write([keys, ...this.#keepRemoved(keys)].join('\n'));
  }

  /** Takes the members' reports, which must be newer than the last write. */
  observe(shards: readonly ShardView[], keys: string | null): void {
    if (keys === null) return;
    const members = shards.flatMap((shard) => shard.members);
    this.#needed = new Map(
      members.map(({ name, status }) => [name, status?.neededKeys ?? this.#needed.get(name) ?? []]),
    );
    const isKnown =
      members.length > 0 && members.every(({ status }) => status?.neededKeys !== undefined);
    if (isKnown && this.restartBlocker(keys) === '')
      rmSync(this.#files.removedKeys, { force: true });
  }

  /** Returns why members could not start again with `keys` or with their key file; '' if they could. */
  restartBlocker(keys: string | null): string {
    if (this.#written === null) return '';
    const inFile = fingerprintsIn(textOf(this.#files.encryptionKey));
    const available = fingerprintsIn(keys ?? '').filter((key) => inFile.includes(key));
    const isMissing = [...this.#needed.values()].flat().some((key) => !available.includes(key));
    return isMissing
      ? 'the key file lacks an encryption key that members need; restarts wait until they have re-encrypted their files or you restore the key'
      : '';
  }

  #write(content: string): void {
    writeFile(this.#files.encryptionKey, content, 0o600);
    this.#written = content;
  }

  /** Stores and returns the lines of the keys that `keys` lacks. They get new IDs, because `keys` may reuse theirs. */
  #keepRemoved(keys: string): readonly string[] {
    const { encryptionKey, removedKeys } = this.#files;
    const known = new Set([encryptionKey, removedKeys].map(textOf).flatMap(digitsIn));
    const removed = [...known].filter((digits) => !digitsIn(keys).includes(digits));
    if (removed.length === 0) return [];
    writeFile(removedKeys, [...known].map(lineOf).join('\n'), 0o600);
    return removed.map(lineOf);
  }
}

function lineOf(digits: string): string {
  return `${keyFingerprint('removed', Buffer.from(digits, 'hex')).replace(':', '-')} ${digits}`;
}

function digitsIn(content: string): readonly string[] {
  const lines = readKeyLines(content);
  return typeof lines === 'string' ? [] : lines.map(({ digits }) => digits.toLowerCase());
}

function textOf(path: string): string {
  return existsSync(path) ? readFileSync(path, 'utf8') : '';
}
