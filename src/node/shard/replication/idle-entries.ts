/**
 * Logs an empty effects entry when the primary has logged no effects for a second, if `log-retention-bytes` is set. Its
 * shard time proves to a reader of the change feed that no earlier write is still to come.
 *
 * The entry is not a batch. No reply and no switchover waits for it, and it is not counted as a commit of writes.
 */
import { ByteWriter } from '#base/bytes.ts';
import { encodeEffects, FIRST_PART, KIND_EFFECTS, LAST_PART } from '#storage/feed/payload.ts';
import type { MemberState } from '#node/shard/member-state.ts';

interface IdleMember extends Pick<MemberState, 'applier' | 'batches' | 'gate' | 'raft'> {
  /** The member has executed effects that are not committed. */
  readonly ahead: boolean;
  readonly logRetentionBytes: number;
  shardTimeMs(): number;
}

const INTERVAL_MS = 1000;
/** An entry of an idle shard takes one disk sector, and its sync mark takes another. */
export const IDLE_ENTRY_DISK_BYTES = 1024;
const NO_EFFECTS = new Uint8Array(0);

export class IdleEntries {
  readonly #member: IdleMember;
  readonly #payload = new ByteWriter();
  #proposedMs = Number.NEGATIVE_INFINITY;

  constructor(member: IdleMember) {
    this.#member = member;
  }

  tick(nowMs: number): void {
    const member = this.#member;
    if (member.logRetentionBytes === 0 || member.ahead || !member.gate.allows('idleEntry')) return;
    if (nowMs - Math.max(this.#proposedMs, member.batches.closedMs) < INTERVAL_MS) return;
    const timeMs = member.shardTimeMs();
    this.#payload.clear();
    encodeEffects(this.#payload, timeMs, FIRST_PART | LAST_PART, NO_EFFECTS, 0, 0);
    if (member.raft.propose(KIND_EFFECTS, this.#payload.written, nowMs) === 0) return;
    this.#proposedMs = nowMs;
    member.applier.shardTimeMs = timeMs;
  }
}
