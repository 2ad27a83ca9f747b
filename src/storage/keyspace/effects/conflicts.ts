/**
 * Reports conflicts: committed data that does not fit the keyspace, such as an effect that adds a set element to a
 * list. A correct primary never logs one, but a committed entry cannot be removed, so a member that stopped at it would
 * stop again after every restart. The member therefore skips the conflicting effect and continues. All members with the
 * same data make the same decision.
 */
import { invariant } from '#base/invariant.ts';

export interface Conflict {
  /** The stored name of the key; valid only during the call. Null if the conflict is not about one key. */
  readonly key: Uint8Array | null;
  readonly reason: string;
}

export class Conflicts {
  /** Only a member listens, because only a member can repair its data. Without a listener a conflict is a bug. */
  listener: ((conflict: Conflict) => void) | null = null;

  report(key: Uint8Array | null, reason: string): void {
    invariant(this.listener !== null, `committed data fits the keyspace (${reason})`);
    this.listener({ key, reason });
  }
}
