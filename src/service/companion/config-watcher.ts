/**
 * Holds the last valid configuration of an archiver or a replicator. It polls the files, because Kubernetes replaces
 * them through a symbolic link.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Logger } from 'pino';
import { pause } from '#service/retry/wait.ts';
import { LastError } from './last-error.ts';

export class ConfigWatcher<Config> {
  /** Remains the same object until the configuration changes. */
  current: Config;
  readonly error: LastError;
  readonly #load: () => Config;

  /** Throws if the configuration is invalid. */
  constructor(load: () => Config, log: Logger) {
    this.current = load();
    this.error = new LastError(log, 'reading the configuration');
    this.#load = load;
  }

  /** Waits, and then reads the files. A change becomes current after `apply`, and is discarded if `apply` throws. */
  async poll(delayMs: number, signal: AbortSignal, apply?: (next: Config) => void): Promise<void> {
    await pause(delayMs, signal);
    try {
      const next = this.#load();
      if (!isDeepStrictEqual(next, this.current)) {
        apply?.(next);
        this.current = next;
      }
      this.error.clear();
    } catch (error) {
      this.error.set(error);
    }
  }
}
