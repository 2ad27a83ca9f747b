/**
 * Routes the commands of one operation to the right member, through redirects, failovers and slot migrations. A command
 * that may write is sent again only if a member has refused it without running it.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { ConnectionError } from '#clients/redis/errors.ts';
import { ApiError } from '#kube/errors.ts';
import type { KubeObject } from '#kube/object.ts';
import type { ObjectStore } from '#kube/store.ts';
import { ManagementError } from '#management/errors.ts';
import { errorCodeOf, type Reply, textOf } from '#management/model/data/reply.ts';
import type { ReplyLimits } from '#management/model/data/reply-reader.ts';
import { memberAt, type Shard, shardOfKey, shardsOf } from '#management/model/data/topology.ts';
import type { Command } from './connection.ts';
import type { ConnectionPool } from './pool.ts';

const RETRY_PERIOD_MS = 8000;
const RETRY_DELAY_MS = 250;
const TRANSIENT_ERRORS = new Set(['CLUSTERDOWN', 'TRYAGAIN', 'LOADING']);

export type Route = { readonly key: Uint8Array } | { readonly shard: string } | 'any';

export interface SendOptions {
  readonly limits?: Partial<ReplyLimits>;
  /** `unless-run` is for writes. `never` also returns redirects, which a script can imitate after it has written. */
  readonly resend?: 'always' | 'unless-run' | 'never';
}

export interface Response {
  readonly reply: Reply;
  readonly shard: string;
  readonly member: string;
}

export interface ClientContext {
  readonly store: ObjectStore;
  readonly pool: ConnectionPool;
  readonly database: number;
  readonly timeoutMs: number;
}

export class DataClient {
  cluster: KubeObject;
  shards: readonly Shard[];
  readonly #context: ClientContext;

  constructor(context: ClientContext, cluster: KubeObject) {
    this.#context = context;
    this.cluster = cluster;
    this.shards = shardsOf(cluster);
  }

  /** Returns error replies, and rejects if no member replies in time. */
  async send(route: Route, command: Command, options: SendOptions = {}): Promise<Response> {
    const { resend = 'always' } = options;
    const deadlineMs = performance.now() + RETRY_PERIOD_MS;
    for (let attempt = 0; ; attempt++) {
      // The status can be outdated, and any member redirects to its primary.
      const { members } = this.shardOf(route);
      let result = await this.#attempt(members[attempt % members.length], command, options);
      const target = resend === 'never' ? undefined : this.#redirectOf(result);
      if (target !== undefined) result = await this.#attempt(target, command, options);
      if (typeof result !== 'string' && !needsResend(result.reply, resend)) return result;
      if (performance.now() > deadlineMs) {
        const { name } = this.cluster.metadata;
        const reason = typeof result === 'string' ? result : textOf(result.reply);
        throw new ManagementError('unavailable', `${name} is not available: ${reason}`, name);
      }
      await delay(RETRY_DELAY_MS);
      await this.#refresh();
    }
  }

  /** Sends a pipeline once, without following redirects. */
  pipeline(member: string, commands: readonly Command[]): Promise<Reply[]> {
    const { pool, database, timeoutMs } = this.#context;
    return pool.use(this.cluster, { member, database }, (connection) =>
      connection.request(commands, timeoutMs),
    );
  }

  /** Reads the state of the member itself, even if it is a replica. */
  async inspect(member: string, command: Command): Promise<Reply> {
    const { pool, timeoutMs } = this.#context;
    const destination = { member, database: 0, isDirect: true };
    const [reply] = await pool.use(this.cluster, destination, (connection) =>
      connection.request([command], timeoutMs),
    );
    return reply;
  }

  shardOf(route: Route): Shard {
    const { name } = this.cluster.metadata;
    const serving = this.shards.find(({ slots }) => slots.length > 0);
    if (serving === undefined) {
      throw new ManagementError('unavailable', `${name} has no running shard yet`, name);
    }
    if (route === 'any') return serving;
    if ('key' in route) return shardOfKey(this.shards, route.key) ?? serving;
    const named = this.shards.find((shard) => shard.name === route.shard);
    if (named === undefined) {
      throw new ManagementError('not-found', `${name} has no shard ${route.shard}`);
    }
    return named;
  }

  /** Returns the reason for a failure after which the command may be sent again. */
  async #attempt(
    member: string,
    command: Command,
    { limits, resend = 'always' }: SendOptions,
  ): Promise<Response | string> {
    const { pool, database, timeoutMs } = this.#context;
    let isSent = false;
    try {
      const [reply] = await pool.use(this.cluster, { member, database }, (connection) => {
        isSent = true;
        return connection.request([command], timeoutMs, limits);
      });
      const shard = this.shards.find(({ members }) => members.includes(member));
      return { reply, member, shard: shard?.name ?? '' };
    } catch (error) {
      if (!(error instanceof Error) || isPermanent(error)) throw error;
      const cause = error instanceof ConnectionError ? error.reason : error.message;
      const reason = `no reply from ${member} (${cause})`;
      if (!isSent || resend === 'always') return reason;
      throw new ManagementError(
        'timeout',
        `${reason}. The command may have run, and was not sent again.`,
      );
    }
  }

  #redirectOf(result: Response | string): string | undefined {
    if (typeof result === 'string' || errorCodeOf(result.reply) !== 'MOVED') return undefined;
    return memberAt(this.cluster, textOf(result.reply).split(' ').at(2) ?? '');
  }

  async #refresh(): Promise<void> {
    const { namespace = '', name, uid } = this.cluster.metadata;
    const cluster = await this.#context.store.get('MemoryCluster', namespace, name);
    if (cluster.metadata.uid !== uid) throw new ManagementError('not-found', `${name} was deleted`);
    this.cluster = cluster;
    this.shards = shardsOf(cluster);
  }
}

function needsResend(reply: Reply, resend: SendOptions['resend']): boolean {
  const code = errorCodeOf(reply);
  return code === 'MOVED' ? resend !== 'never' : resend === 'always' && TRANSIENT_ERRORS.has(code);
}

function isPermanent(error: Error): boolean {
  if (error instanceof ApiError) return error.status === 401 || error.status === 403;
  return error instanceof ManagementError && error.code === 'invalid-state';
}

/** An error reply that ends an operation. */
export class ReplyError extends ManagementError {
  constructor(reply: Reply, remedyIfDenied = 'Switch to a user whose ACL permits this.') {
    const code = errorCodeOf(reply);
    const text = textOf(reply);
    super(
      'invalid-state',
      code === 'NOPERM' ? `${text.slice(code.length + 1)}. ${remedyIfDenied}` : text,
    );
  }
}

/** Throws {@link ReplyError} for an error reply. */
export function successful(reply: Reply, remedyIfDenied?: string): Reply {
  if (reply.kind === 'error') throw new ReplyError(reply, remedyIfDenied);
  return reply;
}
