/**
 * Conflicts: committed data that does not fit the keyspace, such as an effect that adds a set member to a list. A
 * correct primary never logs one, but a log is permanent, so a member must get past it. The conflicting effect is
 * skipped, which every member with the same data decides alike, and no other key is affected.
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
