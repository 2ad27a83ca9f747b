/**
 * Answers the requests of members that fetch a snapshot file (fetch.ts). A request waits until its bytes are loaded
 * from disk, and the requests of one member are answered in order.
 */
import { ByteWriter } from '#base/bytes.ts';
import {
  type Peers,
  PEER_FRAME_SNAPSHOT,
  type SnapshotFile,
  type SnapshotFiles,
} from '#node/shard/ports.ts';
import type { FormatNegotiation } from '#node/shard/replication/format-negotiation.ts';
import { readVersion } from '#storage/snapshot/format.ts';
import { encodeSnapshotFrame, type SnapshotFrame } from './frames.ts';

/** How long a file is kept after another member last read from it. */
const READ_LATELY_MS = 10_000;
const MAX_PIECE_BYTES = 1 << 20;
/** Further requests of a member are dropped, and it repeats them. */
const MAX_WAITING = 16;

type Request = Extract<SnapshotFrame, { type: 'request' }>;

export interface ServerPorts {
  readonly files: SnapshotFiles;
  readonly peers: Peers;
  readonly formatNegotiation: FormatNegotiation;
}

export interface ServerEvents {
  /** A member no longer reads a file. */
  released(): void;
  unreadable(index: number, reason: string): void;
}

export class SnapshotServer {
  readonly #ports: ServerPorts;
  readonly #events: ServerEvents;
  readonly #frame = new ByteWriter();
  /** By memberId: the file that the member is fetching, and the time of its last request. */
  readonly #readers = new Map<string, { readonly index: number; readonly askedMs: number }>();
  /** By memberId: the unanswered requests, oldest first. No list is empty. */
  readonly #waiting = new Map<string, Request[]>();

  constructor(ports: ServerPorts, events: ServerEvents) {
    this.#ports = ports;
    this.#events = events;
  }

  /** The index of the oldest file that a member is fetching; Infinity if there is none. */
  get oldestReadIndex(): number {
    return Math.min(...this.#readers.values().map(({ index }) => index));
  }

  get hasWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  receive(from: string, request: Request, nowMs: number): void {
    const waiting = this.#waiting.get(from) ?? [];
    if (waiting.length < MAX_WAITING) waiting.push(request);
    this.#waiting.set(from, waiting);
    this.answerLoaded(nowMs);
  }

  answerLoaded(nowMs: number): void {
    for (const [from, waiting] of this.#waiting) {
      while (waiting.length > 0 && this.#answer(from, waiting[0], nowMs)) waiting.shift();
      if (waiting.length === 0) this.#waiting.delete(from);
    }
  }

  tick(nowMs: number): void {
    if (this.#readers.size === 0) return;
    for (const [memberId, { askedMs }] of this.#readers) {
      if (nowMs - askedMs <= READ_LATELY_MS) continue;
      this.#readers.delete(memberId);
      this.#events.released();
    }
  }

  /** Returns false if the bytes are not loaded yet. */
  #answer(from: string, request: Request, nowMs: number): boolean {
    const { files, peers, formatNegotiation } = this.#ports;
    const { index, offset } = request;
    const maxBytes = Math.min(request.maxBytes, MAX_PIECE_BYTES);
    if (!files.readAhead(index, offset, maxBytes)) return false;
    const file = files.files.find((candidate) => candidate.index === index);
    let bytes = file === undefined ? null : this.#read(file, offset, maxBytes);
    // Snapshot version N requires format level N - 1. A member that is refused the first chunk requests no more.
    if (bytes !== null && offset === 0 && !formatNegotiation.reads(from, readVersion(bytes) - 1))
      bytes = null;
    const frame = this.#frame;
    frame.clear();
    if (file === undefined || bytes === null) {
      encodeSnapshotFrame({ type: 'absent', index }, frame);
    } else {
      this.#readers.set(from, { index, askedMs: nowMs });
      const { term, sizeBytes } = file;
      encodeSnapshotFrame({ type: 'piece', index, offset, term, sizeBytes, bytes }, frame);
      if (offset + bytes.length >= sizeBytes && this.#readers.delete(from)) this.#events.released();
    }
    peers.send(from, PEER_FRAME_SNAPSHOT, frame.written);
    return true;
  }

  /** Returns null if `offset` is past the end or the file is unreadable. */
  #read({ index, sizeBytes }: SnapshotFile, offset: number, maxBytes: number): Uint8Array | null {
    if (offset >= sizeBytes) return null;
    try {
      return this.#ports.files.read(index, offset, maxBytes);
    } catch (error) {
      this.#events.unreadable(index, (error as Error).message);
      return null;
    }
  }
}
