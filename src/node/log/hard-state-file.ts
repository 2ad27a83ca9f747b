/**
 * Stores the Raft term and vote on disk. The file has two copies, called slots A and B, which are written and synced
 * one after the other, A first. A state is durable once it is in both. One torn or corrupt slot therefore never loses a
 * durable state: if A is invalid, B has it (the write of A may not have finished), and if B is invalid, A has it.
 *
 * Slot layout (4096 bytes; ./FORMAT.md §5): "HFSTATE" NUL, version u32, CRC-32 of [16, 512) u32, sequence u53, term
 * u53, commit u53, vote length u32, the vote in UTF-8, zeros, and at offset 504 the sync mark u53.
 *
 * The sequence increases with each state, so it identifies the newer slot. The sync mark is the number of the last log
 * write that was durable when the slot was written; recovery reports corruption if the log ends before that write.
 */
import path from 'node:path';
import { text, utf8 } from '#base/bytes.ts';

import { invariant } from '#base/invariant.ts';
import { FORMAT_LEVEL } from '#protocol/log/entry.ts';
import type { HardState } from '#node/raft/hard-state.ts';
import { checksum } from './checksum.ts';
import { LogCorruptionError, LogVersionError } from './errors.ts';
import type { Files } from './files.ts';
import { FORMAT_VERSION, getUint53, setUint53, viewOf } from './format.ts';

export const HARD_STATE_FILE = 'state';
export const SLOT_BYTES = 4096;
const CHECKED_BYTES = 512;
const MAGIC = utf8('HFSTATE\0');
const VOTE_AT = 44;
const MARK_AT = 504;

interface Slot {
  readonly sequence: number;
  readonly state: HardState;
  /** The batches of the log up to this sequence were durable before the state was written. */
  readonly mark: number;
  /** The highest format level of any entry that the log ever had. */
  readonly level: number;
}

export class HardStateFile {
  /** The state stored in both slots. */
  state: HardState;
  /** The batches of the log up to this sequence were durable before {@link state} was written. */
  mark: number;
  /** The highest format level of any entry that the log ever had. A program of a lower level refuses the file. */
  level: number;
  readonly #files: Files;
  readonly #file: number;
  readonly #slot: Uint8Array;
  #sequence: number;

  private constructor(files: Files, file: number, slot: Slot) {
    this.#files = files;
    this.#file = file;
    this.#slot = files.allocate(SLOT_BYTES);
    this.state = slot.state;
    this.mark = slot.mark;
    this.level = slot.level;
    this.#sequence = slot.sequence;
  }

  /** Durably creates the file with term 0 and no vote. */
  static create(files: Files, directory: string): void {
    const name = path.join(directory, HARD_STATE_FILE);
    const file = files.create(`${name}.tmp`);
    try {
      const slot = new Uint8Array(SLOT_BYTES);
      encodeSlot(slot, { sequence: 0, state: { term: 0, vote: '', commit: 0 }, mark: 0, level: 0 });
      files.write(file, slot, SLOT_BYTES, 0);
      files.write(file, slot, SLOT_BYTES, SLOT_BYTES);
      files.sync(file);
    } finally {
      files.close(file);
    }
    files.rename(`${name}.tmp`, name);
    files.syncDirectory(directory);
  }

  /**
   * Reads the newer valid slot and durably writes it to both slots, because the data that was read may exist only in
   * the page cache. Throws {@link LogCorruptionError} if neither slot is valid, or {@link LogVersionError}.
   */
  static open(files: Files, directory: string): HardStateFile {
    const name = path.join(directory, HARD_STATE_FILE);
    const file = files.open(name);
    try {
      const bytes = new Uint8Array(2 * SLOT_BYTES);
      files.read(file, bytes, 0, bytes.length, 0);
      const a = decodeSlot(bytes, 0, name);
      const b = decodeSlot(bytes, SLOT_BYTES, name);
      const newer = a !== null && (b === null || a.sequence >= b.sequence) ? a : b;
      if (newer === null) {
        throw new LogCorruptionError(name, 0, 'both copies of the term and vote are damaged');
      }
      const opened = new HardStateFile(files, file, newer);
      opened.#writeNow(newer);
      return opened;
    } catch (error) {
      files.close(file);
      throw error;
    }
  }

  /** Writes `state` durably and blocks until done. Used while the log is being opened. */
  replace(state: HardState): void {
    const { mark, level } = this;
    this.#writeNow({ sequence: this.#sequence + 1, state, mark, level });
  }

  #writeNow(slot: Slot): void {
    encodeSlot(this.#slot, slot);
    for (const at of [0, SLOT_BYTES]) {
      this.#files.write(this.#file, this.#slot, SLOT_BYTES, at);
      this.#files.sync(this.#file);
    }
    this.#sequence = slot.sequence;
    this.state = slot.state;
  }

  /**
   * Resolves when `state` is durable in both slots. Calls must not overlap. `mark` and `level` have the same meaning as
   * the fields with those names.
   */
  async write(state: HardState, mark: number, level: number): Promise<void> {
    encodeSlot(this.#slot, { sequence: ++this.#sequence, state, mark, level });
    await this.#append(0);
    await this.#append(SLOT_BYTES);
    this.state = state;
    this.mark = mark;
    this.level = level;
  }

  #append(at: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const done = (error: Error | null): void => (error === null ? resolve() : reject(error));
      this.#files.append(this.#file, this.#slot, SLOT_BYTES, at, done);
    });
  }

  close(): void {
    this.#files.close(this.#file);
  }
}

function encodeSlot(slot: Uint8Array, { sequence, state, mark, level }: Slot): void {
  const vote = utf8(state.vote);
  invariant(vote.length <= MARK_AT - VOTE_AT, 'the vote must fit in the hard state slot');
  const view = viewOf(slot);
  slot.fill(0);
  slot.set(MAGIC, 0);
  view.setUint32(8, FORMAT_VERSION + level, true);
  setUint53(view, 16, sequence);
  setUint53(view, 24, state.term);
  setUint53(view, 32, state.commit);
  view.setUint32(40, vote.length, true);
  slot.set(vote, VOTE_AT);
  setUint53(view, MARK_AT, mark);
  view.setUint32(12, checksum(slot, 16, CHECKED_BYTES), true);
}

function decodeSlot(bytes: Uint8Array, at: number, file: string): Slot | null {
  for (let i = 0; i < MAGIC.length; i++) if (bytes[at + i] !== MAGIC[i]) return null;
  const view = viewOf(bytes);
  const version = view.getUint32(at + 8, true);
  if (version === 0) return null;
  const newest = FORMAT_VERSION + FORMAT_LEVEL;
  if (version < FORMAT_VERSION || version > newest)
    throw new LogVersionError(file, version, newest);
  if (view.getUint32(at + 12, true) !== checksum(bytes, at + 16, at + CHECKED_BYTES)) return null;
  const voteEnd = at + VOTE_AT + view.getUint32(at + 40, true);
  return {
    sequence: getUint53(view, at + 16),
    state: {
      term: getUint53(view, at + 24),
      vote: text(bytes, at + VOTE_AT, voteEnd),
      commit: getUint53(view, at + 32),
    },
    mark: getUint53(view, at + MARK_AT),
    level: version - FORMAT_VERSION,
  };
}
