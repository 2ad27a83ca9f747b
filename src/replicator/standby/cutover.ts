/** Checks that a standby has reached the token of its demoted source, and has the same keys. */
import type { CutoverResult } from '#protocol/replicator/status.ts';
import type { Switchover } from '#protocol/replicator/switchover.ts';
import type { Follower } from './follower.ts';
import type { StandbyTarget } from './ports.ts';

type Progress = Pick<Follower, 'positions' | 'isAtTail' | 'problem'>;
type Waiting = Exclude<CutoverResult, { result: 'ready' }>;

export class CutoverChecker {
  readonly #progress: Progress;
  readonly #target: StandbyTarget;
  /** The keys cannot change while the source offers one token. */
  #digested: { readonly token: string; readonly digest: Promise<string> } | null = null;

  constructor(progress: Progress, target: StandbyTarget) {
    this.#progress = progress;
    this.#target = target;
  }

  async check(): Promise<CutoverResult> {
    const offered = this.#offered();
    if ('result' in offered) return offered;
    const { token } = offered;
    const digest = await this.#digestAt(token);
    // The source may have canceled the switchover meanwhile.
    const current = this.#offered();
    if ('result' in current || current.token !== token) return await this.check();
    if (digest === offered.digest) return { result: 'ready', token };
    const fix =
      'cancel the switchover with a forced promotion of the source, and replace this standby';
    return {
      result: 'refused',
      code: 'DigestMismatch',
      message: `the keys differ from those of the source: ${fix}`,
    };
  }

  async #digestAt(token: string): Promise<string> {
    if (this.#digested?.token !== token) this.#digested = { token, digest: this.#target.digest() };
    try {
      return await this.#digested.digest;
    } catch (error) {
      this.#digested = null;
      throw error;
    }
  }

  #offered(): Switchover | Waiting {
    const { positions, isAtTail, problem } = this.#progress;
    if (problem !== null) return { result: 'waiting', ...problem };
    const owners = positions.filter(({ shard }) => shard.slots.length > 0);
    const offers = owners.map(({ offered }) => offered);
    const first = offers.find((offer) => offer !== null);
    if (first !== undefined && first.successorId !== this.#target.clusterId) {
      return waiting(
        'OtherSuccessor',
        `the source was demoted in favor of the cluster with ID ${first.successorId}`,
      );
    }
    if (first?.successorEpoch !== this.#target.epoch) {
      return waiting(
        'NotDemoted',
        'the archive shows no demotion of the source: demote it first, or force the promotion',
      );
    }
    const isReached = offers.every(
      (offer) => offer?.token === first.token && offer.digest !== null,
    );
    if (isReached && isAtTail) return first;
    return waiting('Behind', 'the standby has not reached the token in all shards of the source');
  }
}

function waiting(code: string, message: string): Waiting {
  return { result: 'waiting', code, message };
}
