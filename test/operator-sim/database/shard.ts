/**
 * Models a shard as its committed state and its leader. test/sim checks Raft itself. The slots of a shard stand for its
 * data, which exists while a majority of its voters have their disks.
 */
import type { SlotRange } from '#base/slot.ts';
import type {
  BootstrapRecord,
  HeldInitialSnapshot,
  MigrationRequest,
  Settings,
} from '#protocol/admin/wire.ts';
import { pick } from '../platform/platform.ts';

export interface LogState {
  readonly index: number;
  readonly term: number;
  readonly configIndex: number;
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  readonly slots: readonly SlotRange[];
  readonly settings: Settings | null;
  readonly retired: boolean;
  readonly following: { readonly epoch: number; readonly isFollowing: boolean };
}

export interface Disk {
  readonly volume: string;
  readonly member: string;
  readonly kind: 'data' | 'log';
  readonly memberId: string;
  readonly wasSetAside: boolean;
  shard: Shard | null;
  /** The part of the log that this disk has. */
  log: LogState | null;
  seed: HeldInitialSnapshot | null;
  /** The lines of the key file that its files need. */
  keys: readonly string[];
  /** True while a process has opened its log. */
  isOpen: boolean;
}

/** The digest of the initial snapshots that a replicator uploads. */
export const FOLLOWED = 'followed';

export class Shard {
  readonly record: BootstrapRecord;
  readonly first: LogState;
  /** By memberId, every disk that has ever joined. */
  readonly disks = new Map<string, Disk>();
  log: LogState;
  leader: Disk | null = null;
  goal: MigrationRequest['to'] = [];

  constructor(record: BootstrapRecord) {
    const isFollowing = record.seed?.digest === FOLLOWED;
    this.record = record;
    this.first = {
      index: 0,
      term: 0,
      configIndex: 0,
      voters: record.voters.map(({ memberId }) => memberId),
      learners: [],
      slots: record.slots,
      settings: null,
      retired: false,
      following: { epoch: isFollowing ? 1 : 0, isFollowing },
    };
    this.log = this.first;
  }

  get hasPrimary(): boolean {
    return this.leader?.kind === 'data';
  }

  get slotsToGo(): number {
    return count(this.goal.flatMap(({ slots }) => overlap(slots, this.log.slots)));
  }

  open(ids = this.log.voters): Disk[] {
    return ids.flatMap((id) => this.disks.get(id) ?? []).filter(({ isOpen }) => isOpen);
  }

  hasMajority(voters = this.log.voters): boolean {
    return this.open(voters).length > voters.length / 2;
  }

  commit(change: Partial<LogState>): void {
    const before = this.log;
    this.log = { ...before, ...change, index: before.index + 1 };
    for (const disk of this.open([...this.log.voters, ...before.learners])) disk.log = this.log;
  }

  lead(disk: Disk | null): void {
    this.leader = disk;
    this.goal = [];
    if (disk !== null) this.commit({ term: this.log.term + 1 });
  }

  /** Elects, replicates and migrates. Returns true if anything has changed. */
  step(shards: readonly Shard[]): boolean {
    const { leader, log } = this;
    const data = this.open().filter(({ kind }) => kind === 'data');
    if (!this.hasMajority() || leader?.isOpen === false) this.lead(null);
    else if (leader === null || (!this.hasPrimary && data.length > 0))
      this.lead(pick(data.length > 0 ? data : this.open()));
    else if (this.open([...log.voters, ...log.learners]).some((disk) => disk.log !== log))
      this.commit({});
    for (const { shard, slots } of this.goal) {
      // Gossip keeps the descriptor of a retired shard, so a later shard with its name gets no slots.
      const target = shards.find(({ record }) => record.shard === shard);
      const [range] = overlap(slots, this.log.slots);
      if (range === undefined || !target?.hasPrimary || target.log.retired) continue;
      const [first, last] = [range[0], Math.min(range[1], range[0] + 4999)];
      this.commit({
        slots: overlap(this.log.slots, [
          [0, first - 1],
          [last + 1, Infinity],
        ]),
      });
      target.commit({ slots: joined([...target.log.slots, [first, last]]) });
    }
    if (this.slotsToGo === 0) this.goal = [];
    return leader !== this.leader || log !== this.log;
  }
}

export function count(slots: readonly SlotRange[]): number {
  return slots.reduce((sum, [first, last]) => sum + last - first + 1, 0);
}

export function overlap(one: readonly SlotRange[], other: readonly SlotRange[]): SlotRange[] {
  return one
    .flatMap(([first, last]) =>
      other.map(([from, to]): SlotRange => [Math.max(first, from), Math.min(last, to)]),
    )
    .filter(([first, last]) => first <= last);
}

function joined(slots: readonly SlotRange[]): SlotRange[] {
  const ranges: SlotRange[] = [];
  for (const [first, last] of slots.toSorted(([one], [other]) => one - other)) {
    const previous = ranges.at(-1)?.[1] === first - 1 ? ranges.pop() : undefined;
    ranges.push([previous?.[0] ?? first, last]);
  }
  return ranges;
}
