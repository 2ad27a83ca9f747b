/**
 * Maintains the streams that a primary owns: it accepts relayed batches, begins epochs and trims acknowledged events.
 *
 * Invariant: a reply is sent only when the events that it confirms are committed.
 */
import type { Capture } from '#storage/keyspace/capture/capture.ts';
import type { CaptureStream } from '#storage/keyspace/capture/stream.ts';
import { type Cluster, continues, Epochs } from './epochs.ts';
import type { BatchFrame, Reply } from './frames.ts';

/** An overflow leaves a gap marker in many outboxes. One `start` follows them all if they arrive within this time. */
const QUIET_MS = 1000;

export interface ReceiverHost {
  readonly cluster: Cluster;
  readonly newestBatch: number;
  readonly committedBatch: number;
  holdsWrites(slot: number): boolean;
  /** Runs changes to the captures' keys as a unit. Returns false if they must wait. */
  tryWrite(change: () => void): boolean;
  sendReply(memberId: string, reply: Reply): void;
  wake(): void;
}

export class Receiver {
  readonly epochs = new Epochs();
  /** A stream waits for time to pass or for a chance to write. */
  hasWork = false;
  readonly #host: ReceiverHost;
  #streams: readonly (readonly [Capture, CaptureStream])[] = [];
  #replies: { readonly batch: number; readonly to: string; readonly reply: Reply }[] = [];
  /** The streams whose declared groups may be missing. */
  #lackGroups = new Set<CaptureStream>();
  #markerMs = new WeakMap<CaptureStream, number>();

  constructor(host: ReceiverHost) {
    this.#host = host;
  }

  /** Call it when the captures or the slots have changed. */
  load(captures: readonly Capture[]): void {
    this.#streams = captures.flatMap((capture) =>
      capture.streams.filter(({ isOwned }) => isOwned).map((stream) => [capture, stream] as const),
    );
    this.#lackGroups = new Set(this.#streams.map(([, stream]) => stream));
    this.epochs.isDue = true;
    // After a step-down, the batches that the replies wait for may be lost.
    if (captures.length === 0) this.#replies = [];
  }

  receive(from: string, frame: BatchFrame, elements: Uint8Array, nowMs: number): void {
    const found = this.#streams.find(
      ([{ name }, { partition }]) => name.text === frame.capture && partition === frame.partition,
    );
    if (found === undefined) return;
    const [capture, stream] = found;
    const { state } = stream;
    const hasRoom = (): boolean =>
      stream.isCurrent &&
      state !== null &&
      continues(state, frame.shard, frame.source) &&
      !(capture.refusesWhenFull && stream.isFull);
    const isAccepted =
      elements.length > 0 &&
      hasRoom() &&
      frame.relayEpoch === state?.relayEpoch &&
      this.#tryWrite(stream, () => {
        if (capture.append(stream, elements)) this.#markerMs.set(stream, nowMs);
      });
    const { term, number, partition } = frame;
    const reply: Reply = {
      type: 'reply',
      capture: frame.capture,
      partition,
      term,
      number,
      relayEpoch: state?.relayEpoch ?? 0,
      isAccepted,
      hasRoom: hasRoom(),
      isCrowded: stream.isCrowded || stream.state?.phase !== 'open',
    };
    this.#replies.push({ batch: this.#host.newestBatch, to: from, reply });
  }

  run(nowMs: number): void {
    const host = this.#host;
    while (this.#replies.length > 0 && this.#replies[0].batch <= host.committedBatch) {
      const [{ to, reply }] = this.#replies.splice(0, 1);
      host.sendReply(to, reply);
    }
    this.hasWork = false;
    if (this.epochs.isDue) this.updateEpochs(nowMs, true);
    for (let at = 0; at < this.#streams.length; at++) this.#maintain(this.#streams[at][1], nowMs);
    this.hasWork ||= this.epochs.isDue;
  }

  /** Decides which streams are current and, if `mayStart`, begins the epochs that are due. */
  updateEpochs(nowMs: number, mayStart: boolean): void {
    this.epochs.isDue = false;
    for (const [capture, stream] of this.#streams) {
      const start = this.epochs.update(capture, stream, this.#host.cluster, nowMs);
      if (start !== null && !(mayStart && this.#tryWrite(stream, start))) this.epochs.isDue = true;
    }
  }

  #maintain(stream: CaptureStream, nowMs: number): void {
    const { state } = stream;
    if (!stream.isCurrent || state === null) return;
    if (this.#lackGroups.size > 0 && this.#lackGroups.has(stream)) this.#createGroups(stream);
    else if (stream.needsTrim) this.#trim(stream);
    else if (state.phase === 'gap' && !stream.isCrowded) this.#endGap(stream, nowMs);
  }

  #createGroups(stream: CaptureStream): void {
    if (this.#tryWrite(stream, () => stream.createGroups())) this.#lackGroups.delete(stream);
  }

  #trim(stream: CaptureStream): void {
    if (this.#tryWrite(stream, () => stream.trim())) this.#host.wake();
  }

  #endGap(stream: CaptureStream, nowMs: number): void {
    const { state } = stream;
    this.hasWork = true;
    if (state !== null && nowMs - (this.#markerMs.get(stream) ?? -Infinity) >= QUIET_MS)
      this.#tryWrite(stream, () => stream.start('gap', state));
  }

  #tryWrite({ keys }: CaptureStream, change: () => void): boolean {
    this.hasWork = true;
    return !this.#host.holdsWrites(keys.slot) && this.#host.tryWrite(change);
  }
}
