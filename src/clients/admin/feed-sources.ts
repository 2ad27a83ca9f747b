/**
 * Finds the members of a shard from which the change feed can be read, and orders them by preference.
 *
 * Invariants:
 * - After a member of a generation has responded, members of earlier generations are not used, unless all members
 *   report one.
 * - A member that does not respond delays one poll. Later polls do not wait for it while another member responds.
 */
import { generationOf } from '#base/generation.ts';
import type { Page, PageHead } from '#storage/feed/page.ts';
import { NodeClientError } from './errors.ts';

/** `NodeClient` implements this interface. Every request must have a deadline. */
export interface FeedMember {
  readLog(after: number | 'last', maxBytes: number): Promise<Page>;
}

export interface FeedSource {
  readonly member: FeedMember;
  readonly head: PageHead;
}

export interface Poll {
  /** The members of the highest generation, the preferred one first. */
  readonly sources: readonly FeedSource[];
  /** The errors of the members that cannot be used. */
  readonly errors: readonly Error[];
  /** Every member has an earlier generation than before: the shard was rolled back, or its name was reused. */
  readonly isRolledBack: boolean;
}

const ROLES: readonly PageHead['role'][] = ['log', 'replica', 'primary'];
const AVOIDED_POLLS = 15;

export class FeedSources {
  /** The highest generation that a member has reported. */
  generation = 0;
  readonly #shard: string;
  /** Members whose last request failed. */
  readonly #failed = new WeakMap<FeedMember, Error>();
  readonly #probing = new WeakSet<FeedMember>();
  /** For members whose read failed: the poll from which they are preferred again. */
  readonly #avoidedUntil = new WeakMap<FeedMember, number>();
  #polls = 0;
  /** The highest index that a member had at the previous poll. A member below it is lagging or partitioned. */
  #expectedIndex = 0;

  constructor(shard: string) {
    this.#shard = shard;
  }

  /** Asks the members for their last entries. */
  async poll(members: readonly FeedMember[]): Promise<Poll> {
    this.#polls++;
    const found: FeedSource[] = [];
    const awaited: Promise<void>[] = [];
    const retried: Promise<void>[] = [];
    for (const member of members) {
      if (this.#probing.has(member)) continue;
      (this.#failed.has(member) ? retried : awaited).push(this.#probe(member, found));
    }
    await Promise.all(awaited);
    if (found.length === 0) await Promise.all(retried);
    const sources = found.filter(({ head }) => generationOf(head.term) === this.generation);
    sources.sort((a, b) => this.#rank(a) - this.#rank(b));
    this.#expectedIndex = Math.max(0, ...sources.map(({ head }) => head.lastIndex));
    const errors = members.flatMap((member) => this.#failed.get(member) ?? []);
    const outdated = errors.filter(
      (error) => error instanceof NodeClientError && error.code === 'Outdated',
    );
    const isRolledBack = members.length > 0 && outdated.length === members.length;
    if (isRolledBack) this.generation = 0;
    return { sources, errors, isRolledBack };
  }

  /** Reads a page. If that fails, later polls prefer other members, even if this one still responds to probes. */
  async read(member: FeedMember, after: number, maxBytes: number): Promise<Page> {
    try {
      return this.#checked(await member.readLog(after, maxBytes));
    } catch (error) {
      this.#failed.set(member, error as Error);
      this.#avoidedUntil.set(member, this.#polls + AVOIDED_POLLS);
      throw error;
    }
  }

  async #probe(member: FeedMember, found: FeedSource[]): Promise<void> {
    this.#probing.add(member);
    try {
      found.push({ member, head: this.#checked(await member.readLog('last', 0)) });
      this.#failed.delete(member);
    } catch (error) {
      this.#failed.set(member, error as Error);
    } finally {
      this.#probing.delete(member);
    }
  }

  /** Checks the origin of a page, because an address can pass to another member at any time. */
  #checked(page: Page): Page {
    const { memberId, shard, term } = page;
    if (shard !== this.#shard) {
      throw new NodeClientError('WrongShard', `member ${memberId} belongs to shard ${shard}`);
    }
    if (generationOf(term) < this.generation) {
      throw new NodeClientError('Outdated', `member ${memberId} belongs to an earlier generation`);
    }
    this.generation = generationOf(term);
    return page;
  }

  #rank({ member, head }: FeedSource): number {
    const isAvoided = this.#polls < (this.#avoidedUntil.get(member) ?? 0);
    const lags = head.lastIndex < this.#expectedIndex;
    return (2 * Number(lags) + Number(isAvoided)) * ROLES.length + ROLES.indexOf(head.role);
  }
}
