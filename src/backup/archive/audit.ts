/**
 * Finds ranges that another program has deleted or altered. It counts the ranges between the bases, and reads each
 * range once after it was written. Damage that changes no modification time goes unnoticed after that. The keys of
 * an archive are fixed while it is open, so one pass over the headers finds every range that needs another key.
 */
import { StoreError, StoreKeyError } from '#backup/store/store.ts';
import {
  type Base,
  type Chain,
  type Damage,
  isSameChain,
  type RangeHeader,
  type Timeline,
} from '#backup/timeline/chain.ts';
import { neededFrom, startTimeOf } from '#backup/timeline/windows.ts';
import { countTransientBytes } from '#service/gc/collect.ts';
import type { Archive } from './archive.ts';
import { scanRanges } from './listing.ts';
import { isUnreadable } from './load.ts';

/** Covers the skew of the store's clock, and the delay of a range that was open during a base backup. */
const SLACK_MS = 600_000;

/** The entries of a chain from one base up to the next. */
interface Stretch {
  readonly base: Base;
  readonly fromIndex: number;
  readonly toIndex: number;
  /** The ranges that were modified later are read. */
  readonly verifiedMs: number;
  /** The first index of the range that should contain `fromIndex`; 0 if there is none. */
  firstRange: number;
  /** The number of ranges that begin after `fromIndex`, up to `toIndex`. */
  count: number;
  isSuspect: boolean;
}

export class Audit {
  readonly #archive: Archive;
  readonly #isInterrupted: () => boolean;
  /** The start of the last complete run; null before it. */
  #lastRunMs: number | null = null;
  /** The index up to which the keys have been checked, by chain and start of a stretch. It survives an interruption. */
  readonly #keysChecked = new Map<string, number>();

  constructor(archive: Archive, isInterrupted: () => boolean) {
    this.#archive = archive;
    this.#isInterrupted = isInterrupted;
  }

  /** Returns the first damage after each base, or null if it was interrupted. Earlier findings are checked again. */
  async run({ bases, chains, damage: known = [] }: Timeline): Promise<Damage[] | null> {
    const startedMs = Date.now();
    const found: Damage[] = [];
    for (const chain of chains) {
      const stretches = this.#stretchesOf(chain, bases);
      if (stretches.length === 0) continue;
      await this.#scan(chain, stretches);
      for (const stretch of stretches) if (!(await this.#checkKeys(chain, stretch))) return null;
      if (this.#isInterrupted()) return null;
      const earlier = known.filter((one) => isSameChain(one.chain, chain));
      for (const [at, stretch] of stretches.entries()) {
        const damage = await this.#check(chain, stretch, stretches.at(at + 1), earlier);
        if (damage !== null) found.push(damage);
      }
    }
    this.#lastRunMs = startedMs;
    return found;
  }

  /** The first run reads the last stretch of each chain, and the ranges that were modified after their stretch. */
  #stretchesOf(chain: Chain, bases: readonly Base[]): Stretch[] {
    const lastIndex = chain.tail?.last.index ?? -1;
    const starts = bases
      .map((base) => ({ base, fromIndex: neededFrom(base, chain) }))
      .filter(({ fromIndex }) => fromIndex <= lastIndex)
      .toSorted((a, b) => a.fromIndex - b.fromIndex);
    return starts.map((start, at) => {
      const next = starts.at(at + 1);
      const endedMs =
        next === undefined ? 0 : Date.parse(next.base.manifest.completedAt) + SLACK_MS;
      const verifiedMs = this.#lastRunMs === null ? endedMs : this.#lastRunMs - SLACK_MS;
      const toIndex = next?.fromIndex ?? lastIndex;
      return { ...start, toIndex, verifiedMs, firstRange: 0, count: 0, isSuspect: false };
    });
  }

  async #scan(chain: Chain, stretches: readonly Stretch[]): Promise<void> {
    const archive = this.#archive;
    const lastRange = (chain.tail?.after.index ?? 0) + 1;
    for await (const { firstIndex, modifiedMs } of scanRanges(archive, chain, 0, lastRange)) {
      if (this.#isInterrupted()) return;
      let own = stretches[0];
      for (const stretch of stretches) {
        if (firstIndex > stretch.fromIndex) own = stretch;
        else stretch.firstRange = Math.max(stretch.firstRange, firstIndex);
      }
      if (firstIndex > own.fromIndex) own.count++;
      if (modifiedMs <= own.verifiedMs) continue;
      const range = await archive.readRange(chain, firstIndex).catch(nullIfUnreadable);
      if (range !== null) countTransientBytes(range.entries.length);
      // The range may extend into the next stretch.
      else
        for (const one of stretches.slice(stretches.indexOf(own)).slice(0, 2)) one.isSuspect = true;
    }
  }

  /** Reads the headers of the encrypted ranges that the first run skips. Returns false if it was interrupted. */
  async #checkKeys(chain: Chain, stretch: Stretch): Promise<boolean> {
    if (this.#lastRunMs !== null || stretch.verifiedMs === 0 || !this.#archive.store.keyId)
      return true;
    const name = `${chain.shard} ${chain.number} ${stretch.fromIndex}`;
    try {
      const fromIndex = this.#keysChecked.get(name) ?? stretch.fromIndex;
      for await (const { last } of this.#archive.headers(chain, fromIndex)) {
        this.#keysChecked.set(name, last.index);
        if (last.index >= stretch.toIndex) break;
        if (this.#isInterrupted()) return false;
      }
    } catch (error) {
      if (!isUnreadable(error)) throw error;
      stretch.isSuspect = true;
    }
    return true;
  }

  async #check(
    chain: Chain,
    stretch: Stretch,
    next: Stretch | undefined,
    known: readonly Damage[],
  ): Promise<Damage | null> {
    const { base, fromIndex, toIndex, count } = stretch;
    const first = await this.#header(chain, stretch.firstRange);
    const last = next === undefined ? chain.tail : await this.#header(chain, next.firstRange);
    const isComplete =
      first !== null &&
      last !== null &&
      first.last.index >= fromIndex &&
      count >= last.sequence - first.sequence;
    const earlier = known.find(({ index }) => fromIndex <= index && index <= toIndex);
    if (isComplete && !stretch.isSuspect && earlier === undefined) return null;
    const timeMs = Math.min(startTimeOf(base, [chain]), first?.timeMs ?? Infinity);
    return await this.#follow({ chain, index: fromIndex, timeMs }, chain, toIndex);
  }

  async #header(chain: Chain, firstIndex: number): Promise<RangeHeader | null> {
    return await this.#archive.readHeader(chain, firstIndex).catch(nullIfUnreadable);
  }

  /** Reads the ranges as a replay would, and returns the point at which that fails. */
  async #follow(
    start: Omit<Damage, 'needsKey'>,
    chain: Chain,
    toIndex: number,
  ): Promise<Damage | null> {
    let reached = start;
    try {
      for await (const { header, entries } of this.#archive.ranges(chain, start.index)) {
        if (header.last.index >= toIndex) break;
        countTransientBytes(entries.length);
        reached = { chain, index: header.last.index + 1, timeMs: header.timeMs };
      }
      return null;
    } catch (error) {
      if (!isUnreadable(error)) throw error;
      const needsKey = error instanceof StoreError && error.code === 'Denied';
      return {
        ...reached,
        needsKey,
        ...(error instanceof StoreKeyError && { keyId: error.keyId }),
      };
    }
  }
}

function nullIfUnreadable(error: unknown): null {
  if (isUnreadable(error)) return null;
  throw error;
}
