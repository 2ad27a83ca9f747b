/** Keeps the timeline of the archive in memory, so that the status needs no request to the store. */
import type { LoadedTimeline, Unreadable } from '#backup/archive/load.ts';
import { StoreKeyError } from '#backup/store/store.ts';
import {
  type Base,
  type Chain,
  type ChainId,
  type Damage,
  highestNumbers,
  isSameChain,
  type Timeline,
} from '#backup/timeline/chain.ts';

export class TimelineCache implements Timeline {
  bases: readonly Base[];
  damage: readonly Damage[] = [];
  unreadableChains: readonly ChainId[];
  /** The highest chain number of each shard name, including unreadable chains. */
  readonly highest: Record<string, number>;
  readonly #chains = new Map<string, Chain>();
  #unreadable: readonly Unreadable[];

  constructor({ bases, chains, chainIds, unreadable }: LoadedTimeline) {
    this.#unreadable = unreadable;
    this.bases = bases;
    this.highest = highestNumbers(chainIds);
    for (const chain of chains) this.update(chain);
    this.unreadableChains = chainIds.filter((id) => !this.#chains.has(keyOf(id)));
  }

  get chains(): readonly Chain[] {
    return [...this.#chains.values()];
  }

  get unreadableBases(): readonly string[] {
    return this.#unreadable.flatMap(({ owner }) => (typeof owner === 'string' ? owner : []));
  }

  /** See `ArchiverStatus`. */
  get missingKeys(): readonly string[] {
    const errors = this.#unreadable
      .map(({ error }) => error)
      .filter((error) => error instanceof StoreKeyError);
    return [...new Set([...errors, ...this.damage].flatMap(({ keyId }) => keyId ?? []))].sort();
  }

  replaceBases(bases: readonly Base[], unreadable: readonly Unreadable[]): void {
    this.bases = bases;
    this.#unreadable = [
      ...this.#unreadable.filter(({ owner }) => typeof owner !== 'string'),
      ...unreadable,
    ];
  }

  forgetBase(name: string): void {
    this.bases = this.bases.filter(({ object }) => object !== name);
    this.#unreadable = this.#unreadable.filter(({ owner }) => owner !== name);
  }

  newestChain(shard: string): Chain | null {
    return this.#chains.get(keyOf({ shard, number: this.highest[shard] ?? 0 })) ?? null;
  }

  update(chain: Chain): void {
    this.#chains.set(keyOf(chain), chain);
    this.highest[chain.shard] = Math.max(this.highest[chain.shard] ?? 0, chain.number);
  }

  forget(chain: ChainId): void {
    this.#chains.delete(keyOf(chain));
    this.#unreadable = this.#unreadable.filter(
      ({ owner }) => typeof owner === 'string' || !isSameChain(owner, chain),
    );
    this.unreadableChains = this.unreadableChains.filter((id) => !isSameChain(id, chain));
  }
}

function keyOf({ shard, number }: ChainId): string {
  return `${shard}-${number}`;
}
