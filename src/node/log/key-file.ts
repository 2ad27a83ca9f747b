/**
 * Loads the encryption key file (format: `#base/key-file.ts`) and reloads it every few seconds. The first key encrypts
 * new files; the others only decrypt. To rotate, add a new first line. A removed key stays in memory.
 * An invalid key file never replaces the loaded keys.
 */
import { createSecretKey } from 'node:crypto';
import fs from 'node:fs';
import { readKeyLines } from '#base/key-file.ts';
import { keyFingerprint } from '#protocol/auth/key-fingerprint.ts';
import { type Key, KeyRing } from './cipher.ts';
import { KeyFileError } from './errors.ts';

export interface KeyFileOptions {
  readonly file: string;
  readonly reloadMs: number;
  /** Called with the id of the key that now encrypts new files. */
  readonly onRotated: (keyId: string) => void;
  /** Called if the file becomes unusable, but not again for the same error. The loaded keys are unchanged. */
  readonly onError: (error: Error) => void;
  /** Called after each successful check of the file. */
  readonly onPolled?: () => void;
}

/** A key file that is reloaded when it changes. Construct it, call {@link start}, and use `ring`. */
export class KeyFile {
  readonly ring: KeyRing;
  readonly #options: KeyFileOptions;
  #content: string;
  #lastError = '';
  #timer: NodeJS.Timeout | null = null;

  /** Reads the file. Throws {@link KeyFileError} or the system's error. */
  constructor(options: KeyFileOptions) {
    this.#options = options;
    this.#content = fs.readFileSync(options.file, 'utf8');
    this.ring = new KeyRing(parseKeys(this.#content, options.file));
  }

  /** Starts polling for changes. The timer does not keep the process alive. */
  start(): void {
    this.#timer ??= setInterval(() => this.poll(), this.#options.reloadMs).unref();
  }

  stop(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#timer = null;
  }

  /** Checks the file for changes now. */
  poll(): void {
    const { file, onRotated, onError } = this.#options;
    const { ring } = this;
    const [before] = ring.listed;
    try {
      const content = fs.readFileSync(file, 'utf8');
      if (content !== this.#content) ring.rotate(parseKeys(content, file));
      this.#content = content;
    } catch (error) {
      const { message } = error as Error;
      if (message !== this.#lastError) onError(error as Error);
      this.#lastError = message;
      return;
    }
    this.#lastError = '';
    if (ring.listed[0] !== before) onRotated(ring.currentId);
    this.#options.onPolled?.();
  }
}

/** Parses the keys in `content`, which was read from `file`. Errors never contain key material. */
export function parseKeys(content: string, file: string): Key[] {
  const keys = readKeyLines(content);
  if (typeof keys === 'string') throw new KeyFileError(file, keys);
  return keys.map(({ id, digits }) => ({
    id,
    secret: createSecretKey(Buffer.from(digits, 'hex')),
    fingerprint: keyFingerprint(id, Buffer.from(digits, 'hex')),
  }));
}
