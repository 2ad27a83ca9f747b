/**
 * A keyspace → a snapshot file, in steps, while it changes: what the point-in-time walk hands out is written between
 * the head and the trailer of a file.
 */
import { invariant } from '#base/invariant.ts';
import type { KeyspaceCore } from '#node/keyspace/keyspace-core.ts';
import type { Walk } from '#node/keyspace/transfer/snapshot-scan.ts';
import { FileWriter } from './file-writer.ts';
import type { SnapshotHead } from './format.ts';

export class SnapshotWriter {
  readonly #file: FileWriter;
  #walk: Walk | null = null;
  /** Which of the walks is this writer's. */
  #number = 0;
  #state: 'made' | 'writing' | 'done' | 'abandoned' = 'made';

  /** Emits the head at once. `emit` must copy what it is given. */
  constructor(head: SnapshotHead, emit: (bytes: Uint8Array) => void) {
    this.#file = new FileWriter(head, emit);
  }

  /** The digest of what has been written: that of the keyspace as it was, when all is. */
  get digest(): string {
    return this.#file.digest;
  }

  /** The file will never be whole: {@link abandon} was called, or the keyspace has ended the walk by itself. */
  get abandoned(): boolean {
    return this.#state === 'abandoned';
  }

  /** What is in the keyspace now will be written. */
  begin({ walk }: KeyspaceCore): void {
    invariant(this.#state === 'made', 'a writer writes one file');
    this.#state = 'writing';
    this.#walk = walk;
    walk.begin(this.#file.records);
    this.#number = walk.begun;
  }

  /** Writes about so many records or elements; true when the file is whole, never when it was {@link abandoned}. */
  step(maxRecords: number): boolean {
    const walk = this.#walk;
    invariant(walk !== null, 'a writer is begun before it steps');
    if (this.#state !== 'writing') return this.#state === 'done';
    if (walk.begun === this.#number && !walk.step(maxRecords)) return false;
    if (walk.completed === this.#number) this.#finish();
    else this.#state = 'abandoned';
    return !this.abandoned;
  }

  /** Nothing more is written. */
  abandon(): void {
    if (this.#state === 'writing' && this.#walk?.begun === this.#number) this.#walk.abandon();
    if (this.#state !== 'done') this.#state = 'abandoned';
  }

  #finish(): void {
    this.#file.finish();
    this.#state = 'done';
  }
}
