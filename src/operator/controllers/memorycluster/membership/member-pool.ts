/**
 * Keeps connections to the members' admin API open between reconciles. For each connection, it remembers which list of
 * peer addresses was last sent, so that an unchanged list is not sent again. Makes no decisions.
 */
import { NodeClient } from '#clients/admin/client.ts';
import { ADMIN_PORT } from '#api/names.ts';
import { errorCode, errorMessage } from '#kube/errors.ts';
import type { ObservedMember, ObservedPod } from '#operator/controllers/memorycluster/observed.ts';

/** The client certificate that the operator presents to the members of one cluster. */
export interface OperatorIdentity {
  readonly clusterId: string;
  readonly certificate: string;
  readonly key: string;
  readonly ca: string;
}

interface Connection {
  readonly client: NodeClient;
  /** Identifies the address, pod and certificate. A change in any of them needs a new connection. */
  readonly fingerprint: string;
  peersHash: string;
}

export class MemberPool {
  readonly #connections = new Map<string, Connection>();
  readonly #identityOf: (cluster: string) => Promise<OperatorIdentity | null>;
  readonly #onFailure: (code: string) => void;

  constructor(
    identityOf: (cluster: string) => Promise<OperatorIdentity | null>,
    onFailure: (code: string) => void,
  ) {
    this.#identityOf = identityOf;
    this.#onFailure = onFailure;
  }

  /** Fetches the member's status. On failure, `status` is null and `error` has the reason. */
  async fetchStatus(
    cluster: string,
    name: string,
    pod: ObservedPod | null,
    clusterId: string | undefined,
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
    const identity = await this.#identityOf(cluster);
    if (identity === null || clusterId === undefined)
      return nothing('the peer CA does not exist yet or has expired');
    const connection = this.#connect(`${cluster}/${name}`, pod, identity);
    try {
      const status = await connection.client.status();
      return { name, pod, status, error: '', peersHash: connection.peersHash };
    } catch (error) {
      this.#onFailure(errorCode(error));
      return nothing(errorMessage(error));
    }
  }

  /** Returns the connection of the last {@link fetchStatus}, or null if there is none. */
  client(cluster: string, name: string): NodeClient | null {
    return this.#connections.get(`${cluster}/${name}`)?.client ?? null;
  }

  recordPeersSent(cluster: string, name: string, hash: string): void {
    const connection = this.#connections.get(`${cluster}/${name}`);
    if (connection !== undefined) connection.peersHash = hash;
  }

  /** Closes the connections of a deleted cluster. */
  forget(cluster: string): void {
    for (const [key, { client }] of this.#connections) {
      if (!key.startsWith(`${cluster}/`)) continue;
      client.close();
      this.#connections.delete(key);
    }
  }

  #connect(key: string, pod: ObservedPod, identity: OperatorIdentity): Connection {
    const fingerprint = [pod.ip, pod.uid, identity.certificate, identity.ca].join('\0');
    const kept = this.#connections.get(key);
    if (kept?.fingerprint === fingerprint) return kept;
    kept?.client.close();
    const client = new NodeClient({
      host: pod.ip,
      port: ADMIN_PORT,
      tls: { cert: identity.certificate, key: identity.key, ca: identity.ca },
      clusterId: identity.clusterId,
    });
    const connection: Connection = { client, fingerprint, peersHash: '' };
    this.#connections.set(key, connection);
    return connection;
  }
}
