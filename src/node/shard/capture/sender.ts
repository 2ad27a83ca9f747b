/**
 * Relays the outboxes of one partition to the owner of its stream, one batch at a time. It never sends a batch twice:
 * after a timeout it sends an empty one, whose reply shows that the earlier one is lost, and then starts again.
 *
 * Invariants: a batch is sent only when it is committed and the lease is valid; elements are deleted only after the
 * receiver has committed them.
 */
import type { Capture } from '#storage/keyspace/capture/capture.ts';
import type { Batch } from '#storage/keyspace/capture/outboxes.ts';
import { NO_ELEMENTS, type Reply } from './frames.ts';

/** A batch grows with the backlog. The receiver's clients wait while it is appended. */
const MIN_BATCH_BYTES = 128 * 1024;
const MAX_BATCH_BYTES = 1024 * 1024;
const REPLY_TIMEOUT_MS = 200;
/** The pause after a refusal. */
const PAUSE_MS = 20;

export interface SenderHost {
  readonly newestBatch: number;
  /** Returns true if this batch is committed and the lease is valid. */
  mayRelease(batch: number): boolean;
  /** Runs changes to the captures' keys as a unit. Returns false if they must wait. */
  tryWrite(change: () => void): boolean;
  /** Returns the number of the frame. */
  sendBatch(capture: Capture, partition: number, relayEpoch: number, elements: Uint8Array): number;
}

export class Sender {
  readonly #host: SenderHost;
  readonly #capture: Capture;
  readonly #partition: number;
  #relayEpoch = 0;
  #hasRoom = false;
  #batch: Batch | null = null;
  #phase: 'idle' | 'committing' | 'sent' | 'accepted' = 'idle';
  /** The log batch that must be committed before the batch is sent. */
  #awaitedBatch = 0;
  /** The number of the first frame that has no reply. */
  #number = 0;
  /** The time of the next attempt. */
  #dueMs = -Infinity;

  constructor(host: SenderHost, capture: Capture, partition: number) {
    this.#host = host;
    this.#capture = capture;
    this.#partition = partition;
  }

  get hasWork(): boolean {
    const { outboxes, polled } = this.#capture;
    return (
      this.#phase !== 'idle' || outboxes.waiting[this.#partition] > 0 || polled[this.#partition]
    );
  }

  run(nowMs: number): void {
    if (this.#phase === 'accepted') this.#trim(nowMs);
    if (this.#phase === 'idle' && this.hasWork && nowMs >= this.#dueMs) this.#prepare();
    if (this.#phase === 'committing' && this.#host.mayRelease(this.#awaitedBatch)) {
      this.#phase = 'sent';
      this.#number = this.#send(this.#batch?.bytes ?? NO_ELEMENTS, nowMs);
    } else if (this.#phase === 'sent' && nowMs >= this.#dueMs) {
      this.#send(NO_ELEMENTS, nowMs);
    }
  }

  receive(reply: Reply, nowMs: number): void {
    if (this.#phase !== 'sent' || reply.number < this.#number) return;
    const hasArrived = reply.isAccepted && reply.number === this.#number && this.#batch !== null;
    const wasReady = this.#hasRoom;
    this.#relayEpoch = reply.relayEpoch;
    this.#hasRoom = reply.hasRoom;
    this.#capture.crowded[this.#partition] = reply.isCrowded;
    this.#capture.polled[this.#partition] = false;
    this.#phase = hasArrived ? 'accepted' : 'idle';
    this.#dueMs = reply.hasRoom && (hasArrived || !wasReady) ? nowMs : nowMs + PAUSE_MS;
  }

  #prepare(): void {
    const { outboxes } = this.#capture;
    const hasElements = this.#hasRoom && outboxes.waiting[this.#partition] > 0;
    const maxBytes = Math.min(MAX_BATCH_BYTES, Math.max(MIN_BATCH_BYTES, outboxes.bytes / 4));
    this.#batch = hasElements ? outboxes.batch(this.#partition, Math.floor(maxBytes)) : null;
    this.#awaitedBatch = hasElements ? this.#host.newestBatch : 0;
    this.#phase = 'committing';
  }

  #send(elements: Uint8Array, nowMs: number): number {
    this.#dueMs = nowMs + REPLY_TIMEOUT_MS;
    return this.#host.sendBatch(this.#capture, this.#partition, this.#relayEpoch, elements);
  }

  #trim(nowMs: number): void {
    const batch = this.#batch;
    this.#host.tryWrite(() => {
      if (batch !== null && !this.#capture.outboxes.trim(batch)) this.#dueMs = nowMs + PAUSE_MS;
      this.#batch = null;
      this.#phase = 'idle';
    });
  }
}
