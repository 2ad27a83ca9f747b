/** Holds the error of an activity that is retried. It logs only changes, so that an outage does not flood the log. */
import type { Logger } from 'pino';

export class LastError {
  value: { readonly code: string; readonly message: string } | null = null;
  readonly #log: Logger;
  readonly #activity: string;

  constructor(log: Logger, activity: string) {
    this.#log = log;
    this.#activity = activity;
  }

  set(thrown: unknown): void {
    const error = thrown instanceof Error ? thrown : new Error(String(thrown));
    const code = 'code' in error ? String(error.code) : 'Failed';
    if (code !== this.value?.code)
      this.#log.warn({ code, error: error.message }, `${this.#activity} failed`);
    this.value = { code, message: error.message };
  }

  clear(): void {
    if (this.value !== null) this.#log.info(`${this.#activity} works again`);
    this.value = null;
  }
}
