/**
 * Writes one audit line for each gateway call. A line has no parameter except the resource's name, and no error
 * message, so it cannot contain a password. Every call that reaches its handler is logged; the callers' rate limit
 * bounds those. Lines for earlier rejections have their own limit, so a flood of them hides no executed call.
 */
import type { Logger } from 'pino';
import { RateLimit } from './limits.ts';

const REJECTED_LINES_PER_SECOND = 10;
const SUMMARY_DELAY_MS = 1000;

export interface CallRecord {
  readonly requestId: string;
  readonly address: string;
  /** Such as `memorydb:CreateCluster`. Absent for an unknown operation. */
  operation?: string;
  /** The Kubernetes user. Absent if authentication failed. */
  caller?: string;
  /** The name or ARN in the request, or '' if it has none. Absent if the call did not reach its handler. */
  resource?: string;
  error?: string;
}

export class AuditLog {
  readonly #log: Logger;
  readonly #limit = new RateLimit(REJECTED_LINES_PER_SECOND);
  #suppressed = 0;

  constructor(log: Logger) {
    // The audit trail does not depend on the log level.
    this.#log = log.child({ audit: 'gateway-call' }, { level: 'info' });
  }

  write(record: CallRecord, status: number, nowMs: number): void {
    if (record.resource !== undefined || this.#limit.take('', nowMs)) {
      this.#log.info({ ...record, status }, 'gateway call');
    } else if (this.#suppressed++ === 0) {
      setTimeout(() => {
        this.#log.info({ suppressed: this.#suppressed }, 'audit lines suppressed');
        this.#suppressed = 0;
      }, SUMMARY_DELAY_MS).unref();
    }
  }
}

/** Returns the name of the resource that a checked request refers to, or ''. */
export function resourceOf(operation: string, input: object): string {
  const noun = operation.replace(/^[A-Z][a-z]+|s$/g, '');
  const members = new Map<string, string | string[]>(Object.entries(input));
  const name = [`${noun}Name`, 'TargetSnapshotName', 'ResourceArn', 'ClusterName', 'ClusterNames']
    .map((member) => members.get(member))
    .find((value) => value !== undefined);
  const text = [name].flat().join(',');
  return /^[-.:/,\w]{0,1000}$/.test(text) ? text : '';
}
