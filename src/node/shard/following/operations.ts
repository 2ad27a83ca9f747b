/** Implements the requests about following on a primary. A refused request has changed nothing. */
import {
  initialRecords,
  modeRecord,
  positionOf,
  positionRecord,
  stateOf,
} from '#storage/following/records.ts';
import { FollowingRefusal } from '#storage/following/refusals.ts';
import {
  type DemoteRequest,
  type FollowingMode,
  type FollowingState,
  type PromoteRequest,
  type StopRequest,
} from '#storage/following/state.ts';
import { decodeUnit } from '#storage/following/unit.ts';
import { TABLE_COUNT } from '#storage/keyspace/databases.ts';
import type { DigestPass } from '#storage/keyspace/digest/digest-pass.ts';
import type { Libraries } from '#storage/keyspace/libraries.ts';
import type { MemberState } from '#node/shard/member-state.ts';
import type { FollowingHost } from '#node/shard/clients/serving-view.ts';
import { ItemApplier } from './items.ts';
import { checkCapacity, checkStateSize } from './limits.ts';

const DIGEST_STEP_BYTES = 1024 * 1024;

export class FollowingOperations {
  readonly #member: MemberState;
  readonly #host: FollowingHost;
  readonly #records: Libraries;
  readonly #items: ItemApplier;
  /** The unfinished computation of the key digest. Any change of the keys ends it. */
  #digestPass: DigestPass | null = null;

  constructor(member: MemberState, host: FollowingHost) {
    this.#member = member;
    this.#host = host;
    this.#records = member.keyspace.following;
    this.#items = new ItemApplier(host);
  }

  state(): FollowingState {
    return stateOf(this.#records.all);
  }

  apply(bytes: Uint8Array): void {
    const { epoch, stream, expectedOffset, reached, items } = decodeUnit(bytes);
    const { stopReason } = this.#requireEpoch(epoch);
    if (stopReason !== null) throw new FollowingRefusal('Stopped', stopReason.message);
    const offset = positionOf(this.#records.all, stream)?.offset ?? 0;
    if (offset !== expectedOffset) {
      throw new FollowingRefusal(
        'WrongPosition',
        `stream ${stream} is at offset ${offset}, not ${expectedOffset}`,
      );
    }
    const record = positionRecord(stream, reached);
    checkStateSize([...new Map(this.#records.all).set(record.name, record).values()]);
    this.#host.runner.waker.serveAll();
    checkCapacity(this.#host, items.length > 0);
    if (items.length > 0) this.#digestPass = null;
    this.#write(() => {
      this.#items.apply(items);
      this.#records.put(record);
    });
  }

  stop({ epoch, reason }: StopRequest): void {
    const mode = this.#requireEpoch(epoch);
    const known = mode.stopReason;
    if (known !== null && (known.isInconsistent || !reason.isInconsistent)) return;
    this.#write(() => this.#records.put(modeRecord({ ...mode, stopReason: reason })));
  }

  demote({ epoch, positions }: DemoteRequest): void {
    const { mode } = this.#host.following;
    if (mode.isFollowing || epoch <= mode.epoch) {
      this.#requireEpoch(epoch);
      return;
    }
    const { migrations, ledger } = this.#member.slotMigration;
    const hasOpenMigration = ledger.coming.size > 0 || ledger.leaving.size > 0;
    if (hasOpenMigration || migrations.isMigrating(this.#host.clock.monotonicMs())) {
      throw new FollowingRefusal(
        'SlotsMoving',
        'a slot migration is in progress; retry when it has ended',
      );
    }
    const records = [...initialRecords(epoch, positions).values()];
    checkStateSize(records);
    this.#write(() => {
      this.#clear();
      for (const record of records) this.#records.put(record);
    });
    migrations.setGoal([]);
    this.#host.blocked.unblockWrites();
  }

  promote({ epoch, token }: PromoteRequest): void {
    const { mode } = this.#host.following;
    if (epoch === mode.epoch && !mode.isFollowing) return;
    if (epoch < mode.epoch) throw notFollowing(mode);
    const stopReason = mode.isFollowing ? mode.stopReason : null;
    this.#digestPass = null;
    this.#write(() => {
      // The positions of an earlier epoch must not appear as the final ones of this epoch.
      if (!mode.isFollowing) this.#clear();
      this.#records.put(modeRecord({ epoch, isFollowing: false, token, stopReason }));
    });
  }

  /** Returns the digest of all keys, or null while {@link continueDigest} computes it. */
  keyDigest(): string | null {
    const { keyspace, following, gate } = this.#host;
    if (!following.mode.isFollowing) throw notFollowing(following.mode);
    if (gate.isLocked) return null;
    this.#digestPass ??= keyspace.startDigestPass(0, TABLE_COUNT - 1);
    return this.continueDigest() ? null : keyspace.digestOf(0, TABLE_COUNT - 1);
  }

  /** Runs one step of the key digest. Returns true if work remains. */
  continueDigest(): boolean {
    if (this.#digestPass === null) return false;
    if (!this.#member.serves || this.#digestPass.step(DIGEST_STEP_BYTES)) this.#digestPass = null;
    return this.#digestPass !== null;
  }

  #requireEpoch(epoch: number): FollowingMode {
    const { mode } = this.#host.following;
    if (!mode.isFollowing || mode.epoch !== epoch) throw notFollowing(mode);
    return mode;
  }

  #clear(): void {
    for (const name of this.#records.all.keys()) this.#records.delete(name);
  }

  /** Runs `change` as an execution unit. */
  #write(change: () => void): void {
    const host = this.#host;
    if (!host.gate.allows('followingState')) {
      throw new FollowingRefusal('Busy', 'the primary cannot write now; retry');
    }
    host.refreshTime();
    host.beginUnit();
    try {
      change();
    } finally {
      const { awaitedBatch } = host.keyspace;
      host.pushes.decide(awaitedBatch);
      host.endUnit(awaitedBatch);
    }
  }
}

function notFollowing({ epoch, isFollowing }: FollowingMode): FollowingRefusal {
  const state = isFollowing ? 'follows' : 'is writable';
  return new FollowingRefusal('NotFollowing', `the shard ${state} in epoch ${epoch}`);
}
