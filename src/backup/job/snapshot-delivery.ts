/** Uploads the same initial snapshot in chunks to all first voters of a new shard, and has each of them verify it. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeClient } from '#clients/admin/client.ts';
import { isUnreachable, NodeClientError } from '#clients/admin/errors.ts';
import type { ShardAccess } from '#protocol/backup/task.ts';
import { retry } from '#service/retry/retry.ts';
import { BackupJobError } from './errors.ts';

/** If a member is unreachable for this long, the restore fails and must start over. */
const UNREACHABLE_TIMEOUT_MS = 60_000;
const FINISH_POLL_MS = 25;
/** Each shard has up to three buffers of this size: one in flight, one full and one being filled. */
const CHUNK_BYTES = 1 << 20;

export class SnapshotDelivery {
  readonly shard: ShardAccess;
  readonly #clients: readonly NodeClient[];
  /** The number of bytes added so far, sent or not. */
  totalBytes = 0;
  /** Unsent chunks. Only the last one may be incomplete. */
  readonly #pending: Uint8Array[] = [];
  /** The buffer of a delivered chunk, for reuse. */
  #spare: Uint8Array | null = null;
  #sentBytes = 0;
  /** Stops the retries of the chunk in flight. */
  readonly #closing = new AbortController();
  #inFlight: Promise<void> = Promise.resolve();

  constructor(shard: ShardAccess, clients: readonly NodeClient[]) {
    this.shard = shard;
    this.#clients = clients;
  }

  /** Checks that the members are those that the task names and that they belong to no shard yet. */
  async check(): Promise<void> {
    for (const [i, client] of this.#clients.entries()) {
      const { memberId, name } = this.shard.members[i];
      const status = await retryWhileUnreachable(() => client.status());
      if (status.memberId !== memberId) {
        throw new BackupJobError(
          'WrongMember',
          `the disk of ${name} was replaced after the restore started`,
        );
      }
      if (!status.formed) continue;
      throw new BackupJobError('WrongMember', `${name} already belongs to a shard`);
    }
  }

  /** Queues a copy of the bytes, so the caller may reuse its buffer. */
  add(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length; ) {
      const filled = this.totalBytes % CHUNK_BYTES;
      if (filled === 0) {
        this.#pending.push(this.#spare ?? new Uint8Array(CHUNK_BYTES));
        this.#spare = null;
      }
      const part = bytes.subarray(at, at + CHUNK_BYTES - filled);
      this.#pending[this.#pending.length - 1].set(part, filled);
      this.totalBytes += part.length;
      at += part.length;
    }
  }

  /**
   * Sends all full chunks. The last one stays in flight while the caller prepares the next, and a later call reports
   * its failure. With `all`, which ends the upload, also sends the remainder and waits for it.
   */
  async send(all: boolean): Promise<void> {
    while (this.totalBytes - this.#sentBytes >= (all ? 1 : CHUNK_BYTES)) {
      await this.#inFlight;
      this.#inFlight = this.#sendChunk();
      // Prevent an unhandled rejection before the chunk is awaited.
      this.#inFlight.catch(() => undefined);
    }
    if (all) await this.#inFlight;
  }

  async #sendChunk(): Promise<void> {
    const [buffer] = this.#pending.splice(0, 1);
    const offset = this.#sentBytes;
    const chunk = buffer.subarray(0, this.totalBytes - offset);
    this.#sentBytes += chunk.length;
    const { signal } = this.#closing;
    await Promise.all(this.#clients.map((client) => put(client, offset, chunk, signal)));
    this.#spare = buffer;
  }

  /** Resolves when every member has verified this digest and stored the snapshot. */
  async finish(digest: string): Promise<void> {
    await Promise.all(
      this.#clients.map(async (client, i) => {
        for (;;) {
          const answer = await retryWhileUnreachable(() =>
            client.finishInitialSnapshot(this.#sentBytes),
          );
          if ('digest' in answer) {
            if (answer.digest === digest) return;
            const { name } = this.shard.members[i];
            throw new BackupJobError(
              'Damaged',
              `the snapshot that ${name} received differs from the one that was sent`,
            );
          }
          await sleep(FINISH_POLL_MS);
        }
      }),
    );
  }

  close(): void {
    this.#closing.abort();
    for (const client of this.#clients) client.close();
  }
}

async function put(
  client: NodeClient,
  offset: number,
  piece: Uint8Array,
  signal: AbortSignal,
): Promise<void> {
  await retryWhileUnreachable(async () => {
    signal.throwIfAborted();
    try {
      await client.putInitialSnapshot(offset, piece);
    } catch (error) {
      // The chunk may have arrived even though its response was lost.
      const there = error instanceof NodeClientError && error.code === 'WrongOffset';
      if (!there || error.details['offset'] !== offset + piece.length) throw error;
    }
  });
}

function retryWhileUnreachable<T>(attempt: () => Promise<T>): Promise<T> {
  return retry(isUnreachable, UNREACHABLE_TIMEOUT_MS, attempt);
}
