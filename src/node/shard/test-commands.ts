/** Implements the member operations behind the test-only forms of CONFIG and DEBUG (`enable-test-commands`). */
import type { TestPort } from '#engine/commands/node-port.ts';
import type { ServingView } from './clients/serving-view.ts';
import type { MemberState } from './member-state.ts';

export type TestedMember = Pick<MemberState, 'activeExpire' | 'keyspace' | 'reload'>;
export type TestedHost = Pick<ServingView, 'rateSampler' | 'settingsChanged' | 'statistics'>;

export class TestCommands implements TestPort {
  scriptsMayDebug = false;
  readonly #member: TestedMember;
  readonly #host: TestedHost;
  readonly #stall: (durationMs: number) => void;

  /** @param stall blocks the thread for the given time. */
  constructor(member: TestedMember, host: TestedHost, stall: (durationMs: number) => void) {
    this.#member = member;
    this.#host = host;
    this.#stall = stall;
  }

  get activeExpire(): boolean {
    return this.#member.activeExpire;
  }

  set activeExpire(on: boolean) {
    this.#member.activeExpire = on;
  }

  settingsChanged(): void {
    this.#host.settingsChanged();
  }

  sleep(durationMs: number): void {
    this.#stall(durationMs);
  }

  resetStatistics(): void {
    this.#host.statistics.reset();
    this.#host.rateSampler.reset();
    this.#member.keyspace.lazyFreeCounts.freed = 0;
    Object.assign(this.#member.keyspace.statistics, {
      hits: 0,
      misses: 0,
      expired: 0,
      evicted: 0,
    });
  }

  reload(): number {
    return this.#member.reload();
  }
}
