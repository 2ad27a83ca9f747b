/**
 * Writes the audit trail to the process log. Each kind of line has its own rate limit, so that a flood of one kind
 * hides no other. Every event is either written or counted in a line with the field `suppressed`.
 */
import type { Logger } from 'pino';
import type { AuditEvent, AuditPort } from '#protocol/acl/login.ts';

type Kind = AuditEvent['audit'];

const WINDOW_MS = 10_000;
const LINES_PER_WINDOW = 100;
const LINES = {
  login: { level: 'info', message: 'client logged in' },
  'login-failed': { level: 'warn', message: 'login failed' },
  denied: { level: 'warn', message: 'command denied' },
} as const satisfies Record<Kind, object>;

export class AuditLog implements AuditPort {
  readonly #log: Logger;
  /** The events of the current window, which starts with its first event. */
  readonly #counts = new Map<Kind, number>();
  #windowEnd: NodeJS.Timeout | undefined;

  constructor(log: Logger) {
    this.#log = log;
  }

  record(event: AuditEvent): void {
    this.#windowEnd ??= setTimeout(() => this.flush(), WINDOW_MS).unref();
    const count = (this.#counts.get(event.audit) ?? 0) + 1;
    this.#counts.set(event.audit, count);
    const { level, message } = LINES[event.audit];
    if (count <= LINES_PER_WINDOW) this.#log[level](event, message);
  }

  /** Ends the window and reports its suppressed lines. */
  flush(): void {
    clearTimeout(this.#windowEnd);
    this.#windowEnd = undefined;
    for (const [audit, count] of this.#counts) {
      const suppressed = count - LINES_PER_WINDOW;
      if (suppressed > 0)
        this.#log[LINES[audit].level]({ audit, suppressed }, 'audit lines suppressed');
    }
    this.#counts.clear();
  }
}
