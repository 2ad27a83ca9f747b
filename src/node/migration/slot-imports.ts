/**
 * Imports slots from other shards; it runs on the target primary. All data that the target has acknowledged is in its
 * log, so a new primary can continue the import.
 *
 * Once the target has reported that it has all keys, only the source decides whether the slots change owner, and the
 * target keeps asking until it learns the decision. Before that report, the target may drop the import if the source
 * stops responding or the keys do not fit (import-memory.ts).
 */
import { stepDigest } from './digest-round.ts';
import { encodeMigrationEntry, encodePiece, type MigrationEntry } from '#protocol/slots/entries.ts';
import type {
  Digests,
  MigrationFrame,
  Offer,
  PieceFrame,
  Prepare,
  DecisionFrame,
} from './frames.ts';
import type { Digesting, MigrationHost } from './host.ts';
import { ImportMemory, NO_MEMORY } from './import-memory.ts';
import { importKey, type ImportRecord } from '#protocol/slots/ledger.ts';
import { RETRANSMIT_MS } from './timing.ts';

/** The target sends `ask` after the source has been silent for this long. */
const QUIET_MS = 500;
/**
 * An incomplete import is dropped after the source has been silent for this long, because staged keys block snapshots.
 */
const LONGEST_SILENCE_MS = 30_000;
/** A `prepare` waits for spills at most this long, because the source holds writes meanwhile. */
const LONGEST_SPILL_MS = 1000;

/** The size of the reorder window, in pieces. Pieces arrive early if an earlier one was lost. */
const MAX_EARLY = 256;

/** This primary's volatile state for one import. */
interface Progress {
  readonly from: string;
  readonly number: number;
  /** The newest piece that was proposed. */
  proposed: number;
  /** Pieces that arrived out of order, by number. */
  readonly early: Map<number, Uint8Array>;
  /** The piece count last reported to the source, or -1 if none has been reported. */
  reportedPieces: number;
  reportedPrepared: boolean;
  /** Digesting starts once this many pieces are applied. `digesting` is null when it has finished. */
  digestAt: number;
  digesting: Digesting | null;
  /** A `prepare` that waits until the free memory is known. */
  deferred: { readonly frame: Prepare; readonly sinceMs: number } | null;
  /** The log index of the last entry proposed other than a piece, or 0. */
  index: number;
  /** True if that entry ends the import, so the source is waiting for `ended`. */
  isEnd: boolean;
  /** The keys' search index memory, once they are prepared; infinite if an earlier primary prepared them. */
  indexBytes: number;
  readonly startedMs: number;
  receivedMs: number;
  /** The time at which `ask` was last sent. */
  askedMs: number;
}

export class SlotImports {
  readonly #host: MigrationHost;
  readonly #progress = new Map<string, Progress>();
  #memory: ImportMemory;
  /** The log index of the last drop for lack of memory, until its keys count as free; then 0. */
  #dropIndex = 0;

  constructor(host: MigrationHost) {
    this.#host = host;
    this.#memory = new ImportMemory(host);
  }

  /** True while staged keys that are about to be dropped exceed the memory limit. No other key may be evicted for them. */
  get overflows(): boolean {
    const { coming } = this.#host.ledger;
    return coming.size > 0 && this.#memory.overflows && coming.values().some(isCopying);
  }

  /** True from an overflow until the memory of its staged keys counts as free. */
  get holdsExcess(): boolean {
    return this.#dropIndex !== 0 || this.overflows;
  }

  /** True if {@link run} has work to do even without an import. */
  get isBusy(): boolean {
    return this.#dropIndex !== 0 || this.#memory.hasReservation;
  }

  /** Discards the volatile state after a leadership change. */
  forget(): void {
    this.#progress.clear();
    this.#dropIndex = 0;
    this.#host.releaseResident();
    this.#memory = new ImportMemory(this.#host);
  }

  /** True while a proposed import entry has not been applied. No checkpoint may be proposed after it. */
  get hasPendingProposal(): boolean {
    const { appliedIndex } = this.#host;
    for (const { index } of this.#progress.values()) if (index > appliedIndex) return true;
    return false;
  }

  receive(frame: MigrationFrame, nowMs: number): void {
    const name = importKey(frame.from, frame.number);
    const progress = this.#progress.get(name);
    if (progress !== undefined) progress.receivedMs = nowMs;
    switch (frame.type) {
      case 'offer':
        this.#offered(frame, nowMs);
        return;
      case 'piece':
        this.#piece(frame, nowMs);
        return;
      case 'digest':
        this.#digest(frame, nowMs);
        return;
      case 'prepare':
        this.#prepare(frame, nowMs);
        return;
      case 'decision':
        this.#decision(frame, nowMs);
        return;
      case 'over':
        this.#over(name, nowMs);
        return;
      default:
    }
  }

  /** Reports progress to each source, and sends `ask` to sources that are silent. */
  run(nowMs: number): void {
    const { ledger, appliedIndex } = this.#host;
    if (this.#dropIndex <= appliedIndex && !this.#host.isSizeEstimated) this.#dropIndex = 0;
    this.#memory.expireReservation(ledger.coming.size > 0, nowMs);
    for (const [name, { index, isEnd, from, number, indexBytes }] of this.#progress) {
      if (ledger.coming.has(name) || index > appliedIndex) continue;
      this.#progress.delete(name);
      this.#memory.ended(indexBytes);
      if (isEnd) this.#ended(from, number);
    }
    for (const [name, coming] of ledger.coming) {
      const progress = this.#progressOf(name, coming, nowMs);
      const { from, number, pieces, preparedMs } = coming;
      if (isCopying(coming) && this.#memory.overflows) {
        this.#dropForMemory(name, coming, NO_MEMORY, nowMs);
        continue;
      }
      if (progress.deferred !== null) this.#prepare(progress.deferred.frame, nowMs);
      if (progress.reportedPieces !== pieces) {
        progress.reportedPieces = pieces;
        this.#reportTaken(coming);
      }
      const { digesting, digestAt } = progress;
      if (digesting !== null && pieces >= digestAt && stepDigest(this.#host, digesting)) {
        progress.digesting = null;
        this.#host.send(from, { type: 'digested', from, number, pieces: digestAt });
      }
      if (preparedMs !== 0 && !progress.reportedPrepared) {
        progress.reportedPrepared = true;
        this.#host.send(from, { type: 'prepared', from, number });
      }
      const silentMs = nowMs - progress.receivedMs;
      if (silentMs < QUIET_MS || nowMs - progress.askedMs < RETRANSMIT_MS) continue;
      progress.askedMs = nowMs;
      this.#host.send(from, { type: 'ask', from, number });
      // Dropping is safe, because the source cannot release the slots without `prepared`.
      if (preparedMs === 0 && silentMs > LONGEST_SILENCE_MS) this.#end(name, coming, 'drop', nowMs);
    }
  }

  #dropForMemory(name: string, coming: ImportRecord, reason: string, nowMs: number): void {
    const progress = this.#progressOf(name, coming, nowMs);
    // A `prepared` entry that is not applied yet would forbid the drop.
    if (progress.index > this.#host.appliedIndex || !this.#host.isConfirmedLeader()) return;
    this.#refuse(coming.from, coming.number, reason);
    this.#memory.dropped(progress.startedMs, nowMs);
    this.#end(name, coming, 'drop', nowMs);
    this.#dropIndex = Math.max(this.#dropIndex, progress.index);
  }

  #reportTaken({ from, number, pieces }: ImportRecord): void {
    const { formatLevel } = this.#host;
    this.#host.send(from, { type: 'taken', from, number, pieces, formatLevel });
  }

  #progressOf(
    name: string,
    { from, number, pieces, preparedMs }: ImportRecord,
    nowMs: number,
  ): Progress {
    const known = this.#progress.get(name);
    if (known !== undefined) return known;
    const progress = newProgress(from, number, pieces, nowMs);
    if (preparedMs !== 0) progress.indexBytes = Number.POSITIVE_INFINITY;
    this.#progress.set(name, progress);
    return progress;
  }

  #offered(offer: Offer, nowMs: number): void {
    const { from, number, first, last, epoch, libraries, scripts } = offer;
    const { ledger, appliedIndex, checkpointIsDue, isFollowing } = this.#host;
    const name = importKey(from, number);
    const coming = ledger.coming.get(name);
    const progress = this.#progress.get(name);
    if (coming !== undefined) {
      this.#reportTaken(coming);
      return;
    }
    if (progress !== undefined && progress.index > appliedIndex) return;
    if (progress !== undefined) {
      this.#refuse(from, number, 'the target shard already owns or is importing the slots');
      this.#progress.delete(name);
      return;
    }
    let reason: string;
    if (ledger.retired) reason = 'the target shard is retired';
    else if (isFollowing) reason = 'the target shard follows another database';
    else reason = this.#memory.whyRefused(offer, nowMs);
    if (reason !== '') {
      this.#refuse(from, number, reason);
      return;
    }
    // A due checkpoint goes first, because none may be proposed during an import.
    if (checkpointIsDue) return;
    this.#host.takeLibraries(libraries);
    this.#host.takeScripts(scripts);
    const begun = newProgress(from, number, 0, nowMs);
    begun.index = this.#propose({ op: 'import', from, number, first, last, epoch });
    if (begun.index !== 0) this.#progress.set(name, begun);
  }

  #piece({ from, number, piece, endsEffect, bytes }: PieceFrame, nowMs: number): void {
    const name = importKey(from, number);
    const coming = this.#host.ledger.coming.get(name);
    if (coming === undefined || coming.preparedMs !== 0) return;
    const progress = this.#progressOf(name, coming, nowMs);
    // The source is retransmitting committed pieces, so report the progress again.
    if (piece <= coming.pieces) progress.reportedPieces = -1;
    const { early } = progress;
    if (piece <= progress.proposed || piece > progress.proposed + MAX_EARLY) return;
    const payload = encodePiece({ from, number, piece, endsEffect, bytes });
    const isProposed = piece === progress.proposed + 1 && this.#host.proposePiece(payload) !== 0;
    if (isProposed) early.delete(++progress.proposed);
    else early.set(piece, payload.slice());
    for (let next = early.get(progress.proposed + 1); next !== undefined;) {
      if (this.#host.proposePiece(next) === 0) return;
      early.delete(++progress.proposed);
      next = early.get(progress.proposed + 1);
    }
  }

  #digest({ from, number, pieces }: Digests, nowMs: number): void {
    const name = importKey(from, number);
    const coming = this.#host.ledger.coming.get(name);
    if (coming === undefined) return;
    const progress = this.#progressOf(name, coming, nowMs);
    if (pieces > progress.digestAt) {
      progress.digestAt = pieces;
      progress.digesting = this.#host.keys.staged.startDigestPass(coming.first, coming.last);
    }
    if (progress.digesting === null)
      this.#host.send(from, { type: 'digested', from, number, pieces });
    else this.#host.send(from, { type: 'digesting', from, number, pieces: coming.pieces });
  }

  #prepare(frame: Prepare, nowMs: number): void {
    const { from, number } = frame;
    const { ledger, appliedIndex, keys } = this.#host;
    const name = importKey(from, number);
    const coming = ledger.coming.get(name);
    if (coming === undefined) return;
    const progress = this.#progressOf(name, coming, nowMs);
    if (coming.preparedMs !== 0) {
      progress.reportedPrepared = false;
      return;
    }
    if (coming.pieces !== frame.pieces || progress.index > appliedIndex) return;
    if (progress.proposed !== coming.pieces) return;
    if (isCopying(coming) && this.#defers(progress, frame, nowMs)) return;
    progress.deferred = null;
    const { first, last } = coming;
    if (
      keys.staged.count(first, last) !== frame.keys ||
      keys.staged.digest(first, last) !== frame.digest
    ) {
      this.#refuse(from, number, 'the imported keys do not match the keys on the source shard');
      return;
    }
    if (frame.captures !== '' && frame.captures !== this.#host.captureSignature) {
      this.#refuse(from, number, 'the two shards do not have the same change captures yet');
      return;
    }
    const { shardTimeMs, indexBytes } = frame;
    const reason = isCopying(coming) ? this.#whyDoesNotFit(progress, indexBytes, nowMs) : '';
    if (reason !== '') {
      this.#dropForMemory(name, coming, reason, nowMs);
      return;
    }
    this.#host.takeCatalog(frame.indexCatalog);
    progress.indexBytes = indexBytes;
    progress.index = this.#propose({ op: 'prepared', from, number, shardTimeMs });
  }

  /** Returns true if a `prepare` must wait until the free memory is known, because a prepared import cannot be dropped. */
  #defers(progress: Progress, frame: Prepare, nowMs: number): boolean {
    const sinceMs = progress.deferred?.sinceMs ?? nowMs;
    const awaitsSpills =
      this.#memory.reserve(frame.indexBytes, nowMs) && nowMs - sinceMs < LONGEST_SPILL_MS;
    // The estimate for other dropped keys can hide an overflow.
    if (!awaitsSpills && !this.#host.isSizeEstimated && !this.#memory.overflows) return false;
    progress.deferred ??= {
      frame: { ...frame, indexCatalog: new Uint8Array(frame.indexCatalog) },
      sinceMs,
    };
    return true;
  }

  #whyDoesNotFit(progress: Progress, indexBytes: number, nowMs: number): string {
    let preparedBytes = 0;
    for (const [name, coming] of this.#host.ledger.coming) {
      const other = this.#progressOf(name, coming, nowMs);
      if (other !== progress) preparedBytes += other.indexBytes;
    }
    return this.#memory.whyDoesNotFit(indexBytes, preparedBytes);
  }

  #decision({ from, number, released }: DecisionFrame, nowMs: number): void {
    const { ledger, appliedIndex } = this.#host;
    const name = importKey(from, number);
    const coming = ledger.coming.get(name);
    if (coming === undefined) {
      const proposed = this.#progress.get(name)?.index ?? 0;
      if (proposed <= appliedIndex) this.#ended(from, number);
      return;
    }
    this.#end(name, coming, released ? 'own' : 'drop', nowMs);
  }

  /** Handles `over`: the source has already forgotten the migration, so this import came from a delayed offer. */
  #over(name: string, nowMs: number): void {
    const coming = this.#host.ledger.coming.get(name);
    if (coming?.preparedMs === 0) this.#end(name, coming, 'drop', nowMs);
  }

  #end(name: string, coming: ImportRecord, op: 'own' | 'drop', nowMs: number): void {
    const progress = this.#progressOf(name, coming, nowMs);
    if (progress.index > this.#host.appliedIndex) return;
    const { from, number } = coming;
    progress.index = this.#propose({ op, from, number });
    progress.isEnd = progress.index !== 0;
  }

  #ended(from: string, number: number): void {
    // A deposed primary may never have learned of the migration.
    if (this.#host.isConfirmedLeader()) this.#host.send(from, { type: 'ended', from, number });
  }

  #refuse(from: string, number: number, reason: string): void {
    this.#host.send(from, { type: 'refused', from, number, reason });
  }

  #propose(entry: MigrationEntry): number {
    return this.#host.propose(encodeMigrationEntry(entry));
  }
}

function isCopying({ pieces, preparedMs }: ImportRecord): boolean {
  return pieces > 0 && preparedMs === 0;
}

function newProgress(from: string, number: number, proposed: number, receivedMs: number): Progress {
  const askedMs = Number.NEGATIVE_INFINITY;
  const nothing = { reportedPieces: -1, reportedPrepared: false, index: 0, isEnd: false, askedMs };
  return {
    from,
    number,
    proposed,
    early: new Map(),
    digestAt: 0,
    indexBytes: 0,
    digesting: null,
    deferred: null,
    ...nothing,
    startedMs: receivedMs,
    receivedMs,
  };
}
