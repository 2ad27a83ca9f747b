/** Consults the switchover record before a promotion, so that a source and its standby never both become writable. */
import { setTimeout as sleep } from 'node:timers/promises';
import { switchoverToken } from '#protocol/backup/names.ts';
import { type RecordStores, SwitchoverRecord } from '#backup/switchover/record.ts';
import { type ArchiveId, chainsFolder } from '#backup/timeline/names.ts';
import type { CutoverResult } from '#protocol/replicator/status.ts';
import type { ArchivePosition } from './position.ts';

interface Progress {
  readonly positions: readonly ArchivePosition[];
  readonly isAtTail: boolean;
}

/** The state of a cluster whose promotion is forced. */
export interface ForcedCluster {
  readonly positions: readonly ArchivePosition[];
  /** The demotion may have published its token, although the controller has not seen that. */
  readonly isDemoting: boolean;
}

export interface ArbiterOptions {
  /** Opens the backup locations of both clusters for the duration of `use`. */
  readonly withStores: <T>(use: (stores: RecordStores) => Promise<T>) => Promise<T>;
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
const UNVERIFIED: CutoverResult = { ...FORCED, isUnverified: true };

export class Arbiter {
  readonly #options: ArbiterOptions;

  constructor(options: ArbiterOptions) {
    this.#options = options;
  }

  /** Claims a switchover whose cutover check has passed. Rejects if a store fails. */
  claim(token: string): Promise<CutoverResult> {
    return this.#options.withStores(async (stores) => {
      if (!(await this.#hasOwnArchive(stores))) {
        return refused(
          'NoOwnArchive',
          `the source would not find the switchover record, because ${stores.own.location} has no archive of this cluster: restore spec.backups and spec.pointInTimeRecovery, or force the promotion`,
        );
      }
      if (await new SwitchoverRecord(stores, token).claim('promoted'))
        return { result: 'ready', token };
      return refused(
        'SwitchoverCanceled',
        'the source has canceled the switchover: demote it again',
      );
    });
  }

  /** Decides a forced promotion. It is permitted if a store fails. */
  async force(cluster: ForcedCluster): Promise<CutoverResult> {
    const { withStores, storeTimeoutMs = STORE_TIMEOUT_MS } = this.#options;
    const decision = await Promise.race([
      withStores((stores) => this.#consult(stores, cluster)).catch(() => UNVERIFIED),
      sleep(storeTimeoutMs, UNVERIFIED, { ref: false }),
    ]);
    if (decision !== 'if-lost') return decision;
    if (!(await this.#isSourceArchiving())) return FORCED;
    return refused(
      'SourceWritable',
      'the other cluster of the last switchover is writable and still running: demote it and promote without --force, or stop it first',
    );
  }

  /** Returns `if-lost` if the other cluster became writable, and a disaster may have ended it since. */
  async #consult(
    stores: RecordStores,
    { positions, isDemoting }: ForcedCluster,
  ): Promise<CutoverResult | 'if-lost'> {
    const { own } = this.#options;
    const ownRecord = new SwitchoverRecord(stores, switchoverToken(own.clusterId, own.epoch));
    const awaited = positions.flatMap((position) => position.awaited ?? []).at(0);
    if (awaited !== undefined) {
      // A standby that was forced before it saw the token has recorded that under its own epoch.
      const token = switchoverToken(awaited.successorId, awaited.successorEpoch);
      const standbyRecord = new SwitchoverRecord(stores, token);
      const outcome = await standbyRecord.readPeer().catch(() => null);
      if (outcome === 'canceled') return standbyPromoted(standbyRecord);
    }
    if (isDemoting || awaited !== undefined)
      return (await ownRecord.claim('canceled')) ? FORCED : standbyPromoted(ownRecord);
    const offer = positions.find(({ offered }) => offered?.successorId === own.clusterId)?.offered;
    if (offer)
      return (await new SwitchoverRecord(stores, offer.token).claim('promoted'))
        ? FORCED
        : 'if-lost';
    return (await ownRecord.readPeer()) === 'promoted' ? 'if-lost' : FORCED;
  }

  /** The source looks for the record in the location of this cluster's archive. */
  async #hasOwnArchive({ own: store }: RecordStores): Promise<boolean> {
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

function standbyPromoted({ peerPath }: SwitchoverRecord): CutoverResult {
  return refused(
    'StandbyPromoted',
    `the standby has been promoted, or its promotion has begun: use that cluster; only if it is lost or its promotion was refused, delete ${peerPath} and force again`,
  );
}

function refused(code: string, message: string): CutoverResult {
  return { result: 'refused', code, message };
}
