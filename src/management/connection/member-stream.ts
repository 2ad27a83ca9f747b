/** Opens a stream to a member's client port over the transport of a platform, with TLS if the cluster uses it. */
import { once } from 'node:events';
import type { Duplex } from 'node:stream';
import { connect } from 'node:tls';
import { ApiError, errorMessage, isNotFound } from '#kube/errors.ts';
import { fieldAt, type KubeObject, stringAt } from '#kube/object.ts';
import { ManagementError } from '#management/errors.ts';
import { membersOf } from '#management/model/cluster.ts';

const CONNECT_TIMEOUT_MS = 10_000;

export interface Transport {
  /** Returns a stream that emits `connect` or `error`, as a socket does. */
  open(): Duplex;
  readCa(): Promise<string>;
}

/** Rejects with a ManagementError or an ApiError. The certificate must be valid for the cluster's endpoint. */
export async function openMemberStream(
  cluster: KubeObject,
  member: string,
  transport: Transport,
): Promise<Duplex> {
  const { name } = cluster.metadata;
  if (!membersOf(cluster).some((one) => one.name === member && one.kind === 'data')) {
    throw new ManagementError('invalid-argument', `${name} has no data member ${member}`);
  }
  const usesTls = fieldAt(cluster, 'spec', 'tlsEnabled') !== false;
  if (usesTls && stringAt(cluster, 'spec', 'tls', 'clientAuth') === 'Required') {
    const message = `${name} has tls.clientAuth: Required, so connect with a client that has a certificate`;
    throw new ManagementError('invalid-state', message);
  }
  try {
    const ca = usesTls ? await transport.readCa() : null;
    const socket = await until('connect', transport.open());
    if (ca === null) return socket;
    const host = stringAt(cluster, 'status', 'endpoint', 'address');
    // Unlike an empty string, a list never selects the system's CAs.
    const secure = connect({ socket, host, ca: [ca], rejectUnauthorized: true });
    secure.once('close', () => socket.destroy());
    return await until('secureConnect', secure);
  } catch (error) {
    if (error instanceof ApiError && !isNotFound(error)) throw error;
    throw new ManagementError('unavailable', `cannot connect to ${member}: ${errorMessage(error)}`);
  }
}

async function until(event: string, stream: Duplex): Promise<Duplex> {
  // An error before the caller adds its listener must not end the process.
  stream.on('error', () => stream.destroy());
  const signal = AbortSignal.timeout(CONNECT_TIMEOUT_MS);
  try {
    await once(stream, event, { signal });
    return stream;
  } catch (error) {
    stream.destroy();
    throw signal.aborted ? new Error(`no response within ${CONNECT_TIMEOUT_MS} ms`) : error;
  }
}
