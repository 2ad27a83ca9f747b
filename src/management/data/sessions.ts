/** Keeps one login for each cluster, in memory. A cluster with a built-in ACL needs no explicit login. */
import { aclNameOf, GENERATED_PASSWORD } from '#api/acl.ts';
import { type KubeObject, keyOf } from '#kube/object.ts';
import { ManagementError } from '#management/errors.ts';
import { isOpenAccess } from '#management/model/access.ts';
import { databaseCount } from '#management/model/data/topology.ts';
import type { LoginView } from '#management/model/data/views.ts';
import type { DataPlatform } from '#management/platform.ts';
import { DataClient } from './client.ts';
import { admittedUsers, storedPassword } from './credentials.ts';
import { ConnectionPool } from './pool.ts';

const COMMAND_TIMEOUT_MS = 10_000;
const LOGGED_OUT = 'the user has logged out';

interface ClusterName {
  readonly namespace: string;
  readonly name: string;
}

export class DataSessions {
  readonly #platform: DataPlatform;
  readonly #timeoutMs: number;
  readonly #sessions = new Map<string, { pool: ConnectionPool; identity: string }>();
  /** The clusters from which the user has logged out, and which therefore get no automatic login. */
  readonly #loggedOut = new Set<string>();

  constructor(platform: DataPlatform, timeoutMs = COMMAND_TIMEOUT_MS) {
    this.#platform = platform;
    this.#timeoutMs = timeoutMs;
  }

  async view(id: ClusterName): Promise<LoginView> {
    const cluster = await this.#cluster(id);
    const pool = await this.#poolOf(cluster);
    return {
      user: pool?.endReason === '' ? pool.user : null,
      isOpenAccess: isOpenAccess(cluster),
      endReason: pool?.endReason ?? '',
      databases: databaseCount(cluster),
    };
  }

  /** Returns no users if the caller may not list them. */
  async users(id: ClusterName): Promise<readonly string[]> {
    return (await admittedUsers(this.#platform.store, await this.#cluster(id))) ?? [];
  }

  /** Reads the password from the user's Secret if `typed` is empty. A failure keeps the previous login. */
  async logIn(id: ClusterName, user: string, typed: string): Promise<LoginView> {
    const cluster = await this.#cluster(id);
    const password = typed || (await this.#passwordOf(cluster, user));
    const pool = new ConnectionPool(this.#platform, { user, password });
    // Connecting verifies the password, even if the ACL denies PING.
    await this.#clientOf(cluster, pool, 0).send('any', ['PING']);
    this.#start(cluster, pool);
    this.#loggedOut.delete(keyOf(cluster));
    return this.view(id);
  }

  logOut(id: ClusterName): Promise<LoginView> {
    this.#end(keyOf({ metadata: id }));
    this.#loggedOut.add(keyOf({ metadata: id }));
    return this.view(id);
  }

  /** Rejects unless `user` is logged in, so that a command never runs as another user than the caller expects. */
  async client(scope: ClusterName & { user: string; database: number }): Promise<DataClient> {
    const { name, user, database } = scope;
    const cluster = await this.#cluster(scope);
    const pool = await this.#poolOf(cluster);
    if (pool?.user !== user) {
      throw new ManagementError(
        'invalid-state',
        `${user} is not logged in to ${name}: log in again`,
      );
    }
    if (database >= databaseCount(cluster)) {
      throw new ManagementError('invalid-argument', `${name} has no database ${database}`);
    }
    return this.#clientOf(cluster, pool, database);
  }

  close(): void {
    for (const key of this.#sessions.keys()) this.#end(key);
  }

  #cluster({ namespace, name }: ClusterName): Promise<KubeObject> {
    return this.#platform.store.get('MemoryCluster', namespace, name);
  }

  #clientOf(cluster: KubeObject, pool: ConnectionPool, database: number): DataClient {
    const { store } = this.#platform;
    return new DataClient({ store, pool, database, timeoutMs: this.#timeoutMs }, cluster);
  }

  async #passwordOf(cluster: KubeObject, user: string): Promise<Uint8Array | string> {
    const stored = await storedPassword(this.#platform.store, cluster, user);
    if (typeof stored !== 'string') return stored;
    if (stored === 'none') return '';
    throw new ManagementError(
      'invalid-argument',
      stored === 'token'
        ? `User ${user} logs in with a token: enter a ServiceAccount token or, in local mode, one from holdfast token`
        : `User ${user} or its Secret does not exist, or you may not read it: enter the password`,
    );
  }

  async #poolOf(cluster: KubeObject): Promise<ConnectionPool | undefined> {
    const key = keyOf(cluster);
    if (this.#sessions.get(key)?.identity !== identityOf(cluster)) this.#end(key);
    if (!this.#sessions.has(key) && isOpenAccess(cluster)) {
      this.#start(cluster, new ConnectionPool(this.#platform, { user: 'default', password: null }));
    }
    // A login ends when its password is revoked, and the Secret then has the new one.
    const needsLogin = (): boolean =>
      this.#sessions.get(key)?.pool.endReason !== '' && !this.#loggedOut.has(key);
    if (aclNameOf(cluster) === GENERATED_PASSWORD && needsLogin()) {
      const password = await storedPassword(this.#platform.store, cluster, 'default');
      if (typeof password !== 'string' && needsLogin())
        this.#start(cluster, new ConnectionPool(this.#platform, { user: 'default', password }));
    }
    return this.#sessions.get(key)?.pool;
  }

  #start(cluster: KubeObject, pool: ConnectionPool): void {
    this.#end(keyOf(cluster));
    this.#sessions.set(keyOf(cluster), { pool, identity: identityOf(cluster) });
  }

  #end(key: string): void {
    this.#sessions.get(key)?.pool.close(LOGGED_OUT);
    this.#sessions.delete(key);
  }
}

/** A login ends if another cluster takes the name, or if open access starts or ends. */
function identityOf(cluster: KubeObject): string {
  return `${cluster.metadata.uid}/${isOpenAccess(cluster)}`;
}
