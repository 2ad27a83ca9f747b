/**
 * Loads the certificate, key and CA from a directory (`tls.crt`, `tls.key` and `ca.crt`, as in a mounted Kubernetes
 * Secret) and reloads them every few seconds. New connections use new certificates without a restart. A partly written
 * or invalid set never replaces a valid one.
 */
import { X509Certificate, createPrivateKey } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const ROTATION_ATTEMPTS = 20;
const ROTATION_RETRY_MS = 100;

/** The contents of a TLS directory. */
export interface Certificates {
  readonly cert: Buffer;
  readonly key: Buffer;
  /** The CA certificates for verifying peers, or null if there is no ca.crt. */
  readonly ca: Buffer | null;
}

export interface TlsMaterial extends Certificates {
  /** The expiry time of the leaf certificate, in milliseconds since the Unix epoch. */
  readonly notAfterMs: number;
}

/** Thrown if the TLS files of a directory are unusable. */
export class TlsFilesError extends Error {
  readonly code = 'TLS_FILES';
}

export interface TlsFilesOptions {
  readonly directory: string;
  readonly reloadMs: number;
  /** Called if changed files are unusable. The current certificates remain in use. */
  readonly onError: (error: Error) => void;
}

/** Watches one TLS directory. Call `start()`, and read `current` for each new connection. */
export class TlsFiles {
  #current: TlsMaterial;
  #lastError = '';
  #timer: NodeJS.Timeout | null = null;
  readonly #options: TlsFilesOptions;
  readonly #listeners = new Set<(material: TlsMaterial) => void>();

  /** Reads the directory. Throws {@link TlsFilesError} if its files are unusable. */
  constructor(options: TlsFilesOptions) {
    this.#options = options;
    this.#current = readMaterial(options.directory);
  }

  get current(): TlsMaterial {
    return this.#current;
  }

  /** Calls `listener` after each change. Returns a function that unsubscribes. */
  onChange(listener: (material: TlsMaterial) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Starts polling for changes. The timer does not keep the process alive. */
  start(): void {
    this.#timer ??= setInterval(() => this.poll(), this.#options.reloadMs).unref();
  }

  stop(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#timer = null;
  }

  /** Checks for a change now. Returns true if new certificates were loaded. */
  poll(): boolean {
    try {
      const files = readFiles(this.#options.directory);
      if (sameFiles(files, this.#current)) return false;
      this.#current = check(files, this.#options.directory);
    } catch (error) {
      this.#report(error as Error);
      return false;
    }
    this.#lastError = '';
    for (const listener of this.#listeners) listener(this.#current);
    return true;
  }

  /** Reports an error once instead of on every poll. */
  #report(error: Error): void {
    if (error.message === this.#lastError) return;
    this.#lastError = error.message;
    this.#options.onError(error);
  }
}

/** Reads and checks a directory. Throws {@link TlsFilesError}. */
export function readMaterial(directory: string): TlsMaterial {
  return check(readFiles(directory), directory);
}

/**
 * Blocks until the files are usable, for two seconds at most. A process may start between the replacement of its key
 * and that of its certificate.
 */
export function awaitRotation(directory: string, sleep: (durationMs: number) => void): void {
  for (let attempt = 0; attempt < ROTATION_ATTEMPTS; attempt++) {
    try {
      readMaterial(directory);
      return;
    } catch {
      sleep(ROTATION_RETRY_MS);
    }
  }
}

function readFiles(directory: string): Certificates {
  try {
    const caPath = join(directory, 'ca.crt');
    return {
      cert: readFileSync(join(directory, 'tls.crt')),
      key: readFileSync(join(directory, 'tls.key')),
      ca: existsSync(caPath) ? readFileSync(caPath) : null,
    };
  } catch (error) {
    throw new TlsFilesError((error as Error).message, { cause: error });
  }
}

function sameFiles(a: Certificates, b: Certificates): boolean {
  const sameCa = a.ca === null || b.ca === null ? a.ca === b.ca : a.ca.equals(b.ca);
  return sameCa && a.cert.equals(b.cert) && a.key.equals(b.key);
}

function check(files: Certificates, directory: string): TlsMaterial {
  try {
    const leaf = new X509Certificate(files.cert);
    if (!leaf.checkPrivateKey(createPrivateKey(files.key))) {
      throw new Error('tls.key is not the key of tls.crt');
    }
    const { cert, key, ca } = files;
    // oxlint-disable-next-line no-new -- The constructor throws if the CA is not a certificate.
    if (ca !== null) new X509Certificate(ca);
    // Build a context now, so that it cannot fail later in a listener.
    createSecureContext({ cert, key, ...(ca === null ? {} : { ca }) });
    return { ...files, notAfterMs: leaf.validToDate.getTime() };
  } catch (error) {
    throw new TlsFilesError(`${directory}: ${(error as Error).message}`, { cause: error });
  }
}
