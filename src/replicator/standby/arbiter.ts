/** Consults the switchover record before a promotion, so that a source and its standby never both become writable. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Store, StoreError } from '#backup/store/store.ts';
import { SwitchoverRecord, tokenOf } from '#backup/switchover/record.ts';
import { type ArchiveId, chainsFolder } from '#backup/timeline/names.ts';
import type { CutoverResult } from '#replicator/protocol/status.ts';
import type { Follower } from './follower.ts';
import type { ArchivePosition } from './position.ts';

type Progress = Pick<Follower, 'positions' | 'isAtTail'>;

export interface ArbiterOptions {
  /** Opens the source's backup location. The caller closes it. */
  readonly openStore: () => Promise<Store>;
  /** The following cluster. */
  readonly own: ArchiveId & { readonly epoch: number };
  /** Null while the archive is not being read. */
  readonly progress: () => Progress | null;
  /** A forced promotion treats a slower store as unreachable. */
  readonly storeTimeoutMs?: number;
  /** A source that archives nothing for this long counts as lost. */
  readonly silenceMs?: number;
}

const STORE_TIMEOUT_MS = 10_000;
/** More than two default intervals of an archive. */
const SILENCE_MS = 12_000;
const POLL_MS = 50;
const FORCED: CutoverResult = { result: 'ready', token: '' };

export class Arbiter {
  readonly #options: ArbiterOptions;

  constructor(options: ArbiterOptions) {
    this.#options = options;
  }

  /** Claims a switchover whose cutover check has passed. Without a record, the result keeps its time for the caller. */
  async claim(ready: Extract<CutoverResult, { result: 'ready' }>): Promise<CutoverResult> {
    const store = await this.#options.openStore();
    const record = new SwitchoverRecord(store, ready.token);
    let outcome = await record.read();
    if (outcome === null && (await this.#isShared(store)))
      outcome = await record.decide('promoted').catch(ifReadOnly);
    if (outcome === null) return ready;
    if (outcome === 'promoted') return { result: 'ready', token: ready.token };
    return refused('SwitchoverCanceled', 'the source has canceled the switchover: demote it again');
  }

  /** Decides a forced promotion. It is permitted if the store fails. */
  async force(positions: readonly ArchivePosition[]): Promise<CutoverResult> {
    const { storeTimeoutMs = STORE_TIMEOUT_MS } = this.#options;
    const decision = await Promise.race([
      this.#consult(positions).catch(() => FORCED),
      sleep(storeTimeoutMs, FORCED, { ref: false }),
    ]);
    if (decision !== 'if-lost') return decision;
    if (!(await this.#isSourceArchiving())) return FORCED;
    return refused(
      'SourceWritable',
      'the other cluster of the last switchover is writable and still running: demote it and promote without --force, or stop it first',
    );
  }

  /** Returns `if-lost` if the other cluster became writable, and a disaster may have ended it since. */
  async #consult(positions: readonly ArchivePosition[]): Promise<CutoverResult | 'if-lost'> {
    const { openStore, own } = this.#options;
    const store = await openStore();
    const ownRecord = new SwitchoverRecord(store, tokenOf(own.clusterId, own.epoch));
    if (positions.some(({ awaited }) => awaited !== null)) {
      if ((await ownRecord.decide('canceled')) === 'canceled') return FORCED;
      return refused(
        'StandbyPromoted',
        `the standby has been promoted, or its promotion has begun: use that cluster; only if it is lost, delete ${ownRecord.path} and force again`,
      );
    }
    const offer = positions.find(({ offered }) => offered?.successorId === own.clusterId)?.offered;
    if (offer) {
      const outcome = await new SwitchoverRecord(store, offer.token).decide('promoted');
      return outcome === 'promoted' ? FORCED : 'if-lost';
    }
    return (await ownRecord.read()) === 'promoted' ? 'if-lost' : FORCED;
  }

  /** The source looks for the record in the location of this cluster's archive. */
  async #isShared(store: Store): Promise<boolean> {
    const { cluster, clusterId } = this.#options.own;
    return (await Array.fromAsync(store.list(`${chainsFolder(cluster)}${clusterId}/`))).length > 0;
  }

  /** Only entries after the archive's end count, because a backlog can outlive its source. */
  async #isSourceArchiving(): Promise<boolean> {
    const { progress, silenceMs = SILENCE_MS } = this.#options;
    const untilMs = performance.now() + silenceMs;
    for (let atTail = Infinity; performance.now() < untilMs; await sleep(POLL_MS)) {
      const current = progress();
      if (current === null) continue;
      const entries = current.positions.reduce((sum, { index }) => sum + index, 0);
      if (entries > atTail) return true;
      if (current.isAtTail) atTail = entries;
    }
    return false;
  }
}

function ifReadOnly(error: unknown): null {
  if (error instanceof StoreError && error.code === 'Denied') return null;
  throw error;
}

function refused(code: string, message: string): CutoverResult {
  return { result: 'refused', code, message };
}
