/**
 * Stores the entries of ACL LOG: this member's most recent denials, newest first. Identical denials within a minute
 * share one entry.
 */

/** Identical denials within this interval share one entry. */
const GROUP_MS = 60_000;
/** The longest object or user name that is kept, in characters. Both come from clients. */
const OBJECT_MAX = 256;

export type AclDenial = 'auth' | 'command' | 'key' | 'channel';
export type AclLogContext = 'toplevel' | 'multi' | 'lua';

export interface AclRefusal {
  readonly reason: AclDenial;
  readonly context: AclLogContext;
  /** The command, key or channel that was refused; the command's name for `auth`. */
  readonly object: string;
  readonly userName: string;
  /** The connection's line of CLIENT LIST. */
  readonly client: string;
}

export interface AclLogEntry extends AclRefusal {
  readonly id: number;
  count: number;
  readonly createdMs: number;
  updatedMs: number;
}

export class AclLog {
  /** Redis' `acllog-max-len`. */
  maxEntries = 128;
  #entries: AclLogEntry[] = [];
  #nextId = 0;
  /** Denials since startup, for INFO and metrics. */
  readonly denied: Record<AclDenial, number> = { auth: 0, command: 0, key: 0, channel: 0 };

  /** @param nowMs wall clock, milliseconds since the epoch */
  add(refusal: AclRefusal, nowMs: number): void {
    this.denied[refusal.reason]++;
    const object = shortCopy(refusal.object);
    const userName = shortCopy(refusal.userName);
    const at = this.#entries.findIndex(
      (e) =>
        e.reason === refusal.reason &&
        e.context === refusal.context &&
        e.object === object &&
        e.userName === userName &&
        nowMs - e.createdMs <= GROUP_MS,
    );
    if (at !== -1) {
      const [entry] = this.#entries.splice(at, 1);
      entry.count++;
      entry.updatedMs = nowMs;
      this.#entries.unshift(entry);
      return;
    }
    this.#entries.unshift({
      ...refusal,
      object,
      userName,
      id: this.#nextId++,
      count: 1,
      createdMs: nowMs,
      updatedMs: nowMs,
    });
    if (this.#entries.length > this.maxEntries) this.#entries.length = this.maxEntries;
  }

  /** The newest `count` entries. */
  newest(count: number): readonly AclLogEntry[] {
    return this.#entries.slice(0, count);
  }

  clear(): void {
    this.#entries = [];
  }
}

/** Truncates by copying, because a slice would keep the whole original string in memory. */
function shortCopy(text: string): string {
  return text.length <= OBJECT_MAX ? text : text.slice(0, OBJECT_MAX).split('').join('');
}
