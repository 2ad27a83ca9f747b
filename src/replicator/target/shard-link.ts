/** Sends requests to the primary of one target shard, and repeats them through failovers and a full memory or disk. */
import type { Logger } from 'pino';
import type { NodeClient } from '#clients/admin/client.ts';
import { NodeClientError } from '#clients/admin/errors.ts';
import type { ClusterAccess } from '#protocol/backup/task.ts';
import { LastError } from '#service/companion/last-error.ts';
import { backoffMs } from '#service/retry/backoff.ts';
import { pause } from '#service/retry/wait.ts';
import { clientsOf } from '#backup/job/members.ts';
import type { RefusalCode } from '#storage/following/refusals.ts';
import type { FollowingReport, StreamPosition } from '#storage/following/state.ts';

const FIRST_RETRY_MS = 5;
const LONGEST_RETRY_MS = 250;
const LIMIT_POLL_MS = 500;
/** A refused unit can make the primary reload its keyspace, so it is rarely repeated under the same limit. */
const SAME_LIMIT_RETRY_MS = 60_000;
/** The limit includes unused memory, so it varies a little with every write. */
const LIMIT_STEP_BYTES = 2 ** 20;
const FINAL: ReadonlySet<string> = new Set<RefusalCode>([
  'NotFollowing',
  'Stopped',
  'WrongPosition',
  'UnitRefused',
  'TooLarge',
]);
/** The primary itself asks for a retry, so the other members need not be tried. */
const TEMPORARY: ReadonlySet<string> = new Set<RefusalCode>([
  'OutOfMemory',
  'DiskFull',
  'OlderMembers',
  'SlotsMoving',
]);

export interface TargetContext {
  readonly log: Logger;
  /** Returns the current configuration. `tlsVersion` changes with the certificates. */
  config(): {
    readonly epoch: number;
    readonly cluster: ClusterAccess;
    readonly tlsVersion: string;
  };
}

export class ShardLink {
  readonly name: string;
  readonly error: LastError;
  /** Set while a change exceeds a limit of the shard. */
  readonly limitError: LastError;
  /** The positions in this epoch that are known to be committed. */
  readonly positions = new Map<string, StreamPosition>();
  readonly #context: TargetContext;
  readonly #signal: AbortSignal;
  #clients: readonly NodeClient[] = [];
  #clientsVersion = '';
  #primary = 0;
  #maxUnitBytes = 0;

  constructor(name: string, context: TargetContext, signal: AbortSignal) {
    this.name = name;
    this.error = new LastError(context.log, `writing to shard ${name}`);
    this.limitError = new LastError(context.log, `applying a large change to shard ${name}`);
    this.#context = context;
    this.#signal = signal;
  }

  /** The request must be safe to repeat. Rejects if the primary refuses it permanently, or the signal is aborted. */
  async call<T>(request: (primary: NodeClient) => Promise<T>): Promise<T> {
    for (let failures = 0; ; failures++) {
      const delayMs = backoffMs(failures, FIRST_RETRY_MS, LONGEST_RETRY_MS);
      this.#signal.throwIfAborted();
      const clients = this.#currentClients();
      const member = this.#primary % clients.length;
      try {
        const result = await request(clients[member]);
        this.error.clear();
        return result;
      } catch (error) {
        if (!(error instanceof NodeClientError) || FINAL.has(error.code)) throw error;
        if (!TEMPORARY.has(error.code)) this.#primary = member + 1;
        const hidesCause = error.code === 'NotPrimary' && this.error.value !== null;
        if (delayMs === LONGEST_RETRY_MS && !hidesCause) this.#report(error);
      }
      await pause(delayMs, this.#signal);
    }
  }

  async read(): Promise<FollowingReport> {
    const report = await this.call((primary) => primary.following());
    this.#maxUnitBytes = report.maxUnitBytes;
    if (report.epoch !== this.#context.config().epoch) return report;
    for (const [stream, position] of Object.entries(report.positions)) {
      // A unit may have committed since the primary sent the report.
      if (position.offset > (this.positions.get(stream)?.offset ?? -1))
        this.positions.set(stream, position);
    }
    return report;
  }

  /** Reports the message until the primary's limit has grown, as it does with its memory, or a retry is due. */
  async waitForHigherLimit(message: string): Promise<void> {
    this.limitError.set(new NodeClientError('TooLarge', message));
    const retryAtMs = performance.now() + SAME_LIMIT_RETRY_MS;
    for (let lowest = this.#maxUnitBytes; performance.now() < retryAtMs;) {
      const { maxUnitBytes } = await this.read();
      if (maxUnitBytes >= lowest + LIMIT_STEP_BYTES) return;
      lowest = Math.min(lowest, maxUnitBytes);
      await pause(LIMIT_POLL_MS, this.#signal);
    }
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }

  #report({ code, message, details }: NodeClientError): void {
    const cause = typeof details['message'] === 'string' ? details['message'] : message;
    this.error.set(new NodeClientError(code, `cannot write to shard ${this.name}: ${cause}`));
  }

  #currentClients(): readonly NodeClient[] {
    const { cluster, tlsVersion } = this.#context.config();
    const shard = cluster.shards.find(({ name }) => name === this.name);
    const members = shard?.members.filter(({ kind }) => kind === 'data') ?? [];
    if (shard === undefined || members.length === 0)
      throw new Error(`shard ${this.name} has no data member yet`);
    const version = JSON.stringify([tlsVersion, members]);
    if (version !== this.#clientsVersion) {
      this.close();
      this.#clients = clientsOf(cluster, { ...shard, members });
      this.#clientsVersion = version;
    }
    return this.#clients;
  }
}
