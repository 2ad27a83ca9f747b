/** Opens and reuses the connections of one login. The password is stored only here. */
import type { KubeObject } from '#kube/object.ts';
import { ManagementError } from '#management/errors.ts';
import { errorCodeOf, textOf } from '#management/model/data/reply.ts';
import type { DataPlatform } from '#management/platform.ts';
import { BoundedConnection, type Command } from './connection.ts';

const CONNECT_TIMEOUT_MS = 5000;
const IDLE_TIMEOUT_MS = 60_000;
const MAX_IDLE_CONNECTIONS = 32;

export interface Credentials {
  readonly user: string;
  /** Null for a cluster with open access. */
  readonly password: Uint8Array | string | null;
}

export interface Destination {
  readonly member: string;
  readonly database: number;
  /** Selects connections that never access keys. In standalone mode, a replica proxies the others to its primary. */
  readonly isDirect?: boolean;
}

export class ConnectionPool {
  readonly user: string;
  /** The reason that the pool is closed, or ''. */
  endReason = '';
  #password: Credentials['password'];
  readonly #platform: DataPlatform;
  readonly #idle = new Map<BoundedConnection, { key: string; timer: NodeJS.Timeout }>();

  constructor(platform: DataPlatform, { user, password }: Credentials) {
    this.#platform = platform;
    this.user = user;
    this.#password = password;
  }

  /** Lends an authenticated connection. A failure with the code `invalid-state` is permanent. */
  async use<Result>(
    cluster: KubeObject,
    destination: Destination,
    work: (connection: BoundedConnection) => Promise<Result>,
  ): Promise<Result> {
    const key = [destination.member, destination.database, destination.isDirect].join('/');
    const connection = this.#takeIdle(key) ?? (await this.#open(cluster, destination));
    try {
      return await work(connection);
    } finally {
      this.#release(connection, key);
    }
  }

  /** Forgets the password. Connections in use close when their command ends. */
  close(reason: string): void {
    this.endReason = reason;
    this.#password = null;
    for (const connection of this.#idle.keys()) this.#discard(connection);
  }

  async #open(cluster: KubeObject, { member, database }: Destination): Promise<BoundedConnection> {
    if (this.endReason !== '') throw new ManagementError('invalid-state', this.endReason);
    const setup: Command[] = [];
    if (this.#password !== null) setup.push(['AUTH', this.user, this.#password]);
    if (database !== 0) setup.push(['SELECT', database]);
    const connection = await BoundedConnection.open(
      this.#platform.connect(cluster, member),
      member,
      CONNECT_TIMEOUT_MS,
    );
    if (setup.length === 0) return connection;
    const replies = await connection.request(setup, CONNECT_TIMEOUT_MS);
    const refusal = replies.find(({ kind }) => kind === 'error');
    if (refusal === undefined) return connection;
    connection.close();
    if (errorCodeOf(refusal) === 'WRONGPASS') {
      this.close(
        `${cluster.metadata.name} refused the login of ${this.user}: the password or token is wrong or has expired, or the user is disabled or not in the ACL`,
      );
    }
    const isPermanent = ['WRONGPASS', 'NOPERM', 'ERR'].includes(errorCodeOf(refusal));
    throw new ManagementError(
      isPermanent ? 'invalid-state' : 'unavailable',
      this.endReason || textOf(refusal),
    );
  }

  #takeIdle(key: string): BoundedConnection | undefined {
    for (const [connection, idle] of this.#idle) {
      if (idle.key === key && connection.isOpen) return this.#remove(connection);
    }
    return undefined;
  }

  #release(connection: BoundedConnection, key: string): void {
    if (this.endReason !== '' || !connection.isOpen) {
      connection.close();
      return;
    }
    const timer = setTimeout(() => this.#discard(connection), IDLE_TIMEOUT_MS).unref();
    this.#idle.set(connection, { key, timer });
    const [oldest] = this.#idle.keys();
    if (this.#idle.size > MAX_IDLE_CONNECTIONS) this.#discard(oldest);
  }

  #remove(connection: BoundedConnection): BoundedConnection {
    clearTimeout(this.#idle.get(connection)?.timer);
    this.#idle.delete(connection);
    return connection;
  }

  #discard(connection: BoundedConnection): void {
    this.#remove(connection).close();
  }
}
