/**
 * Fetches a snapshot file from another member in chunks. A log member needs the file to compact its log. A member also
 * needs it if the leader has compacted entries that the member lacks, or if its keyspace differs from the primary's.
 * Chunks are verified as they arrive, and the file gets its final name only when it is complete, valid and durable.
 *
 * Chunks are accepted in order, and requested again on a timeout. If the source lacks the file, stops responding or
 * sends corrupt data, the fetch restarts at the next member. It restarts from offset 0, because members store the same
 * keys in different orders. After all members have failed, the fetch is abandoned, and the caller starts another one
 * later. A member that needs the file to catch up with the leader keeps several chunks in flight. Any other requests
 * one at a time, and pauses between them while the shard has clients.
 */
import { ByteWriter } from '#base/bytes.ts';
import {
  type Peers,
  PEER_FRAME_SNAPSHOT,
  type SnapshotFiles,
  type SnapshotSink,
} from '#node/shard/ports.ts';
import type { SnapshotHead } from '#storage/snapshot/format.ts';
import { SnapshotReader } from '#storage/snapshot/reader.ts';
import { encodeSnapshotFrame, type SnapshotFrame } from './frames.ts';

/** A chunk is small enough that the sender does not stall its clients and that network buffers are reused. */
const PIECE_BYTES = 256 << 10;
/** The bytes in flight in a fetch that is not paced. They bound the throughput per round trip. */
const WINDOW_BYTES = 4 * PIECE_BYTES;
/** No chunk is requested while more than this is received but not written. */
const MAX_PENDING_BYTES = 8 << 20;
/** The timeout for a chunk, and the number of attempts before the next member is tried. */
const PIECE_TIMEOUT_MS = 1000;
const TRIES = 5;

type Piece = Extract<SnapshotFrame, { type: 'piece' }>;

export interface FetchPorts {
  readonly files: SnapshotFiles;
  readonly peers: Peers;
  /** Returns true if the member sees no work of clients. */
  readonly isIdle: (nowMs: number) => boolean;
}

/** A file that was fetched completely and is durable. */
export interface Fetched {
  readonly head: SnapshotHead;
  readonly sizeBytes: number;
  readonly digest: string;
}

export class SnapshotFetch {
  readonly index: number;
  /** The time at which the last chunk arrived. */
  progressMs: number;
  /** Before each request, the fetch pauses for as long as the previous chunk took. */
  paced: boolean;
  readonly #sources: () => readonly string[];
  readonly #ports: FetchPorts;
  readonly #done: (fetched: Fetched | null, reason: string) => void;
  readonly #frame = new ByteWriter(64);
  #source = '';
  /** The position of the current source in the list of sources. */
  #sourceNumber = -1;
  #tries = 0;
  #askedMs = -Infinity;
  /** A paced fetch pauses until this time. */
  #restsUntilMs = -Infinity;
  /** The offsets up to which chunks are received and requested. */
  #offset = 0;
  #askedOffset = 0;
  /** The size of the source's file; 0 until its first chunk. */
  #sizeBytes = 0;
  #reader: SnapshotReader | null = null;
  #sink: SnapshotSink | null = null;
  #publishing = false;

  /**
   * @param index the log index of the snapshot.
   * @param sources returns the memberIds that may have it, most likely first; called for each change of source.
   * @param paced see {@link paced}.
   * @param done called once, with the file or with null and the reason.
   */
  constructor(
    index: number,
    sources: () => readonly string[],
    ports: FetchPorts,
    paced: boolean,
    nowMs: number,
    done: (fetched: Fetched | null, reason: string) => void,
  ) {
    this.index = index;
    this.progressMs = nowMs;
    this.paced = paced;
    this.#sources = sources;
    this.#ports = ports;
    this.#done = done;
  }

  tick(nowMs: number): void {
    if (this.#publishing) return;
    if (this.#waiting && nowMs - this.#askedMs >= PIECE_TIMEOUT_MS) {
      this.#askedOffset = this.#offset;
      if (++this.#tries >= TRIES) this.#source = '';
    }
    this.#ask(nowMs);
  }

  /** A frame about this file came from `from`. */
  receive(from: string, frame: SnapshotFrame, nowMs: number): void {
    if (from !== this.#source || frame.index !== this.index || this.#publishing) return;
    if (frame.type === 'absent') this.#source = '';
    else if (frame.type !== 'piece' || frame.offset !== this.#offset || !this.#waiting) return;
    else this.#take(frame, nowMs);
    if (!this.#publishing) this.#ask(nowMs);
  }

  abandon(): void {
    this.#sink?.abandon();
    this.#sink = null;
    this.#publishing = true;
  }

  get #waiting(): boolean {
    return this.#source !== '' && this.#askedOffset > this.#offset;
  }

  #ask(nowMs: number): void {
    if (this.paced && nowMs < this.#restsUntilMs && !this.#ports.isIdle(nowMs)) return;
    if ((this.#sink?.pendingBytes ?? 0) > MAX_PENDING_BYTES) return;
    if (this.#source === '' && !this.#startOver()) return;
    const frame = this.#frame;
    const { index } = this;
    const windowEnd = this.paced ? 0 : Math.min(this.#offset + WINDOW_BYTES, this.#sizeBytes);
    while (!this.#waiting || this.#askedOffset < windowEnd) {
      const offset = this.#askedOffset;
      frame.clear();
      encodeSnapshotFrame({ type: 'request', index, offset, maxBytes: PIECE_BYTES }, frame);
      this.#ports.peers.send(this.#source, PEER_FRAME_SNAPSHOT, frame.written);
      this.#askedOffset += PIECE_BYTES;
      this.#askedMs = nowMs;
    }
  }

  /** Restarts at the next member. If all have been tried, abandons the fetch and returns false. */
  #startOver(): boolean {
    const sources = this.#sources();
    if (++this.#sourceNumber >= sources.length) {
      this.abandon();
      this.#done(null, 'no member could provide the snapshot');
      return false;
    }
    this.#source = sources[this.#sourceNumber];
    this.#tries = 0;
    this.#offset = 0;
    this.#askedOffset = 0;
    this.#sizeBytes = 0;
    this.#sink?.abandon();
    this.#sink = null;
    this.#reader = new SnapshotReader(null);
    return true;
  }

  #take(piece: Piece, nowMs: number): void {
    const reader = this.#reader;
    if (reader === null) return;
    this.#sizeBytes = piece.sizeBytes;
    this.#tries = 0;
    this.progressMs = nowMs;
    // The pause is never 0, so it lasts at least until the next tick.
    this.#restsUntilMs = nowMs + Math.max(1, nowMs - this.#askedMs);
    try {
      reader.push(piece.bytes);
      this.#sink ??= this.#ports.files.create(this.index, piece.term);
      this.#sink.write(piece.bytes);
      this.#offset += piece.bytes.length;
      if (this.#offset >= piece.sizeBytes) this.#finish(reader, piece.term);
    } catch (error) {
      if (!isCorrupt(error)) throw error;
      this.#source = '';
    }
  }

  #finish(reader: SnapshotReader, term: number): void {
    const { digest } = reader.end();
    const { head } = reader;
    const sink = this.#sink;
    if (sink === null || head === null || head.index !== this.index || head.term !== term) {
      this.#source = '';
      return;
    }
    this.#publishing = true;
    const sizeBytes = this.#offset;
    sink.publish((error) => {
      if (this.#sink === null) return;
      this.#sink = null;
      if (error === null) this.#done({ head, sizeBytes, digest }, '');
      else this.#done(null, error.message);
    });
  }
}

function isCorrupt(error: unknown): boolean {
  return (error as { code?: string }).code === 'SNAPSHOT_CORRUPT';
}
