/**
 * Follows a member's key file. If the file loses a key that the member's files use, the member could not start again,
 * so those files are re-encrypted in the background while the key is still in memory. So are the plaintext files
 * from before encryption was switched on.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { Logger } from 'pino';
import type { EncryptedFiles, KeyRing } from '#node/log/cipher.ts';
import { KeyFile } from '#node/log/key-file.ts';
import { backoffMs } from '#service/retry/backoff.ts';

const RELOAD_MS = 5000;
/** The pause while the remaining files are being created or removed. */
const WAIT_MS = 100;
const FIRST_RETRY_MS = 1000;
const MAX_RETRY_MS = 60_000;

export class EncryptionKeys {
  readonly #file: KeyFile;
  readonly #log: Logger;
  readonly #openFiles: () => readonly EncryptedFiles[];
  #isReencrypting = false;

  /**
   * Throws the key file's error.
   * @param openFiles returns nothing while the member's files are not open.
   */
  constructor(file: string, log: Logger, openFiles: () => readonly EncryptedFiles[]) {
    this.#log = log;
    this.#openFiles = openFiles;
    this.#file = new KeyFile({
      file,
      reloadMs: RELOAD_MS,
      onRotated: (keyId) => log.info({ keyId }, 'encryption key rotated'),
      onError: (error) => log.error({ reason: error.message }, 'encryption keys unusable'),
      onPolled: () => void this.#reencrypt(),
    });
    this.#file.start();
  }

  get ring(): KeyRing {
    return this.#file.ring;
  }

  /** See `MemberStatus.neededKeys`. Files that are not open may need any key that the member has loaded. */
  get needed(): readonly string[] {
    const open = this.#openFiles();
    if (open.length === 0) return this.ring.loaded;
    return [...new Set([this.ring.listed[0], ...open.flatMap(({ neededKeys }) => neededKeys)])];
  }

  /** Ignores later changes of the key file, so that a stopping member needs no key that it has not reported. */
  freeze(): void {
    this.#file.stop();
  }

  get #missing(): readonly string[] {
    if (this.#openFiles().length === 0) return [];
    return this.needed.filter((key) => this.ring.lacksAny([key]));
  }

  async #reencrypt(): Promise<void> {
    if (this.#isReencrypting) return;
    this.#isReencrypting = true;
    const keys = this.#missing;
    if (keys.length > 0)
      this.#log.warn(
        { keys },
        'the key file lacks keys that are in use: do not stop this member until it has re-encrypted its files',
      );
    for (let failures = 0; ;) {
      try {
        if (await this.#reencryptNext()) continue;
        if (this.#missing.length === 0) break;
        await delay(WAIT_MS, null, { ref: false });
      } catch (error) {
        this.#log.error(
          { reason: (error as Error).message },
          'could not re-encrypt a file: fix the error, or add the missing key to the key file',
        );
        await delay(backoffMs(failures++, FIRST_RETRY_MS, MAX_RETRY_MS), null, { ref: false });
      }
    }
    if (keys.length > 0) this.#log.info('the key file has all keys that are in use');
    this.#isReencrypting = false;
  }

  async #reencryptNext(): Promise<boolean> {
    let hasWorked = false;
    for (const files of this.#openFiles()) hasWorked = (await files.reencryptNext()) || hasWorked;
    return hasWorked;
  }
}
