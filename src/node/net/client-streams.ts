/** Defines the transport settings of client connections, for the command thread and the I/O threads. */
import type { Certificates, StreamSettings } from '#node/io/transport.ts';

export type ClientAuth = 'none' | 'optional' | 'required';

/** Some client libraries do not support TLS 1.3. */
const OLDEST_VERSION = 'TLSv1.2';
/** One client that uploads at full speed delays the others by no more than this input. */
const READ_BUDGET_BYTES = 64 * 1024;

/** @param certificates null for plaintext. */
export function clientStreamSettings(
  certificates: Certificates | null,
  clientAuth: ClientAuth,
  handshakeTimeoutMs: number,
): StreamSettings {
  return {
    tls: certificates && { certificates, minVersion: OLDEST_VERSION, peerCertificate: clientAuth },
    timeoutMs: handshakeTimeoutMs,
    readBudgetBytes: READ_BUDGET_BYTES,
  };
}
