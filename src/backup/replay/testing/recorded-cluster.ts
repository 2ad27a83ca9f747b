/** Writes the log archive of recorded shards to a temporary folder, and runs backup jobs on it. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { Archive } from '#backup/archive/archive.ts';
import { lineageOf } from '#backup/archive/binding.ts';
import { markOutlived } from '#backup/archive/outlived.ts';
import { RangeBuilder } from '#backup/archive/range-builder.ts';
import type { SlotRange } from '#base/slot.ts';
import type { RecoveryTarget, ReplayTask } from '#protocol/backup/archive-tasks.ts';
import type { Manifest, Part } from '#protocol/backup/manifest.ts';
import { manifestName, partName } from '#protocol/backup/names.ts';
import type { Report } from '#protocol/backup/task.ts';
import { sumStatistics } from '#backup/job/manifest-statistics.ts';
import { putManifest } from '#backup/job/stored-backups.ts';
import { folderAt, lastReport } from '#backup/job/testing/made-backup.ts';
import { writePart } from '#backup/replay/part-writer.ts';
import { openStore } from '#backup/store/open.ts';
import { chainEndingAt, highestNumbers } from '#backup/timeline/chain.ts';
import { baseName } from '#backup/timeline/names.ts';
import { latin1 } from '#base/bytes.ts';
import { encodeFrames } from '#storage/feed/frames.ts';
import { ORIGIN } from '#storage/feed/position.ts';
import type { Driver } from '#storage/keyspace/testing/driver.ts';
import type { OpReader } from '#storage/snapshot/op-reader.ts';
import { SnapshotReader } from '#storage/snapshot/reader.ts';
import { load } from '#storage/snapshot/testing/file.ts';
import { RecordedShard } from './recorded-shard.ts';

export const ALL: SlotRange = [0, 16383];
/** The key `b` is in the lower half of the slots, and the key `a` in the upper half. */
export const LOWER: SlotRange = [0, 8191];
export const UPPER: SlotRange = [8192, 16383];

type Time = RecoveryTarget['time'];
type Choices = Partial<RecoveryTarget>;

export class RecordedCluster {
  readonly folder: string;
  readonly archive: Archive;
  readonly shards: RecordedShard[] = [];
  clusterMode = true;
  namespace = 'app';
  restoredFrom = '';
  /** See `RangeHeader`. */
  nextRangeMs = 0;
  #replays = 0;

  static async create(
    clusterId = 'id',
    folder = mkdtempSync(join(tmpdir(), 'holdfast-replay-')),
  ): Promise<RecordedCluster> {
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
    return new RecordedCluster(
      folder,
      new Archive(await openStore(folderAt(folder)), { cluster: 'shop', clusterId }),
    );
  }

  private constructor(folder: string, archive: Archive) {
    this.folder = folder;
    this.archive = archive;
  }

  get active(): RecordedShard[] {
    return this.shards.filter(({ tracker }) => !tracker.ledger.retired);
  }

  async addShard(
    shard: string,
    slots?: SlotRange,
    reason: 'New' | 'Recovered' = 'New',
  ): Promise<RecordedShard> {
    const number = this.shards.filter(({ name }) => name === shard).length + 1;
    const { clusterId } = this.archive;
    const start = {
      shard,
      number,
      clusterId,
      namespace: this.namespace,
      incarnation: `${number}`,
      reason,
      after: ORIGIN,
      absentUntilMs: 0,
    };
    await this.archive.createChain(start);
    const added = new RecordedShard({ ...start, tail: null }, slots === undefined ? [] : [slots]);
    this.shards.push(added);
    return added;
  }

  async takeBase(timeMs: number, shards = this.active): Promise<Manifest> {
    const { store, clusterId } = this.archive;
    const backup = baseName(timeMs);
    const name = manifestName('shop', clusterId, backup);
    const parts: Part[] = [];
    for (const shard of shards) {
      const head = shard.checkpoint();
      const object = partName(name, '0123456789ab', shard.name);
      const { sizeBytes, sha256, records, digest } = await writePart(
        store,
        object,
        shard.driver.keyspace,
        head,
      );
      const slots = shard.tracker.slots.map(({ first, last }): SlotRange => [first, last]);
      const position = {
        index: head.index,
        term: 1,
        shardTimeMs: head.shardTimeMs,
      };
      parts.push({
        shard: shard.name,
        slots,
        object,
        sizeBytes,
        sha256,
        records,
        digest,
        ...position,
        memoryBytes: 0,
      });
    }
    const startedAt = new Date(timeMs).toISOString();
    const [chains, highest] = [shards, this.shards].map((list) =>
      highestNumbers(list.map(({ chain }) => chain)),
    );
    const manifest: Manifest = {
      version: 1,
      backup,
      source: 'automated',
      cluster: {
        name: 'shop',
        namespace: this.namespace,
        clusterId,
        engineVersion: '7.2',
        clusterMode: this.clusterMode,
        durability: 'sync',
      },
      startedAt,
      completedAt: startedAt,
      keyId: '',
      parts,
      ...sumStatistics([]),
      archive: {
        chains,
        highest,
        timeMs,
        lineage: await lineageOf(this.archive, parts, this.restoredFrom),
      },
    };
    await putManifest(store, name, manifest);
    return manifest;
  }

  /** Logs an idle entry in the active shards, and archives all entries. */
  async store(timeMs: number, entriesPerRange = 100, shards = this.shards): Promise<void> {
    const writes: Promise<void>[] = [];
    for (const shard of shards) {
      const { retired } = shard.tracker.ledger;
      if (!retired) shard.write(timeMs);
      while (shard.entries.length > 0) {
        const range = new RangeBuilder(shard.chain);
        range.add(encodeFrames(shard.entries.splice(0, entriesPerRange)));
        const { nextRangeMs } = this;
        const header = { ...range.header(retired && shard.entries.length === 0), nextRangeMs };
        writes.push(this.archive.createRange(header, range.pages));
        shard.chain = chainEndingAt(header);
      }
    }
    await Promise.all(writes);
  }

  /** Records that the archiver has stopped while the cluster keeps running. */
  async outliveArchive(): Promise<void> {
    await markOutlived(
      this.archive,
      this.shards.map(({ chain }) => chain),
    );
  }

  replayTask(time: Time, choices: Choices = {}): ReplayTask {
    const from = folderAt(this.folder);
    const target = { time, base: '', indexes: {}, ...choices };
    const backup = `replay-${this.#replays++}`;
    return {
      ...from,
      task: 'replay',
      from,
      cluster: 'shop',
      clusterId: '',
      namespace: this.namespace,
      target,
      backup,
      memoryBytes: 0,
    };
  }

  plan(time: Time, choices: Choices = {}): Promise<Report | undefined> {
    return lastReport({ ...this.replayTask(time, choices), task: 'plan' });
  }

  /** Replays the archive, and loads each part of the result. */
  async replay(
    time: Time,
    choices: Choices = {},
  ): Promise<{ object: string; manifest: Manifest; parts: Driver[] }> {
    const { object, manifest } = expectReport(
      'backup',
      await lastReport(this.replayTask(time, choices)),
    );
    const parts = manifest.parts.map(
      (part) => load(readFileSync(join(this.folder, part.object))).driver,
    );
    return { object, manifest, parts };
  }

  /** Replays the archive, and returns its string keys as `shard key=value`, sorted. */
  async stringsAt(time: Time, choices: Choices = {}): Promise<string[]> {
    const { manifest } = expectReport('backup', await lastReport(this.replayTask(time, choices)));
    return this.stringsIn(manifest);
  }

  stringsIn(manifest: Manifest): string[] {
    const strings: string[] = [];
    for (const { shard, object } of manifest.parts) {
      // A short value follows its key and one byte for its length. A keyspace for each part would slow the tests.
      const onOp = ({ key: { bytes, start, end }, end: opEnd }: OpReader): void => {
        strings.push(`${shard} ${latin1(bytes, start, end)}=${latin1(bytes, end + 1, opEnd)}`);
      };
      new SnapshotReader(null, null, { onOp }).push(readFileSync(join(this.folder, object)));
    }
    return strings.toSorted();
  }
}

export function expectReport<Type extends Report['type']>(
  type: Type,
  report: Report | undefined,
): Extract<Report, { type: Type }> {
  expect(report?.type, `the report is ${JSON.stringify(report)}`).toBe(type);
  return report as Extract<Report, { type: Type }>;
}

/** Returns the code and the message of a task that must fail. */
export async function failureOf(report: Promise<Report | undefined>): Promise<string> {
  const { code, message } = expectReport('failed', await report);
  return `${code}: ${message}`;
}
