/** Uploads the same initial snapshot in chunks to all first voters of a new shard, and has each of them verify it. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeClient } from '#clients/admin/client.ts';
import { isUnreachable, NodeClientError } from '#clients/admin/errors.ts';
import type { ShardAccess } from '#protocol/backup/task.ts';
import { SpareBuffers } from '#service/gc/spare-buffers.ts';
import { retry } from '#service/retry/retry.ts';
import { BackupJobError } from './errors.ts';

/** If a member is unreachable for this long, the restore fails and must start over. */
const UNREACHABLE_TIMEOUT_MS = 60_000;
const FINISH_POLL_MS = 25;
/** Each shard has up to four buffers of this size: two in flight, one full and one being filled. */
const CHUNK_BYTES = 1 << 20;

export class SnapshotDelivery {
  readonly shard: ShardAccess;
  readonly #clients: readonly NodeClient[];
  /** The number of bytes added so far, sent or not. */
  totalBytes = 0;
  /** Unsent chunks. Only the last one may be incomplete. */
  readonly #pending: Uint8Array[] = [];
  readonly #buffers = new SpareBuffers(() => new Uint8Array(CHUNK_BYTES));
  #sentBytes = 0;
  /** Stops the retries of the chunks in flight. */
  readonly #closing = new AbortController();
  /** The last two chunks. Members verify one while they receive the other. */
  #older: Promise<void> = Promise.resolve();
  #newer: Promise<void> = Promise.resolve();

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
    for (let at = 0; at < bytes.length;) {
      const filled = this.totalBytes % CHUNK_BYTES;
      if (filled === 0) this.#pending.push(this.#buffers.take());
      const part = bytes.subarray(at, at + CHUNK_BYTES - filled);
      this.#pending[this.#pending.length - 1].set(part, filled);
      this.totalBytes += part.length;
      at += part.length;
    }
  }

  /**
   * Sends all full chunks. The last two stay in flight while the caller prepares the next, and a later call reports
   * their failure. With `all`, which ends the upload, also sends the remainder and waits for it.
   */
  async send(all: boolean): Promise<void> {
    while (this.totalBytes - this.#sentBytes >= (all ? 1 : CHUNK_BYTES)) {
      await this.#older;
      // The first chunk restarts the upload, so no other may overtake it.
      if (this.#sentBytes === CHUNK_BYTES) await this.#newer;
      this.#older = this.#newer;
      this.#newer = this.#sendChunk(this.#older);
      // Prevent an unhandled rejection before the chunk is awaited.
      this.#newer.catch(() => undefined);
    }
    if (all) await Promise.all([this.#older, this.#newer]);
  }

  async #sendChunk(previous: Promise<void>): Promise<void> {
    const [buffer] = this.#pending.splice(0, 1);
    const offset = this.#sentBytes;
    const chunk = buffer.subarray(0, this.totalBytes - offset);
    this.#sentBytes += chunk.length;
    const { signal } = this.#closing;
    const deliver = async (client: NodeClient): Promise<void> => {
      try {
        await put(client, offset, chunk, signal);
      } catch (error) {
        if (!isWrongOffset(error)) throw error;
        // The chunk may have overtaken the previous one, which uses another connection.
        await previous;
        await put(client, offset, chunk, signal);
      }
    };
    await Promise.all(this.#clients.map(deliver));
    this.#buffers.give(buffer);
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
      // The chunk, and even the next one, may have arrived although the response was lost.
      const pastBytes = isWrongOffset(error)
        ? Number(error.details['offset']) - offset - piece.length
        : -1;
      if (!(pastBytes >= 0 && pastBytes <= CHUNK_BYTES)) throw error;
    }
  });
}

function isWrongOffset(error: unknown): error is NodeClientError {
  return error instanceof NodeClientError && error.code === 'WrongOffset';
}

function retryWhileUnreachable<T>(attempt: () => Promise<T>): Promise<T> {
  return retry(isUnreachable, UNREACHABLE_TIMEOUT_MS, attempt);
}
