/**
 * The state file of a copy: a header, then one JSON line for each batch of keys and each checkpoint. Keys are
 * recorded before they are written, so that the copy can distinguish its own keys from the target's other keys.
 */
import { appendFileSync, createReadStream, existsSync, rmSync, writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import type { Positions } from './capture/changes.ts';
import type { Key, Sides } from './client/client.ts';
import { RefusedError } from '#clients/redis/errors.ts';
import type { Checkpoint } from './resume.ts';
import type { Cursors } from './scan.ts';

interface JournalRecord {
  readonly keys?: readonly Key[];
  readonly cursors?: Cursors;
  readonly checkpoint?: Checkpoint;
  /** The target has all changes up to these events. */
  readonly positions?: Positions;
}

export interface SavedState {
  readonly cursors: Cursors;
  readonly checkpoint: Checkpoint | null;
  readonly positions?: Positions;
}

export class Journal {
  readonly #file: string;
  readonly #header: string;

  constructor(file: string, { source, target }: Sides) {
    this.#file = file;
    this.#header = JSON.stringify({
      version: 1,
      source: source.endpoint.label,
      target: target.endpoint.label,
    });
  }

  /** Returns null if the file does not exist. */
  async load(): Promise<SavedState | null> {
    if (!existsSync(this.#file)) return null;
    let state: SavedState = { cursors: {}, checkpoint: null };
    for await (const { keys: _, ...saved } of this.records()) state = { ...state, ...saved };
    return state;
  }

  create(): void {
    writeFileSync(this.#file, this.#header, { flag: 'wx', mode: 0o600 });
  }

  /** The leading line feed ends a record that a crash has truncated. */
  append(record: JournalRecord): void {
    appendFileSync(this.#file, `\n${JSON.stringify(record)}`);
  }

  async *records(): AsyncGenerator<JournalRecord> {
    const input = createReadStream(this.#file);
    try {
      const lines = createInterface({ input })[Symbol.asyncIterator]();
      if ((await lines.next()).value !== this.#header) {
        throw new RefusedError(
          `${this.#file} is not the state of this copy: choose another file with --state`,
        );
      }
      for await (const line of lines) yield parseRecord(line);
    } finally {
      input.destroy();
    }
  }

  remove(): void {
    rmSync(this.#file);
  }
}

/** A truncated record is ignored, because its keys were never written. */
function parseRecord(line: string): JournalRecord {
  try {
    return JSON.parse(line) as JournalRecord;
  } catch {
    return {};
  }
}
