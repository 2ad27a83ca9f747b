/** Connects to the members of one shard, and follows changes of their addresses and of the certificates. */
import { createHash } from 'node:crypto';
import type { NodeClient } from '#clients/admin/client.ts';
import type { MemberStatus } from '#protocol/admin/wire.ts';
import type { ShardAccess } from '#protocol/backup/task.ts';
import { clientsOf } from '#backup/job/members.ts';
import { generationOf } from '#base/generation.ts';
import type { LoadedConfig } from './config.ts';
import { ArchiverError } from './errors.ts';

export class ShardMembers {
  #config: LoadedConfig;
  #shard: ShardAccess;
  #clients: readonly NodeClient[] = [];
  #clientsVersion = '';

  constructor(config: LoadedConfig, shard: ShardAccess) {
    this.#config = config;
    this.#shard = shard;
  }

  configure(config: LoadedConfig, shard: ShardAccess): void {
    this.#config = config;
    this.#shard = shard;
  }

  /** False if all members are new, so that this may be another shard with the same name. */
  overlaps({ members }: ShardAccess): boolean {
    const known = new Set(this.#shard.members.map(({ memberId }) => memberId));
    return members.some(({ memberId }) => known.has(memberId));
  }

  /** Throws if the certificates cannot be read. */
  clients(): readonly NodeClient[] {
    const version = JSON.stringify([this.#config.tlsVersion, this.#shard.members]);
    if (version !== this.#clientsVersion) {
      this.close();
      this.#clients = clientsOf(this.#config.cluster, this.#shard);
      this.#clientsVersion = version;
    }
    return this.#clients;
  }

  /** Identifies the shard by its first voters, which its bootstrap record keeps permanently. */
  async incarnation(): Promise<string> {
    const [{ record }] = await this.#statuses();
    const voters = (record?.voters ?? []).map(({ memberId }) => memberId).sort();
    return createHash('sha256').update(voters.join()).digest('hex').slice(0, 16);
  }

  /** Returns an index at which the shard is retired; Infinity if it is not retired. */
  async retiredIndex(): Promise<number> {
    const retired = (await this.#statuses()).filter((status) => status.retired);
    return Math.min(...retired.map(({ commitIndex }) => commitIndex));
  }

  /** Returns the highest commit index that a member reports. */
  async commitIndex(): Promise<number> {
    return Math.max(...(await this.#statuses()).map(({ commitIndex }) => commitIndex));
  }

  /** True if a member responds and has not been asked to stop. */
  async isRunning(): Promise<boolean> {
    const statuses = await this.#statuses().catch(() => []);
    return statuses.some(({ isStopping }) => isStopping !== true);
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }

  /** Returns the statuses of the reachable members of the newest generation. Rejects if there is none. */
  async #statuses(): Promise<MemberStatus[]> {
    const { name } = this.#shard;
    const results = await Promise.allSettled(this.clients().map((client) => client.status()));
    const statuses = results
      .flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []))
      .filter(({ record }) => record?.shard === name);
    const generation = Math.max(...statuses.map(({ term }) => generationOf(term)));
    if (statuses.length > 0)
      return statuses.filter(({ term }) => generationOf(term) === generation);
    const failure: unknown = results.find((result) => result.status === 'rejected')?.reason;
    const why = failure instanceof Error ? failure.message : 'it has no formed member';
    throw new ArchiverError('FeedUnavailable', `cannot reach shard ${name}: ${why}`);
  }
}
