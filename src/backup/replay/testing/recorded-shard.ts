/** A primary without Raft for tests: a real keyspace and ledger, and the log entries that they produce. */
import type { Chain } from '#backup/timeline/chain.ts';
import { ByteWriter } from '#base/bytes.ts';
import type { SlotRange } from '#base/slot.ts';
import {
  encodeDigest,
  encodeEffects,
  encodeOwnership,
  FIRST_PART,
  KIND_CHECKPOINT,
  KIND_DIGEST,
  KIND_EFFECTS,
  KIND_LEVEL_6,
  KIND_MIGRATION,
  KIND_MIGRATION_PIECE,
  KIND_OWNERSHIP,
  LAST_PART,
} from '#storage/feed/payload.ts';
import { ShardTracker } from '#storage/feed/shard-tracker.ts';
import { modeRecord, positionRecord } from '#storage/following/records.ts';
import { NEVER_FOLLOWED } from '#storage/following/state.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { encodeMigrationEntry, encodePiece, type MigrationEntry } from '#protocol/slots/entries.ts';
import { epochOf } from '#protocol/slots/spans.ts';
import type { Entry } from '#protocol/log/entry.ts';
import type { SnapshotHead } from '#storage/snapshot/format.ts';
import { HEAD } from '#storage/snapshot/testing/file.ts';

export class RecordedShard {
  readonly driver = new Driver('primary');
  readonly tracker = new ShardTracker({ keys: this.driver.keyspace });
  /** The entries that are not archived yet. */
  readonly entries: Entry[] = [];
  readonly name: string;
  chain: Chain;

  constructor(chain: Chain, slots: readonly SlotRange[]) {
    this.name = chain.shard;
    this.chain = chain;
    this.log(KIND_LEVEL_6);
    this.log(
      KIND_OWNERSHIP,
      encodeOwnership(slots.map(([first, last]) => ({ first, last, epoch: 1 }))),
    );
  }

  /** Returns the index of the new entry. */
  log(kind: number, payload: Uint8Array = new Uint8Array(0)): number {
    const entry = { index: this.tracker.index + 1, term: 1, kind, payload };
    this.entries.push(entry);
    this.tracker.apply(entry);
    return entry.index;
  }

  /** Logs the effects of `change` as one unit of `parts` entries, and returns the last index. */
  write(clockMs: number, change: (driver: Driver) => unknown = () => null, parts = 1): number {
    const { keyspace } = this.driver;
    keyspace.nowMs = Math.max(clockMs, this.tracker.shardTimeMs);
    keyspace.beginCommand();
    change(this.driver);
    const effects = this.driver.takeEffects();
    keyspace.committed(keyspace.openBatch++);
    const offset = (part: number): number => Math.floor((effects.length * part) / parts);
    for (let part = 0; part < parts; part++) {
      const flags = (part === 0 ? FIRST_PART : 0) | (part === parts - 1 ? LAST_PART : 0);
      this.logEffects(keyspace.nowMs, flags, effects.subarray(offset(part), offset(part + 1)));
    }
    return this.tracker.index;
  }

  /** Logs a demotion, the start of a standby, or a promotion. */
  setFollowing(clockMs: number, isFollowing: boolean): void {
    const mode = modeRecord({ ...NEVER_FOLLOWED, epoch: 1, isFollowing });
    this.write(clockMs, ({ keyspace }) => keyspace.following.put(mode));
  }

  /** Logs changes that a standby has received, with its new position in a stream of the source. */
  receive(
    clockMs: number,
    { clusterId, timeMs, stream = '0001' }: { clusterId: string; timeMs: number; stream?: string },
    change: (driver: Driver) => unknown = () => null,
    parts = 1,
  ): void {
    const position = { offset: timeMs, timeMs, detail: JSON.stringify({ clusterId }) };
    const record = positionRecord(stream, position);
    this.write(clockMs, (driver) => [change(driver), driver.keyspace.following.put(record)], parts);
  }

  /** Logs effects without executing them. */
  logEffects(timeMs: number, flags: number, effects: Uint8Array): void {
    const payload = new ByteWriter();
    encodeEffects(payload, timeMs, flags, effects, 0, effects.length);
    this.log(KIND_EFFECTS, payload.written);
  }

  /** Logs a checkpoint and its digest, and returns the head of its snapshot. */
  checkpoint(): SnapshotHead {
    const { keyspace } = this.driver;
    const { slots, shardTimeMs, formatLevel, ledger } = this.tracker;
    const index = this.log(KIND_CHECKPOINT);
    this.log(KIND_DIGEST, encodeDigest({ index, digest: keyspace.digest() }));
    return {
      ...HEAD,
      shard: this.name,
      index,
      term: 1,
      shardTimeMs,
      formatLevel,
      ownership: encodeOwnership(slots),
      migrations: ledger.encode(),
      libraries: keyspace.libraries.all,
      following: keyspace.following.all,
    };
  }

  logMigration(entry: MigrationEntry): number {
    return this.log(KIND_MIGRATION, encodeMigrationEntry(entry));
  }

  /** Logs a migration, and pauses after each step. An aborted migration also logs a RELEASE, which has no effect. */
  *migrate(
    target: RecordedShard,
    [first, last]: SlotRange,
    aborts = false,
  ): Generator<'copying' | 'decided' | 'ended'> {
    const number = this.tracker.ledger.nextNumber;
    const id = { from: this.name, number };
    this.logMigration({ op: 'start', number, first, last, to: target.name });
    yield 'copying';
    target.logMigration({
      op: 'import',
      ...id,
      first,
      last,
      epoch: epochOf(this.tracker.slots, first, last),
    });
    const keys = new ByteWriter();
    const copy = this.driver.keyspace.copySlots(first, last, keys);
    while (!copy.step(1 << 20));
    for (const [at, bytes] of [keys.written.subarray(0, 3), keys.written.subarray(3)].entries()) {
      const piece = encodePiece({ ...id, piece: at + 1, endsEffect: at === 1, bytes });
      target.log(KIND_MIGRATION_PIECE, piece.slice());
      yield 'copying';
    }
    target.logMigration({ op: 'prepared', ...id, shardTimeMs: this.tracker.shardTimeMs || 1 });
    yield 'copying';
    if (aborts) this.logMigration({ op: 'abort', number });
    this.logMigration({ op: 'release', number });
    yield 'decided';
    target.logMigration({ op: aborts ? 'drop' : 'own', ...id });
    this.logMigration({ op: 'forget', number });
    yield 'ended';
  }
}
