/** The digest of one large value (content-digest.ts), computed in steps. It is valid until the key changes. */
import type { RecordReader } from '#storage/keyspace/transfer/record-reader.ts';
import { DECLARATIONS } from '#storage/keyspace/types/declarations.ts';
import { DigestProgress, type DigestStep } from './progress.ts';

export class ValueDigest extends DigestProgress {
  /** The key, with one character for each byte. */
  readonly name: string;
  isDone = false;
  #step: DigestStep<RecordReader> | null = null;

  constructor(name: string) {
    super();
    this.name = name;
  }

  /** Digests about `maxBytes` more of the value that the reader is at. */
  step(reader: RecordReader, maxBytes: number): void {
    this.limitBytes = this.bytes + maxBytes;
    this.content.begin(reader.type, reader.expiresAtMs, reader.key);
    this.#step ??= DECLARATIONS[reader.type].digestInSteps(this);
    const size = this.#step(reader);
    if (size === null) return;
    this.content.addSize(size);
    this.isDone = true;
  }
}
