/**
 * Opens and closes a member's on-disk state: the log, the snapshots, and the keys that encrypt both.
 *
 * Invariant: the log and the snapshots are opened only while this process holds the lock on the identity in the same
 * folder.
 */
import { existsSync, readdirSync, rmdirSync, rmSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import type { Logger } from 'pino';
import type { Clock } from '#base/clock.ts';
import { Histogram } from '#base/histogram.ts';
import { invariant } from '#base/invariant.ts';
import type { AdminNode } from '#node/admin/member-admin.ts';
import { SyncMedian } from '#node/admin/metrics/sync-median.ts';
import type { Options } from '#protocol/config/options.ts';
import type { IoPath } from '#node/io/transport.ts';
import { type EncryptedFiles, NO_KEYS } from '#node/log/cipher.ts';
import type { Files } from '#node/log/files.ts';
import type { Log } from '#node/log/log.ts';
import { openLog, reserveFor } from '#node/log/open.ts';
import {
  isTemporarySnapshot,
  moveSnapshots,
  openSnapshots,
  type SnapshotDirectory,
} from '#node/log/snapshot/files.ts';
import { snapshotOf } from '#node/log/snapshot/format.ts';
import type { Membership } from '#node/raft/membership.ts';
import type { Recovered } from '#node/raft/raft.ts';
import { optimizeEarlyIfBusy } from './compiler-tuning.ts';
import { newestSnapshot } from '#node/shard/snapshots/restore.ts';
import { EncryptionKeys } from './encryption-keys.ts';
import { logFilesOf } from './log-files.ts';
import { SetAsideData } from './set-aside-data.ts';

/** The disk belongs to a shard, but its log or its initial snapshot is missing. */
class LogLostError extends Error {
  readonly code = 'LOG_LOST';

  constructor(what: string) {
    super(
      `this disk belongs to a shard, but ${what} is missing: the entries that this member acknowledged are lost, and it` +
        ' must not vote again under its memberId. While the other voters are a healthy majority, it is rebuilt automatically.',
    );
  }
}

/** The log measures the free space at this interval. */
const SPACE_CHECK_MS = 1000;

export interface StorageEvents {
  /** See `Disk` (shard/ports.ts). */
  persisted(seq: number): void;
  /** See `Log.readIfLoaded` and `SnapshotOptions.onProgress`. */
  loaded(): void;
  /** Opening has read more. It blocks the thread while it verifies the log, for minutes in a large shard. */
  opening(): void;
  /** A write or sync failed; the process must end. */
  failed(error: Error): void;
}

export interface OpenedStorage {
  readonly log: Log;
  readonly snapshots: SnapshotDirectory;
  /** The index of the oldest entry in the log. */
  readonly firstIndex: number;
  /** Returns Raft's recovered state. `membership` is the membership before the first config entry. */
  readonly recovered: (membership: Membership) => Recovered;
}

export class Storage {
  readonly syncDurations = new Histogram();
  readonly usualSync = new SyncMedian(this.syncDurations);
  readonly #options: Options;
  readonly #logger: Logger;
  readonly #clock: Clock;
  readonly #events: StorageEvents;
  /** Null if data is written unencrypted. */
  readonly keys: EncryptionKeys | null;
  readonly #ioPath: IoPath;
  readonly #setAside: SetAsideData;
  /** The monotonic time of the next check whether the set-aside data must be deleted. */
  #spaceCheckMs = 0;
  /** Null until the first use. */
  #logFiles: Files | null = null;
  #opened: OpenedStorage | null = null;
  /** The folder of the initial snapshot; null once the disk belongs to a shard. */
  #seed: SnapshotDirectory | null = null;
  /** The only snapshot was verified while it was uploaded. */
  #isVerified = false;

  /** Throws the key file's error. */
  constructor(options: Options, ioPath: IoPath, log: Logger, clock: Clock, events: StorageEvents) {
    const { encryptionKeyFile } = options;
    this.#options = options;
    this.#ioPath = ioPath;
    this.#setAside = new SetAsideData(log);
    this.#logger = log;
    this.#clock = clock;
    this.#events = events;
    this.keys =
      encryptionKeyFile === ''
        ? null
        : new EncryptionKeys(encryptionKeyFile, log, () => this.#openFiles);
  }

  /** Null before {@link open}. */
  get log(): Log | null {
    return this.#opened?.log ?? null;
  }

  /** The log is open, and is written with direct I/O. */
  get isDirect(): boolean {
    return this.#logFiles?.isDirect ?? false;
  }

  get space(): AdminNode['disk'] {
    const { log } = this;
    if (log !== null) {
      return { healthy: !log.full, freeBytes: log.diskFreeBytes, totalBytes: log.totalBytes };
    }
    const { bavail, blocks, bsize } = statfsSync(this.#options.dataDir);
    return { healthy: true, freeBytes: bavail * bsize, totalBytes: blocks * bsize };
  }

  /** Frees the space of removed members if this one needs it. Call it at each tick while the shard has a leader. */
  reclaimSpace(nowMs: number): void {
    if (this.#setAside.isEmpty || this.#opened === null || nowMs < this.#spaceCheckMs) return;
    this.#spaceCheckMs = nowMs + SPACE_CHECK_MS;
    const { log, snapshots } = this.#opened;
    const snapshotBytes = snapshots.files.at(-1)?.sizeBytes ?? 0;
    const neededBytes = 2 * (snapshotBytes + reserveFor(this.#options.segmentBytes));
    void this.#setAside.check(log.freeBytes - neededBytes);
  }

  /** See {@link SyncMedian.sample}. */
  checkSyncs(lateMs: number): void {
    const { log } = this;
    const nowMs = this.#clock.monotonicMs();
    // Entries that wait for free space do not indicate a slow disk.
    this.usualSync.sample(
      nowMs,
      log === null || log.full ? 0 : log.oldestUnsyncedMs(nowMs),
      lateMs,
    );
  }

  /** Opens the folder of the initial snapshot. Throws a system error, or an error if an encryption key is missing. */
  openInitialSnapshots(): SnapshotDirectory {
    this.#seed = openSnapshots({
      directory: this.#seedDirectory,
      files: this.#files,
      keys: this.keys?.ring ?? NO_KEYS,
      reserveBytes: reserveFor(this.#options.segmentBytes),
    });
    return this.#seed;
  }

  /**
   * Opens the existing storage of a disk that belongs to a shard. Rejects with LOG_LOST, or as {@link open} does.
   * @param hasInitialSnapshot true if the log starts after an initial snapshot.
   */
  async reopen(hasInitialSnapshot: boolean): Promise<OpenedStorage> {
    if (!existsSync(this.#logDirectory)) throw new LogLostError(this.#logDirectory);
    const directory = this.#seedDirectory;
    if (hasInitialSnapshot && existsSync(directory))
      moveSnapshots(directory, this.#snapshotDirectory);
    this.dropInitialSnapshot();
    const opened = await this.open();
    // Without the snapshot, this member would have an empty log and could still start an election.
    if (hasInitialSnapshot && opened.firstIndex === 1)
      throw new LogLostError('its initial snapshot');
    return opened;
  }

  /** Deletes an uploaded initial snapshot that is not needed. */
  dropInitialSnapshot(): void {
    this.#seed = null;
    const directory = this.#seedDirectory;
    if (!existsSync(directory)) return;
    const names = readdirSync(directory);
    const own = names.filter((name) => snapshotOf(name) !== null || isTemporarySnapshot(name));
    for (const name of own) rmSync(join(directory, name));
    if (own.length === names.length) rmdirSync(directory);
  }

  /** Installs the initial snapshot of a newly formed shard. The log, empty until now, starts after it. */
  async installInitialSnapshot(): Promise<OpenedStorage> {
    await this.close();
    this.#opened = null;
    this.#isVerified = true;
    return await this.reopen(true);
  }

  /** Opens or creates the log and the snapshot folder. Rejects with the errors of {@link openLog}. */
  async open(): Promise<OpenedStorage> {
    const { dataDir, segmentBytes } = this.#options;
    this.#setAside.open(dataDir, this.space.freeBytes, 2 * reserveFor(segmentBytes));
    const keys = this.keys?.ring ?? NO_KEYS;
    const snapshots = openSnapshots({
      directory: this.#snapshotDirectory,
      files: this.#reportingFiles,
      onProgress: () => this.#events.loaded(),
      keys,
      reserveBytes: reserveFor(this.#options.segmentBytes),
      onError: (error) =>
        this.#logger.warn({ reason: error.message }, 'could not change the snapshot folder'),
    });
    if (this.#isVerified) snapshots.trustAll();
    else if (this.#verifiesFirst(snapshots)) await snapshots.verifyNewest();
    const { log, recovered } = openLog({
      directory: this.#logDirectory,
      files: this.#reportingFiles,
      keys,
      snapshots,
      segmentBytes: this.#options.segmentBytes,
      clock: this.#clock,
      onPersisted: (seq) => this.#events.persisted(seq),
      onLoaded: () => this.#events.loaded(),
      onFailed: (error) => this.#events.failed(error),
      onFull: (full) => this.#logger.warn({ full }, 'log disk full'),
      onSync: (durationMs) => {
        this.syncDurations.observe(durationMs / 1000);
        optimizeEarlyIfBusy();
      },
    });
    for (const { error } of snapshots.damaged) {
      this.#logger.error({ file: error.file, reason: error.message }, 'a snapshot is damaged');
    }
    this.#opened = {
      log,
      snapshots,
      firstIndex: recovered.firstIndex,
      recovered: (membership) => ({
        ...recovered,
        snapshot: newestSnapshot(snapshots),
        membership,
      }),
    };
    return this.#opened;
  }

  /** The storage must be open. */
  get snapshots(): SnapshotDirectory {
    invariant(this.#opened !== null, 'the storage is open when a snapshot is read');
    return this.#opened.snapshots;
  }

  /** Syncs and closes the storage. */
  async close(): Promise<void> {
    await this.#opened?.snapshots.close();
    await this.#opened?.log.close();
  }

  /** A data member verifies its snapshot while loading. If that fails, it exits, and the next start verifies first. */
  #verifiesFirst(snapshots: SnapshotDirectory): boolean {
    if (snapshots.hasFoundDamage || this.#options.kind === 'log') return true;
    try {
      newestSnapshot(snapshots);
      return false;
    } catch {
      return true;
    }
  }

  get #openFiles(): readonly EncryptedFiles[] {
    return [this.log?.encrypted, this.#opened?.snapshots, this.#seed].flatMap((one) => one ?? []);
  }

  get #files(): Files {
    this.#logFiles ??= logFilesOf(this.#ioPath, this.#options.dataDir, this.#logger);
    return this.#logFiles;
  }

  /** Files whose reads report the progress of {@link open}. */
  get #reportingFiles(): Files {
    const files = this.#files;
    return {
      ...files,
      read: (file, into, start, length, position) => {
        if (this.#opened === null) this.#events.opening();
        return files.read(file, into, start, length, position);
      },
    };
  }

  get #seedDirectory(): string {
    return join(this.#options.dataDir, 'seed');
  }

  get #snapshotDirectory(): string {
    return join(this.#options.dataDir, 'snapshots');
  }

  get #logDirectory(): string {
    return join(this.#options.dataDir, 'log');
  }
}
