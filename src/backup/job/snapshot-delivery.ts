/** Gives all first voters of a new shard the same seed, piece by piece, and has each of them check it. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ShardAccess } from '#backup/catalog/task.ts';
import { MAX_PIECE_BYTES, type NodeClient } from '#admin-client/client.ts';
import { isUnreachable, NodeClientError } from '#admin-client/errors.ts';
import { CourierError } from './errors.ts';

/** A member that does not answer for so long ends the restore, which begins anew. */
const BREAK_MS = 60_000;
const LOOK_AGAIN_MS = 250;

export class SeedDelivery {
  readonly shard: ShardAccess;
  readonly #clients: readonly NodeClient[];
  #pending: Uint8Array[] = [];
  #pendingBytes = 0;
  #sentBytes = 0;

  constructor(shard: ShardAccess, clients: readonly NodeClient[]) {
    this.shard = shard;
    this.#clients = clients;
  }

  /** The members are those that the task names, and belong to no shard yet. */
  async check(): Promise<void> {
    for (const [i, client] of this.#clients.entries()) {
      const { memberId, name } = this.shard.members[i];
      const status = await patiently(() => client.status());
      if (status.memberId !== memberId) {
        throw new CourierError('WrongMember', `${name} has another disk than when this began`);
      }
      if (!status.formed) continue;
      throw new CourierError('WrongMember', `${name} belongs to a shard already`);
    }
  }

  /** Of what it was given. */
  get totalBytes(): number {
    return this.#sentBytes + this.#pendingBytes;
  }

  /** Takes the next bytes, which may be changed afterwards. */
  add(bytes: Uint8Array): void {
    this.#pending.push(bytes.slice());
    this.#pendingBytes += bytes.length;
  }

  /** Sends what makes whole pieces, or with `all` whatever there is. */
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

  /** Resolves when every member has found this digest in it, and keeps it. */
  async finish(digest: string): Promise<void> {
    await Promise.all(
      this.#clients.map(async (client, i) => {
        for (;;) {
          const answer = await patiently(() => client.finishSeed(this.#sentBytes));
          if ('digest' in answer) {
            if (answer.digest === digest) return;
            const { name } = this.shard.members[i];
            throw new CourierError('Damaged', `${name} has got another content than was sent`);
          }
          await sleep(LOOK_AGAIN_MS);
        }
      }),
    );
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }
}

async function put(client: NodeClient, offset: number, piece: Uint8Array): Promise<void> {
  await patiently(async () => {
    try {
      await client.putSeed(offset, piece);
    } catch (error) {
      // it came, and the answer did not
      const there = error instanceof NodeClientError && error.code === 'WrongOffset';
      if (!there || error.details['offset'] !== offset + piece.length) throw error;
    }
  });
}

async function patiently<T>(attempt: () => Promise<T>): Promise<T> {
  const deadlineMs = performance.now() + BREAK_MS;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (!isUnreachable(error) || performance.now() > deadlineMs) throw error;
      await sleep(LOOK_AGAIN_MS);
    }
  }
}
