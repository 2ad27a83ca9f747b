/**
 * Receives and stores a shard's initial snapshot, which is uploaded to each of the shard's first voters before the
 * shard is formed. The file stays in its own folder until a bootstrap record names it; `storage.ts` then installs it as
 * the start of the log.
 *
 *     pieces arrive in order → verified and written to a temporary file → synced and renamed → held (ready for use)
 *
 * Invariants: a held snapshot is fully verified, is durable, and lists this member as a voter; a new upload deletes the
 * previous one. An upload changes nothing outside this folder.
 */
import { setImmediate as turn, setTimeout as delay } from 'node:timers/promises';
import { invariant } from '#base/invariant.ts';
import type {
  BootstrapRecord,
  HeldInitialSnapshot,
  InitialSnapshot,
  InitialSnapshotCheck,
} from '#protocol/admin/wire.ts';
import type { Answer, Refusal } from '#node/admin/handler.ts';
import type { InitialSnapshotStore } from '#node/admin/member-admin.ts';
import { countTransientBytes } from '#service/gc/collect.ts';
import type { SnapshotDirectory } from '#node/log/snapshot/files.ts';
import type { FrameSink } from '#node/log/snapshot/sink.ts';
import {
  INITIAL_SNAPSHOT_INDEX,
  INITIAL_SNAPSHOT_TERM,
  type SnapshotHead,
  TRAILER_BYTES,
} from '#storage/snapshot/format.ts';
import { readSnapshotHead, readSnapshotTrailer, SnapshotReader } from '#storage/snapshot/reader.ts';

/** Bytes verified in one step. That takes a few milliseconds, on a member that serves no clients yet. */
const SLICE_BYTES = 256 << 10;
/** The upload waits while more than this many bytes are not on disk yet. */
const MAX_PENDING_BYTES = 8 << 20;
const DISK_PAUSE_MS = 5;

export interface InitialSnapshotOptions {
  readonly files: SnapshotDirectory;
  readonly memberId: string;
  /** '' if the member does not know its cluster ID yet. */
  readonly clusterId: string;
  readonly shard: string;
}

/** An upload in progress. */
interface Incoming {
  readonly reader: SnapshotReader;
  readonly sink: FrameSink;
  sizeBytes: number;
  state: 'open' | 'publishing';
}

interface Held extends HeldInitialSnapshot {
  readonly clusterId: string;
  readonly sizeBytes: number;
}

export class InitialSnapshotFiles implements InitialSnapshotStore {
  readonly #options: InitialSnapshotOptions;
  readonly #files: SnapshotDirectory;
  #held: Held | null;
  #incoming: Incoming | null = null;
  /** The reason why the last complete upload could not be stored. It is reported once. */
  #failure = '';
  /** Serializes the processing of pieces. */
  #taking: Promise<unknown> = Promise.resolve();

  /** Throws a system error. */
  constructor(options: InitialSnapshotOptions) {
    this.#options = options;
    this.#files = options.files;
    this.#held = this.#find();
  }

  get held(): HeldInitialSnapshot | null {
    if (this.#held === null) return null;
    const { digest, records, voters } = this.#held;
    return { digest, records, voters };
  }

  put(offset: number, octets: Uint8Array): Promise<Answer<Record<string, never>>> {
    const taken = this.#taking.then(() => this.#put(offset, octets));
    this.#taking = taken.catch(() => undefined);
    return taken;
  }

  async finish(sizeBytes: number): Promise<Answer<InitialSnapshot | InitialSnapshotCheck>> {
    await this.#taking;
    if (this.#failure !== '') {
      const message = this.#failure;
      this.#failure = '';
      return { refusal: { status: 503, error: 'SeedNotKept', message } };
    }
    const incoming = this.#incoming;
    const have = incoming?.sizeBytes ?? this.#held?.sizeBytes ?? 0;
    if (have !== sizeBytes) return wrongOffset(have);
    if (incoming === null) {
      invariant(this.#held !== null, 'a nonzero size belongs to a held or an incoming snapshot');
      const { digest, records } = this.#held;
      return { ok: { digest, records } };
    }
    if (incoming.state === 'open') {
      const damage = this.#publish(incoming);
      if (damage !== null) return damage;
    }
    return { ok: { checkedBytes: sizeBytes } };
  }

  /** Returns null if this member holds the snapshot that `record` names, or else the reason why it cannot start. */
  mismatch(record: BootstrapRecord): string | null {
    const held = this.#held;
    const wanted = record.seed?.digest ?? '';
    if (held === null)
      return `this member has no initial snapshot, but the shard requires ${wanted}`;
    if (held.digest !== wanted)
      return `this member has initial snapshot ${held.digest}, not ${wanted}`;
    const voters = new Set(record.voters.map(({ memberId }) => memberId));
    const same = voters.size === held.voters.length && held.voters.every((id) => voters.has(id));
    return same && held.clusterId === record.clusterId
      ? null
      : 'the initial snapshot on this member is for other members';
  }

  /** Closes the folder. A held snapshot stays on disk. */
  async close(): Promise<void> {
    this.#incoming = null;
    await this.#files.close();
  }

  async #put(offset: number, octets: Uint8Array): Promise<Answer<Record<string, never>>> {
    if (offset === 0) this.#begin();
    const incoming = this.#incoming;
    if (incoming?.state !== 'open' || offset !== incoming.sizeBytes) {
      return wrongOffset(incoming?.sizeBytes ?? 0);
    }
    for (let at = 0; at < octets.length; at += SLICE_BYTES) {
      const slice = octets.subarray(at, at + SLICE_BYTES);
      const damage = this.#check(incoming, () => incoming.reader.push(slice));
      if (damage !== null) return damage;
      incoming.sink.write(slice);
      incoming.sizeBytes += slice.length;
      await turn();
    }
    countTransientBytes(octets.length);
    const { sink } = incoming;
    while (sink.pendingBytes > MAX_PENDING_BYTES) await delay(DISK_PAUSE_MS);
    if (sink.error === null) return { ok: {} };
    this.#drop(incoming);
    return { refusal: { status: 503, error: 'SeedNotKept', message: sink.error.message } };
  }

  #begin(): void {
    this.#incoming?.sink.abandon();
    this.#failure = '';
    this.#held = null;
    this.#files.remove(INITIAL_SNAPSHOT_INDEX);
    this.#incoming = {
      reader: new SnapshotReader(null),
      sink: this.#files.create(INITIAL_SNAPSHOT_INDEX, INITIAL_SNAPSHOT_TERM),
      sizeBytes: 0,
      state: 'open',
    };
  }

  #drop(incoming: Incoming): void {
    incoming.sink.abandon();
    if (this.#incoming === incoming) this.#incoming = null;
  }

  /** Runs `read` and validates the header. On failure, discards the upload and returns the refusal. */
  #check(incoming: Incoming, read: () => void): { readonly refusal: Refusal } | null {
    let message: string | null = null;
    try {
      read();
      const { head } = incoming.reader;
      if (head !== null) message = this.#headerMismatch(head);
    } catch (error) {
      if ((error as { code?: string }).code !== 'SNAPSHOT_CORRUPT') throw error;
      ({ message } = error as Error);
    }
    if (message === null) return null;
    this.#drop(incoming);
    return { refusal: { status: 400, error: 'BadSeed', message } };
  }

  /** Returns the reason why a snapshot with this header cannot be this member's initial snapshot, or null. */
  #headerMismatch(head: SnapshotHead): string | null {
    const { clusterId, shard, memberId } = this.#options;
    const { membership, settings, ownership } = head;
    if (clusterId !== '' && head.clusterId !== clusterId) {
      return `the initial snapshot is for cluster ${head.clusterId}, not ${clusterId}`;
    }
    if (head.shard !== shard)
      return `the initial snapshot is for shard ${head.shard}, not ${shard}`;
    if (!membership.voters.includes(memberId))
      return `the initial snapshot is not for member ${memberId}`;
    const first =
      head.index === INITIAL_SNAPSHOT_INDEX &&
      head.term === INITIAL_SNAPSHOT_TERM &&
      head.configIndex === 0;
    const bare = membership.learners.length + settings.length + ownership.length === 0;
    return first && bare
      ? null
      : 'the file is a snapshot of a running shard, not an initial snapshot';
  }

  /** Starts making the file durable. Returns a refusal if the file is incomplete or corrupt. */
  #publish(incoming: Incoming): { readonly refusal: Refusal } | null {
    const { reader, sink, sizeBytes } = incoming;
    let content: InitialSnapshot = { digest: '', records: 0 };
    const damage = this.#check(incoming, () => {
      content = reader.end();
    });
    if (damage !== null) return damage;
    const { head } = reader;
    invariant(head !== null, 'a complete snapshot has a header');
    const { clusterId, membership } = head;
    incoming.state = 'publishing';
    sink.publish((error) => {
      if (this.#incoming !== incoming) return;
      this.#incoming = null;
      if (error === null) {
        const { digest, records } = content;
        this.#held = { digest, records, voters: membership.voters, clusterId, sizeBytes };
      } else this.#failure = error.message;
    });
    return null;
  }

  /** Returns the snapshot that was stored before this process started, if it is usable. */
  #find(): Held | null {
    const file = this.#files.files.at(-1);
    if (file === undefined) return null;
    const { index, sizeBytes } = file;
    try {
      const end = this.#files.read(index, sizeBytes - TRAILER_BYTES, TRAILER_BYTES);
      const content = readSnapshotTrailer(end);
      let head: SnapshotHead | null = null;
      for (
        let bytes = SLICE_BYTES;
        head === null && bytes < 2 * sizeBytes + SLICE_BYTES;
        bytes *= 2
      ) {
        head = readSnapshotHead(this.#files.read(index, 0, bytes));
      }
      if (head === null || this.#headerMismatch(head) !== null) return null;
      const { clusterId, membership } = head;
      return { ...content, voters: membership.voters, clusterId, sizeBytes };
    } catch (error) {
      const { code } = error as { code?: string };
      if (code === 'SNAPSHOT_DAMAGED' || code === 'SNAPSHOT_CORRUPT') return null;
      throw error;
    }
  }
}

function wrongOffset(offset: number): { readonly refusal: Refusal } {
  const message = `wrong offset: ${offset} bytes have been received`;
  return { refusal: { status: 409, error: 'WrongOffset', message, details: { offset } } };
}
