/**
 * Keeps connections to the members' admin API open between reconciles. For each connection, it remembers which list of
 * peer addresses was last sent, so that an unchanged list is not sent again. Makes no decisions.
 */
import { NodeClient } from '#clients/admin/client.ts';
import { NodeClientError } from '#clients/admin/errors.ts';
import { ADMIN_PORT } from '#api/names.ts';
import { errorCode, errorMessage } from '#kube/errors.ts';
import type { ObservedMember, ObservedPod } from '#operator/controllers/memorycluster/observed.ts';
import { forEachLimited, isSlow } from '#service/concurrency/concurrency.ts';

/** A request that takes longer than this probably waits for its deadline, and no other work waits for it. */
export const SLOW_MEMBER_MS = 100;
/** With more concurrent polls, the TLS handshakes of a large cluster would use up each other's deadline. */
export const MAX_POLLS = 32;

/** The client certificate that the operator presents to the members of one cluster. */
export interface OperatorIdentity {
  readonly clusterId: string;
  readonly tls: { readonly cert: string; readonly key: string; readonly ca: string };
}

/** A change of the address, the pod or the identity needs a new connection. */
interface Connection {
  readonly client: NodeClient;
  readonly podUid: string;
  readonly identity: OperatorIdentity;
  peersHash: string;
}

export type PolledMember = Pick<ObservedMember, 'name' | 'pod'>;

export class MemberPool {
  /** By cluster key and member name. */
  readonly #connections = new Map<string, Map<string, Connection>>();
  readonly #identityOf: (cluster: string) => Promise<OperatorIdentity | null>;
  readonly #onFailure: (code: string) => void;
  readonly #port: number;

  /** @param identityOf must return the same object while the certificate is unchanged */
  constructor(
    identityOf: (cluster: string) => Promise<OperatorIdentity | null>,
    onFailure: (code: string) => void,
    port: number = ADMIN_PORT,
  ) {
    this.#identityOf = identityOf;
    this.#onFailure = onFailure;
    this.#port = port;
  }

  /**
   * Fetches the status of the members, and returns them in the same order. On failure, `status` is null and `error` has
   * the reason.
   *
   * @param onSlow is called for each member that is slow to respond
   */
  async poll(
    cluster: string,
    members: readonly PolledMember[],
    onSlow: () => void,
  ): Promise<readonly ObservedMember[]> {
    const identity = await this.#identityOf(cluster);
    const polls: Promise<ObservedMember>[] = [];
    await forEachLimited(members, MAX_POLLS, async (member) => {
      const poll = this.#fetchStatus(cluster, member, identity);
      polls.push(poll);
      if (await isSlow(poll, SLOW_MEMBER_MS)) onSlow();
    });
    return Promise.all(polls);
  }

  /** Returns the connection of the last {@link poll}, or null if there is none. */
  client(cluster: string, name: string): NodeClient | null {
    return this.#connections.get(cluster)?.get(name)?.client ?? null;
  }

  recordPeersSent(cluster: string, name: string, hash: string): void {
    const connection = this.#connections.get(cluster)?.get(name);
    if (connection !== undefined) connection.peersHash = hash;
  }

  /** Closes the connections to the cluster's other members. */
  keepOnly(cluster: string, names: ReadonlySet<string>): void {
    const connections = this.#connections.get(cluster);
    for (const [name, { client }] of connections ?? []) {
      if (names.has(name)) continue;
      client.close();
      connections?.delete(name);
    }
  }

  /** Closes the connections of a deleted cluster. */
  forget(cluster: string): void {
    this.keepOnly(cluster, new Set());
    this.#connections.delete(cluster);
  }

  async #fetchStatus(
    cluster: string,
    { name, pod }: PolledMember,
    identity: OperatorIdentity | null,
  ): Promise<ObservedMember> {
    const nothing = (error: string): ObservedMember => ({
      name,
      pod,
      status: null,
      error,
      peersHash: '',
    });
    if (pod === null) return nothing('the member has no pod');
    if (pod.ip === '') return nothing('the pod has no IP address yet');
    if (identity === null) return nothing('the peer CA does not exist yet or has expired');
    const connection = this.#connect(cluster, name, pod, identity);
    try {
      const status = await connection.client.status();
      return { name, pod, status, error: '', peersHash: connection.peersHash };
    } catch (error) {
      this.#onFailure(errorCode(error));
      const isTooOld =
        error instanceof NodeClientError &&
        error.code === 'MemberTooOld' &&
        error.details['hasData'] === true;
      return { ...nothing(errorMessage(error)), ...(isTooOld && { isTooOld }) };
    }
  }

  #connect(
    cluster: string,
    name: string,
    { ip, uid }: ObservedPod,
    identity: OperatorIdentity,
  ): Connection {
    const connections = this.#connections.get(cluster) ?? new Map<string, Connection>();
    this.#connections.set(cluster, connections);
    const kept = connections.get(name);
    if (kept?.client.host === ip && kept.podUid === uid && kept.identity === identity) return kept;
    kept?.client.close();
    const { tls, clusterId } = identity;
    const client = new NodeClient({ host: ip, port: this.#port, tls, clusterId });
    const connection: Connection = { client, podUid: uid, identity, peersHash: '' };
    connections.set(name, connection);
    return connection;
  }
}
