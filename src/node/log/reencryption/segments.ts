/**
 * Replaces the segments that are plaintext or whose key has left the key file (rule F28 in ../FORMAT.md). Only sealed segments are copied,
 * so appends never wait for it.
 */
import { type EncryptedFiles, fingerprintsOf } from '#node/log/cipher.ts';
import type { RetainedSegments } from '#node/log/retention/segments.ts';
import {
  type Segment,
  type SegmentLocation,
  segmentPath,
  TEMPORARY_SUFFIX,
} from '#node/log/segment.ts';
import type { SegmentSupply } from '#node/log/segment-supply.ts';
import { copySegment } from './segment-copy.ts';

export interface LogParts {
  /** The log's own list, oldest first. The last one is the tail. */
  readonly segments: Segment[];
  readonly supply: SegmentSupply;
  readonly retained: RetainedSegments;
  readonly isOpen: () => boolean;
  /** Continues the log in the next segment, if that is ready. */
  readonly sealTail: () => void;
}

export class EncryptedSegments implements EncryptedFiles {
  /** Resolves when no replacement is in progress. */
  idle: Promise<unknown> = Promise.resolve();
  readonly #location: SegmentLocation;
  readonly #log: LogParts;
  /** The keys of a replaced file that a power cut could bring back. */
  #unsyncedKeys: readonly string[] = [];

  constructor(location: SegmentLocation, log: LogParts) {
    this.#location = location;
    this.#log = log;
  }

  /** Retained segments do not count, because a start deletes those that it cannot read. */
  get neededKeys(): readonly string[] {
    const { segments, supply } = this.#log;
    const headers = [...supply.leaving, ...segments.map(({ header }) => header), ...supply.coming];
    return [...fingerprintsOf(headers), ...this.#unsyncedKeys];
  }

  async reencryptNext(): Promise<boolean> {
    const { segments, supply, retained, isOpen, sealTail } = this.#log;
    const { keys } = this.#location;
    if (!isOpen()) return false;
    await this.#syncReplacement();
    const unsealed = [segments[segments.length - 1].header, ...supply.coming];
    if (unsealed.some((header) => keys.isOutdated(fingerprintsOf([header])))) sealTail();
    const source = [...segments.slice(0, -1), ...retained.segments].find(
      ({ header }) => keys.isOutdated(fingerprintsOf([header])) && !supply.leaving.includes(header),
    );
    if (source === undefined || !isOpen()) return false;
    const replacing = this.#replace(source);
    this.idle = replacing.catch(() => {});
    await replacing;
    return true;
  }

  async #replace(source: Segment): Promise<void> {
    const { files, directory, keys } = this.#location;
    const { segments, retained, isOpen } = this.#log;
    const cipher = keys.newCipher();
    if (cipher === null) return;
    const isWanted = (): boolean =>
      isOpen() &&
      cipher.fingerprint === keys.listed[0] &&
      (segments.includes(source) || retained.segments.includes(source));
    const temporary = segmentPath(directory, source.header.ordinal) + TEMPORARY_SUFFIX;
    // Once false, the result must stay false, even if the key file is reverted.
    let isAbandoned = false;
    const continues = (): boolean => !(isAbandoned ||= !isWanted());
    try {
      const header = await copySegment({ files, source, cipher, isWanted: continues }, temporary);
      if (continues())
        this.#swap(source, { ...source, header, file: files.open(temporary) }, temporary);
    } catch (error) {
      if (continues()) throw error;
    } finally {
      await files.removeAsync(temporary);
    }
    await this.#syncReplacement();
  }

  /** Does not yield, so that compaction cannot drop the segment between the rename and the change of the list. */
  #swap(source: Segment, copy: Segment, temporary: string): void {
    const { files } = this.#location;
    const { segments, retained } = this.#log;
    try {
      files.rename(temporary, source.path);
    } catch (error) {
      files.close(copy.file);
      throw error;
    }
    if (segments.includes(source)) {
      segments[segments.indexOf(source)] = copy;
      this.#unsyncedKeys = fingerprintsOf([source.header]);
    } else retained.replace(source, copy);
    files.close(source.file);
  }

  async #syncReplacement(): Promise<void> {
    if (this.#unsyncedKeys.length === 0) return;
    await this.#location.files.syncDirectoryAsync(this.#location.directory);
    this.#unsyncedKeys = [];
  }
}
