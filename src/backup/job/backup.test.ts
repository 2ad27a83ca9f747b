/** Tests backups that are taken while slots migrate between shards. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { SlotRange } from '#base/slot.ts';
import { NodeClientError } from '#clients/admin/errors.ts';
import type { MemberStatus, MigrationStatus } from '#protocol/admin/wire.ts';
import type { Manifest } from '#protocol/backup/manifest.ts';
import type { BackupTask, Report } from '#protocol/backup/task.ts';
import { openStore } from '#backup/store/open.ts';
import { ByteWriter } from '#base/bytes.ts';
import { encodeSlots } from '#protocol/slots/descriptor.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { readSnapshotHead } from '#storage/snapshot/reader.ts';
import { fileOf, HEAD } from '#storage/snapshot/testing/file.ts';
import { backUp } from './backup.ts';
import { cutShards } from './cut-points.ts';
import { ShardSource, type SourceClient } from './shard-source.ts';
import { folderAt, lastReport } from './testing/made-backup.ts';

const STILL: MigrationStatus = { slotsToGo: 0, moving: null, importing: 0, lastFailure: null };

/** A fake primary with one key for every hundredth slot that it owns. */
class Member implements SourceClient {
  slots: readonly SlotRange[];
  moves = STILL;
  /** Called before each status request. */
  beforeStatus: () => void = () => undefined;
  /** Whether its snapshots record slot ownership. If not, the slots of its bootstrap record apply. */
  logged = true;
  term = 1;
  cuts = 0;
  /** Called after each checkpoint, with its number. */
  afterCut: (cut: number) => void = () => undefined;
  /** Called before a chunk is read. */
  beforePiece: (maxBytes: number) => void = () => undefined;
  readonly #given: readonly SlotRange[];
  readonly #files = new Map<number, Uint8Array>();

  constructor(slots: readonly SlotRange[]) {
    this.slots = slots;
    this.#given = slots;
  }

  status(): Promise<MemberStatus> {
    this.beforeStatus();
    const slots = this.slots.map((range) => range.join('-'));
    const record = { slots: this.#given };
    const { term, moves } = this;
    const known = { role: 'primary', term, memoryBytes: 1000, moves, slots, record };
    // The backup job reads no other fields.
    return Promise.resolve(known as unknown as MemberStatus);
  }

  checkpoint(): Promise<{ index: number }> {
    const index = ++this.cuts;
    this.#files.set(index, this.#file(index));
    this.afterCut(index);
    return Promise.resolve({ index });
  }

  snapshots() {
    const files = [...this.#files].map(([index, { length }]) => ({
      index,
      term: 1,
      sizeBytes: length,
    }));
    return Promise.resolve({ files });
  }

  snapshotPiece(index: number, offset: number, maxBytes: number): Promise<Uint8Array> {
    this.beforePiece(maxBytes);
    const file = this.#files.get(index);
    if (file === undefined) return Promise.reject(new NodeClientError('SnapshotGone', 'gone'));
    return Promise.resolve(file.subarray(offset, offset + maxBytes));
  }

  close(): void {
    // There is nothing to close.
  }

  /** A replica with the same files. It reports no slot migrations. */
  get replica(): SourceClient {
    return {
      status: async () => ({ ...(await this.status()), role: 'replica', moves: null }),
      checkpoint: () => Promise.reject(new NodeClientError('NotPrimary', 'a replica')),
      snapshots: () => this.snapshots(),
      snapshotPiece: (index, offset, maxBytes) => this.snapshotPiece(index, offset, maxBytes),
      close: () => undefined,
    };
  }

  /** Replaces all snapshot files with a newer one. */
  replaceFiles(): void {
    this.#files.clear();
    this.#files.set(++this.cuts, this.#file(this.cuts));
  }

  #file(index: number): Uint8Array {
    const driver = new Driver('primary');
    for (const [first, last] of this.slots) {
      for (let slot = first; slot <= last; slot++) if (slot % 100 === 0) driver.set(`${slot}`, 'v');
    }
    const ownership = new ByteWriter(64);
    const ranges = this.slots.map(([first, last]) => ({ first, last, epoch: index }));
    if (this.logged) encodeSlots(ranges, ownership);
    return fileOf(driver.keyspace, { ...HEAD, index, formatLevel: 4, ownership: ownership.copy() });
  }
}

/** Returns two shards and a function that migrates slots 5000 to 8191 from the first to the second. */
function pair() {
  const one = new Member([[0, 8191]]);
  const other = new Member([[8192, 16383]]);
  const move = (): void => {
    one.slots = [[0, 4999]];
    other.slots = [
      [5000, 8191],
      [8192, 16383],
    ];
  };
  return { one, other, move };
}

const AFTER: SlotRange[][] = [[[0, 4999]], [[5000, 16383]]];

async function backup(members: readonly Member[]): Promise<Manifest> {
  const path = mkdtempSync(join(tmpdir(), 'holdfast-backup-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  const access = folderAt(path);
  const shards = members.map((_, at) => ({ name: `000${at + 1}`, slots: [], members: [] }));
  const task: BackupTask = {
    ...access,
    task: 'backup',
    backup: 'monday',
    source: 'manual',
    cluster: { name: 'shop', namespace: 'app', clusterId: 'id', shards, tlsDir: '' },
    engineVersion: '7.2',
    clusterMode: true,
    durability: 'sync',
  };
  const reports: Report[] = [];
  const store = await openStore(access);
  const open = ({ name }: { readonly name: string }) => {
    const member = members[Number(name) - 1];
    return [member, member.replica];
  };
  await backUp(task, store, (report) => reports.push(report), open);
  const report = reports.at(-1);
  if (report?.type !== 'backup') throw new Error(`it ended with ${JSON.stringify(report)}`);
  const { object: manifest } = report;
  expect(await lastReport({ ...access, task: 'verify', manifest })).toMatchObject({
    type: 'verified',
    records: 164,
  });
  for (const { object } of report.manifest.parts) {
    const { settings } = readSnapshotHead(readFileSync(join(path, object))) ?? HEAD;
    expect(settings, 'a backup contains no users').toHaveLength(0);
  }
  return report.manifest;
}

test("a part has the slots of its snapshot, even if the shard's slots change afterward", async () => {
  for (const logged of [true, false]) {
    const { one, other, move } = pair();
    Object.assign(one, { logged });
    Object.assign(other, { logged });
    one.beforePiece = move;
    const { parts } = await backup([one, other]);
    expect(parts.map(({ slots }) => slots)).toEqual([[[0, 8191]], [[8192, 16383]]]);
    expect([one.cuts, other.cuts]).toEqual([1, 1]);
  }
});

test('a slot that migrates between two checkpoints is in the backup exactly once', async () => {
  // The slot is in both snapshots, so the first shard gets a new checkpoint.
  const twice = pair();
  twice.one.afterCut = twice.move;
  const { parts } = await backup([twice.one, twice.other]);
  expect(parts.map(({ slots }) => slots)).toEqual(AFTER);
  expect([twice.one.cuts, twice.other.cuts]).toEqual([2, 1]);
  // The slot is in neither snapshot, so the second shard gets a new checkpoint.
  const missing = pair();
  missing.other.afterCut = missing.move;
  const { parts: others } = await backup([missing.other, missing.one]);
  expect(others.map(({ slots }) => slots)).toEqual(AFTER.toReversed());
  expect([missing.one.cuts, missing.other.cuts]).toEqual([1, 2]);
});

test('no checkpoint is requested while slots migrate', async () => {
  const { one, other, move } = pair();
  one.moves = { ...STILL, slotsToGo: 3192 };
  let polls = 0;
  one.beforeStatus = () => {
    if (++polls !== 6) return;
    move();
    one.moves = STILL;
  };
  expect((await backup([one, other])).parts.map(({ slots }) => slots)).toEqual(AFTER);
  expect([one.cuts, other.cuts]).toEqual([1, 1]);
});

test.each([2, 3, 4, 5])(
  'a shard without slots may be removed at its status request %i',
  async (removedAt) => {
    const { one, other } = pair();
    one.moves = { ...STILL, slotsToGo: 8192 };
    let polls = 0;
    one.beforeStatus = () => {
      if (++polls === 1) return;
      Object.assign(one, { slots: [], moves: STILL });
      other.slots = [[0, 16383]];
      if (polls >= removedAt) throw new NodeClientError('Unreachable', 'removed');
    };
    expect((await backup([one, other])).parts).toMatchObject([{ slots: [[0, 16383]] }]);
  },
);

test('a shard that receives its first slots just before the checkpoints is in the backup', async () => {
  const [empty, full] = [new Member([]), new Member([[0, 16383]])];
  let polls = 0;
  full.beforeStatus = () => {
    if (++polls === 2) [empty.slots, full.slots] = AFTER;
  };
  expect((await backup([empty, full])).parts.map(({ slots }) => slots)).toEqual(AFTER);
});

test('if a snapshot is deleted before it is read and slots have migrated, both shards get new checkpoints', async () => {
  const { one, other, move } = pair();
  let isGone = false;
  one.beforePiece = (maxBytes) => {
    // Act on the first chunk of the full download, not on the header read.
    if (isGone || maxBytes <= 64 * 1024) return;
    isGone = true;
    move();
    one.replaceFiles();
  };
  const { parts } = await backup([one, other]);
  expect(parts.map(({ slots }) => slots)).toEqual(AFTER);
  expect(other.cuts).toBe(2);
});

test('the backup fails and names the slot if the snapshots never cover all slots', async () => {
  const sources = [new Member([[0, 8191]]), new Member([[8193, 16383]])].map(
    (member, at) => new ShardSource({ name: `000${at + 1}`, slots: [], members: [] }, [member]),
  );
  await expect(cutShards(sources, false, [], { restMs: 0, fitMs: 0 })).rejects.toMatchObject({
    code: 'SlotsMove',
    message: expect.stringContaining('slot 8192 is in no part'),
  });
});

test('a member that hangs does not stop the requests that set the pace of the others', async () => {
  const member = new Member([[0, 16383]]);
  const hang = Promise.withResolvers<MemberStatus>();
  const hung = { ...member.replica, status: () => hang.promise };
  let polls = 0;
  member.beforeStatus = () => polls++;
  const source = new ShardSource({ name: '0001', slots: [], members: [] }, [member, hung]);
  const found = source.find((await member.checkpoint()).index, false);
  await expect.poll(() => polls, { timeout: 30_000 }).toBeGreaterThan(3);
  hang.reject(new NodeClientError('DeadlineExceeded', 'no answer'));
  expect(await found).toMatchObject({ index: 1, client: member });
});

test.each([
  ['has a file that covers the cut', 0, 1],
  ['lacks one', 1, 2],
])('a new primary that %s gets only the requests that it needs', async (_, ahead, cuts) => {
  const member = new Member([[0, 16383]]);
  const source = new ShardSource({ name: '0001', slots: [], members: [] }, [member]);
  const index = await source.cut();
  member.term++;
  await source.find(index + ahead, false);
  expect(member.cuts).toBe(cuts);
});
