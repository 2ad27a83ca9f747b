/** Derives from a primary's INFO samples how far its replicas are, when it had an offset, and whether clients write. */
import type { Info } from '#clients/redis/info.ts';
import { WriteHistory } from './write-history.ts';

/** A replica that has made no progress for this long, or has been gone for this long, no longer delays the target. */
export const REPLICA_STALL_MS = 10_000;
const MAX_SAMPLES = 1024;

export class PrimaryTracker {
  offset = 0;
  /** When the newest sample was requested. */
  sampledAtMs = 0;
  /** The offset that survives a failover to any replica. It is infinite without replicas. */
  replicatedOffset = 0;
  #changeCount = Number.NaN;
  #savedAt = '';
  /** When a sample last showed a write by a client. */
  changedAtMs = 0;
  #samples: { readonly offset: number; readonly timeMs: number }[] = [];
  readonly #replicas = new Map<
    string,
    { readonly offset: number; readonly progressAtMs: number }
  >();

  readonly #history: WriteHistory;

  constructor(history = new WriteHistory()) {
    this.#history = history;
  }

  /** For how long no client had changed data at the time of the newest sample. */
  get idleMs(): number {
    return this.sampledAtMs - this.changedAtMs;
  }

  add(info: Info, requestedAtMs: number, nowMs: number): void {
    this.offset = info.number('master_repl_offset');
    this.sampledAtMs = requestedAtMs;
    this.#trackChanges(info, nowMs);
    if (this.#samples.length >= MAX_SAMPLES)
      this.#samples = this.#samples.filter((_, i) => i % 2 === 0);
    this.#samples.push({ offset: this.offset, timeMs: requestedAtMs });
    this.#trackReplicas(info, nowMs);
  }

  /** Returns the latest known time at which the primary had not passed `offset`, or 0. Forgets earlier samples. */
  timeAt(offset: number): number {
    const index = this.#samples.findLastIndex((sample) => sample.offset <= offset);
    if (index < 0) return 0;
    this.#samples.splice(0, index);
    return this.#samples[0].timeMs;
  }

  /** Unlike the offset, the change counter ignores PING, PUBLISH and expiry. A save resets it, and can hide a write. */
  #trackChanges(info: Info, nowMs: number): void {
    const count = info.number('rdb_changes_since_last_save');
    const savedAt = info.text('rdb_last_save_time');
    if (count !== this.#changeCount || savedAt !== this.#savedAt) this.changedAtMs = nowMs;
    if (count > this.#changeCount) this.#history.addWrite(nowMs);
    this.#changeCount = count;
    this.#savedAt = savedAt;
  }

  #trackReplicas(info: Info, nowMs: number): void {
    for (const { ip, port, state, offset: text } of info.rows('slave')) {
      // Replicators have no port, and are never promoted.
      if (port === '0' || state !== 'online') continue;
      const [address, offset] = [`${ip}:${port}`, Number(text)];
      if (offset >= this.offset || offset !== this.#replicas.get(address)?.offset) {
        this.#replicas.set(address, { offset, progressAtMs: nowMs });
      }
    }
    const live = this.#replicas
      .values()
      .filter(({ progressAtMs }) => nowMs - progressAtMs < REPLICA_STALL_MS);
    this.replicatedOffset = Math.min(...live.map(({ offset }) => offset));
  }
}
