/**
 * Writes a snapshot file of a keyspace in steps, while the keyspace keeps changing. The file contains the records as
 * they were when writing started (keyspace/transfer/snapshot-scan.ts).
 */
import { invariant } from '#base/invariant.ts';
import type { KeyspaceCore } from '#storage/keyspace/keyspace-core.ts';
import type { SnapshotScan } from '#storage/keyspace/transfer/snapshot-scan.ts';
import { FileWriter } from './file-writer.ts';
import { BLOCK_GRAPH, type SnapshotHead, versionOf } from './format.ts';

/** The first format version with vector indexes. */
const GRAPH_VERSION = 7;

export class SnapshotWriter {
  readonly #file: FileWriter;
  readonly #allowsGraphs: boolean;
  #graphBlocks: Iterator<Uint8Array, void> | null = null;
  #isScanned = false;
  #scan: SnapshotScan | null = null;
  /** The sequence number of this writer's scan. */
  #number = 0;
  #state: 'made' | 'writing' | 'done' | 'abandoned' = 'made';

  /** Emits the head immediately. `emit` must copy the bytes that it receives. */
  constructor(head: SnapshotHead, emit: (bytes: Uint8Array) => void) {
    this.#file = new FileWriter(head, emit);
    this.#allowsGraphs = versionOf(head) >= GRAPH_VERSION;
  }

  /**
   * The digest of the content written so far. For a complete file, it equals the keyspace digest at the start of the
   * scan.
   */
  get digest(): string {
    return this.#file.digest;
  }

  /** Whether the file will never be completed, because {@link abandon} was called or the keyspace aborted the scan. */
  get abandoned(): boolean {
    return this.#state === 'abandoned';
  }

  /** The last step ended early, because it waits for the tier file. */
  get isWaiting(): boolean {
    return this.#scan?.isWaiting ?? false;
  }

  /** Starts a snapshot of the keyspace's current content. `graphBlocks` are written after the records. */
  begin(
    { snapshotScan }: KeyspaceCore,
    graphBlocks: Iterator<Uint8Array, void> | null = null,
  ): void {
    invariant(this.#state === 'made', 'a SnapshotWriter can write only one file');
    this.#state = 'writing';
    this.#scan = snapshotScan;
    if (this.#allowsGraphs) this.#graphBlocks = graphBlocks;
    snapshotScan.begin(this.#file.records);
    this.#number = snapshotScan.begun;
  }

  /**
   * Writes about `maxRecords` records or elements. Returns true once the file is complete, and never if it was
   * {@link abandoned}.
   * @param mayBlock see `SnapshotScan.step`.
   */
  step(maxRecords: number, mayBlock = true): boolean {
    const scan = this.#scan;
    invariant(scan !== null, 'begin() must be called before step()');
    if (this.#state !== 'writing') return this.#state === 'done';
    if (this.#isScanned) return this.#writeGraphBlockOrFinish();
    if (scan.begun === this.#number && !scan.step(maxRecords, mayBlock)) return false;
    this.#isScanned = scan.completed === this.#number;
    if (this.#isScanned) return this.#writeGraphBlockOrFinish();
    this.#state = 'abandoned';
    return false;
  }

  /** Stops writing and leaves an unfinished file incomplete. */
  abandon(): void {
    const isScanning = this.#state === 'writing' && !this.#isScanned;
    if (isScanning && this.#scan?.begun === this.#number) this.#scan.abandon();
    if (this.#state !== 'done') this.#state = 'abandoned';
  }

  /** Returns true if the file is complete. */
  #writeGraphBlockOrFinish(): boolean {
    const block = this.#graphBlocks?.next();
    if (block !== undefined && !block.done) {
      this.#file.out.extension(block.value, BLOCK_GRAPH);
      return false;
    }
    this.#file.finish();
    this.#state = 'done';
    return true;
  }
}
