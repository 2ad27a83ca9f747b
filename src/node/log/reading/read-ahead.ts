/**
 * Loads entries in the background for a caller that cannot wait, and keeps them until it asks again. The leader uses it
 * for followers that need entries which are no longer in memory.
 *
 * Invariant: entries are returned only if the log has not been truncated or restarted since their load began.
 */
import type { Entry } from '#protocol/log/entry.ts';

/** A shard has at most this many followers. */
const MAX_LOADS = 8;

export interface ReadAheadSource {
  /** Changes whenever entries are removed from the end of the log. */
  revision(): number;
  read(from: number, toExclusive: number, maxBytes: number): Promise<Entry[]>;
  /** Called when a load has finished. */
  onLoaded(): void;
}

interface Load {
  readonly from: number;
  readonly maxBytes: number;
  readonly revision: number;
  /** Null while the disk is being read. */
  result: Entry[] | Error | null;
  /** {@link ReadAhead.expire} has seen the result before. */
  isOld: boolean;
}

export class ReadAhead {
  readonly #source: ReadAheadSource;
  #loads: Load[] = [];

  constructor(source: ReadAheadSource) {
    this.#source = source;
  }

  /** Returns no entries, and starts to load them, unless an earlier call has done that. Throws the error of a load. */
  take(from: number, toExclusive: number, maxBytes: number): Entry[] {
    const revision = this.#source.revision();
    const load = this.#loads.find((one) => one.from === from && one.revision === revision);
    if (load === undefined) {
      this.#begin({ from, maxBytes, revision, result: null, isOld: false }, toExclusive);
      return [];
    }
    const { result } = load;
    if (result === null) return [];
    this.#loads.splice(this.#loads.indexOf(load), 1);
    if (result instanceof Error) throw result;
    return result.filter(({ index }) => index < toExclusive);
  }

  /** Frees results that nobody has taken since the previous call. Call it at intervals. */
  expire(): void {
    this.#loads = this.#loads.filter(({ isOld }) => !isOld);
    for (const load of this.#loads) load.isOld = load.result !== null;
  }

  #begin(load: Load, toExclusive: number): void {
    if (this.#loads.length === MAX_LOADS) {
      const unused = this.#loads.findIndex(({ result }) => result !== null);
      // The caller asks again when one of the loads has finished.
      if (unused < 0) return;
      this.#loads.splice(unused, 1);
    }
    this.#loads.push(load);
    void this.#run(load, toExclusive);
  }

  async #run(load: Load, toExclusive: number): Promise<void> {
    try {
      load.result = await this.#source.read(load.from, toExclusive, load.maxBytes);
    } catch (error) {
      load.result = error as Error;
    }
    this.#source.onLoaded();
  }
}
