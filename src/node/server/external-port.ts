/**
 * Opens and closes a data member's port for clients outside Kubernetes, as the operator's peer hints request. Hints are
 * stored on disk, so the port needs no restart and survives one.
 *
 * Invariant: the port is never open without TLS.
 */
import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import type { Logger } from 'pino';
import type { ExternalHint, ExternalStatus } from '#protocol/admin/wire.ts';
import type { ClientListener } from '#node/net/clients.ts';
import type { TlsFiles } from '#node/net/tls-files.ts';
import { EXTERNAL_LISTENER } from '#node/session/connection/connection.ts';

/** The delay before another attempt to open a port that is in use. */
const RETRY_MS = 2000;

export class ExternalPort {
  readonly #tls: TlsFiles | null;
  readonly #log: Logger;
  #hint: ExternalHint | undefined;
  /** Null until the member serves clients. */
  #clients: ClientListener | null = null;
  /** The open port; 0 if there is none. */
  #port = 0;
  #error = '';
  /** Changes run one at a time. */
  #changing: Promise<void> = Promise.resolve();
  #retry: NodeJS.Timeout | undefined;

  constructor(tls: TlsFiles | null, log: Logger) {
    this.#tls = tls;
    this.#log = log;
  }

  get status(): Omit<ExternalStatus, 'address'> {
    const names = this.#hint?.names ?? [];
    const tls = this.#tls;
    return {
      listenPort: this.#port,
      error: this.#error,
      certifiedNames: tls === null || names.length === 0 ? [] : certified(tls.current.cert, names),
    };
  }

  /** Applies this member's hint. Without one, the port and its connections are closed. */
  use(hint: ExternalHint | undefined): Promise<void> {
    this.#hint = hint;
    this.#changing = this.#changing.then(() => this.#change());
    return this.#changing;
  }

  /** Starts passing the port's connections to `clients`. `hint` is the stored one. */
  serve(clients: ClientListener, hint: ExternalHint | undefined): Promise<void> {
    this.#clients = clients;
    return this.use(hint);
  }

  async #change(): Promise<void> {
    const clients = this.#clients;
    const wanted = this.#hint?.listenPort ?? 0;
    clearTimeout(this.#retry);
    if (wanted === 0) this.#error = '';
    if (clients === null || wanted === this.#port) return;
    if (this.#port !== 0) {
      clients.closeSecondPort();
      this.#log.info({ port: this.#port }, 'closed the port for external clients');
      this.#port = 0;
    }
    if (wanted === 0) return;
    try {
      if (this.#tls === null) throw new Error('the external port requires TLS');
      await clients.openSecondPort(EXTERNAL_LISTENER, wanted);
      this.#port = wanted;
      this.#error = '';
      this.#log.info({ port: wanted }, 'listening for external clients');
    } catch (error) {
      const reason = (error as Error).message;
      if (reason !== this.#error) this.#log.warn({ reason }, 'could not open the external port');
      this.#error = reason;
      this.#retry = setTimeout(() => void this.use(this.#hint), RETRY_MS).unref();
    }
  }
}

/** Returns those of the host names and IP addresses for which the certificate is valid. */
function certified(pem: Buffer, names: readonly string[]): readonly string[] {
  const leaf = new X509Certificate(pem);
  const strict = { subject: 'never', partialWildcards: false } as const;
  return names.filter(
    (name) => (isIP(name) === 0 ? leaf.checkHost(name, strict) : leaf.checkIP(name)) !== undefined,
  );
}
