/**
 * Protects the target from a source that has lost data. Every write to the target rests on a read of the source, and
 * the source is checked between the two. Concurrent writes share one check.
 */
import type { Client, Sides } from './client/client.ts';
import { TransientError } from '#clients/redis/errors.ts';
import { infoField } from '#clients/redis/info.ts';
import { CopyError } from './errors.ts';
import { advance, type Losses, sampleOf } from './losses.ts';

const BLESSED_KEYS =
  'the source protects keys from eviction with BLESS, which is not copied: set the maxmemory-policy of the target to noeviction, or add --allow-evictions';

/** Rejects unless the reads that have returned so far came from an intact source. */
export type Confirm = () => Promise<void>;

export interface GuardOptions {
  readonly stateFile: string;
  /** Keys that the source evicts are deleted in the target, instead of stopping the copy. */
  readonly allowsEvictions?: boolean;
  readonly onWarning: (message: string) => void;
}

export class SourceGuard {
  /** Null before the first check of a new copy. A resumed copy starts with the value of its last run. */
  losses: Losses | null = null;
  readonly #source: Client;
  readonly #target: Client;
  readonly #options: GuardOptions;
  #isBlessingChecked = false;
  #running: Promise<unknown> = Promise.resolve();
  #next: Promise<void> | null = null;

  constructor({ source, target }: Sides, options: GuardOptions) {
    this.#source = source;
    this.#target = target;
    this.#options = options;
  }

  /** Call this before the first read. After a failover, a check no longer reaches the server that was read. */
  begin(): Confirm {
    const { generation } = this.#source;
    return async () => {
      await this.check();
      if (this.#source.generation !== generation)
        throw new TransientError('the primaries of the source keep changing');
    };
  }

  /** Waits for a check that starts after this call. */
  check(): Promise<void> {
    if (this.#next === null) {
      this.#next = this.#checkAfter(this.#running);
      this.#running = this.#next.catch(() => null);
    }
    return this.#next;
  }

  async #checkAfter(previous: Promise<unknown>): Promise<void> {
    await previous;
    // The other replies of the same chunk join this check.
    await new Promise(setImmediate);
    this.#next = null;
    const infos = await this.#source.verifyPrimaries();
    if (infos.some((info) => Number(infoField(info, 'blessed_keys')) > 0))
      await this.#checkBlessing();
    this.losses = advance(this.losses, sampleOf(infos));
    this.#judge(this.losses);
  }

  async #checkBlessing(): Promise<void> {
    if (this.#isBlessingChecked || this.#options.allowsEvictions === true) return;
    const infos = await this.#target.verifyPrimaries();
    if (infos.some((info) => infoField(info, 'maxmemory_policy') !== 'noeviction'))
      throw new CopyError(BLESSED_KEYS);
    this.#isBlessingChecked = true;
  }

  #judge({ flush, evictedKeys }: Losses): void {
    const { stateFile, allowsEvictions, onWarning } = this.#options;
    if (flush !== null) {
      throw new LossError(
        `${flush}; the target keeps its keys: if that was intended, delete ${stateFile} and copy again with --mirror`,
      );
    }
    if (evictedKeys === 0) return;
    if (allowsEvictions !== true) {
      throw new LossError(
        `the source has evicted ${evictedKeys} keys since the copy began; the target keeps its keys: if the source is a cache, add --allow-evictions to delete evicted keys in the target too`,
      );
    }
    onWarning('the source evicts keys; the target will not have them');
  }
}

/** The source was flushed or has evicted keys. */
export class LossError extends CopyError {}
