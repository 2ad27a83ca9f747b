/** Uploads the same initial snapshot in chunks to all first voters of a new shard, and has each of them verify it. */
import { setTimeout as sleep } from 'node:timers/promises';
import { MAX_PIECE_BYTES, type NodeClient } from '#admin-client/client.ts';
import { isUnreachable, NodeClientError } from '#admin-client/errors.ts';
import type { ShardAccess } from '#backup/catalog/task.ts';
import { BackupJobError } from './errors.ts';

/** If a member is unreachable for this long, the restore fails and must start over. */
const UNREACHABLE_TIMEOUT_MS = 60_000;
const POLL_INTERVAL_MS = 250;

export class SnapshotDelivery {
  readonly shard: ShardAccess;
  readonly #clients: readonly NodeClient[];
  #pending: Uint8Array[] = [];
  #pendingBytes = 0;
  #sentBytes = 0;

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

  /** The number of bytes added so far, sent or not. */
  get totalBytes(): number {
    return this.#sentBytes + this.#pendingBytes;
  }

  /** Queues a copy of the bytes, so the caller may reuse its buffer. */
  add(bytes: Uint8Array): void {
    this.#pending.push(bytes.slice());
    this.#pendingBytes += bytes.length;
  }

  /** Sends all full chunks. With `all`, also sends the remainder. */
  async send(all: boolean): Promise<void> {
    if (this.#pendingBytes < (all ? 1 : MAX_PIECE_BYTES)) return;
    const bytes = Buffer.concat(this.#pending);
    let at = 0;
    while (bytes.length - at >= (all ? 1 : MAX_PIECE_BYTES)) {
      const piece = bytes.subarray(at, at + MAX_PIECE_BYTES);
      const offset = this.#sentBytes;
      await Promise.all(this.#clients.map((client) => put(client, offset, piece)));
      this.#sentBytes += piece.length;
      at += piece.length;
    }
    const rest = bytes.subarray(at);
    this.#pending = rest.length > 0 ? [rest] : [];
    this.#pendingBytes = rest.length;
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
          await sleep(POLL_INTERVAL_MS);
        }
      }),
    );
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }
}

async function put(client: NodeClient, offset: number, piece: Uint8Array): Promise<void> {
  await retryWhileUnreachable(async () => {
    try {
      await client.putInitialSnapshot(offset, piece);
    } catch (error) {
      // The chunk may have arrived even though its response was lost.
      const there = error instanceof NodeClientError && error.code === 'WrongOffset';
      if (!there || error.details['offset'] !== offset + piece.length) throw error;
    }
  });
}

async function retryWhileUnreachable<T>(attempt: () => Promise<T>): Promise<T> {
  const deadlineMs = performance.now() + UNREACHABLE_TIMEOUT_MS;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (!isUnreachable(error) || performance.now() > deadlineMs) throw error;
      await sleep(POLL_INTERVAL_MS);
    }
  }
}
