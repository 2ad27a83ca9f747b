/** Cuts all shards that continue one base backup, and assigns the slots to them. */
import type { Archive } from '#backup/archive/archive.ts';
import { prefetched } from '#backup/archive/prefetch.ts';
import type { RecoveryTarget, ShardCut } from '#protocol/backup/archive-tasks.ts';
import type { Period } from '#protocol/backup/archiver.ts';
import { type Chain, isClosed, lastPositionOf, lastTimeOf } from '#backup/timeline/chain.ts';
import type { Coverage } from '#backup/timeline/windows.ts';
import { listNames } from './choice.ts';
import { type CutLimits, ShardLog } from './shard-log.ts';
import { type Assignment, assignSlots, suppliedSlots } from './slot-assignment.ts';

const CONCURRENT_SHARDS = 4;
const ALWAYS: Period = { fromMs: -Infinity, toMs: Infinity };

export interface CutRequest extends Pick<RecoveryTarget, 'indexes'> {
  readonly timeMs: number;
  /** The index of the flush that the cut must precede, for each chain that has one. */
  readonly flushes: ReadonlyMap<Chain, number>;
  /** A following shard keeps all that it has received, although some streams are ahead of the time. */
  readonly isLatest: boolean;
  /** Every shard keeps all its archived entries, although some are later than the time. */
  readonly keepsAll?: boolean;
}

export interface PlannedShard {
  readonly log: ShardLog;
  readonly assignment: Assignment;
}

export interface Cuts {
  /** The shards that must be replayed. */
  readonly shards: readonly PlannedShard[];
  /** At most one for each shard name. As index overrides with the same time and base, they yield the same result. */
  readonly cuts: readonly ShardCut[];
  /** The time up to which all following shards have the writes of their source; Infinity if none follows. */
  readonly completeMs: number;
}

/** Why a base cannot be used, and for which times the same reason applies. */
export interface Blocker {
  readonly reason: string;
  readonly period: Period;
}

export async function cutShards(
  archive: Archive,
  coverage: Coverage,
  request: CutRequest,
): Promise<Cuts | Blocker> {
  const named = chainsByName(coverage.chains, request.timeMs);
  const overrides = overridesOf(named, request);
  if (typeof overrides === 'string') return { reason: overrides, period: ALWAYS };
  const limitsOf = (chain: Chain): CutLimits => ({
    timeMs: overrides.has(chain) || request.keepsAll === true ? Infinity : request.timeMs,
    sourceTimeMs: overrides.has(chain) || request.isLatest ? Infinity : request.timeMs,
    index: overrides.get(chain) ?? (request.flushes.get(chain) ?? Infinity) - 1,
  });
  const cut = async (chain: Chain): Promise<ShardLog> => {
    const log = await ShardLog.open(archive, coverage.base, chain);
    await log.cut(limitsOf(chain));
    return log;
  };
  const logs = await Array.fromAsync(prefetched(coverage.chains, CONCURRENT_SHARDS, cut));
  const assignments =
    lateBaseBlocker(logs, limitsOf) ??
    clockBlocker(logs, request.timeMs) ??
    lagBlocker(logs, limitsOf) ??
    (await assign(logs, coverage));
  if ('reason' in assignments) return assignments;
  const all = logs.map((log, at) => ({ log, assignment: assignments[at] }));
  const cuts = all
    .filter(({ log }) => named.get(log.name) === log.chain)
    .filter((shard) => shard.log.cutTimeMs > 0 || overrides.has(shard.log.chain) || isNeeded(shard))
    .map(({ log }) => ({
      shard: log.name,
      index: log.cutIndex,
      timeMs: log.cutTimeMs || request.timeMs,
    }));
  return {
    shards: all.filter(isNeeded),
    cuts: cuts.toSorted((a, b) => a.shard.localeCompare(b.shard)),
    completeMs: Math.min(...logs.map(({ completeMs }) => completeMs)),
  };
}

function isNeeded({ assignment }: PlannedShard): boolean {
  return assignment.suppliesDefinitions || suppliedSlots(assignment).length > 0;
}

/** A reused name means the oldest shard that had not retired before the time. */
function chainsByName(chains: readonly Chain[], timeMs: number): Map<string, Chain> {
  const named = new Map<string, Chain>();
  for (const chain of chains.toSorted((a, b) => a.number - b.number)) {
    const older = named.get(chain.shard);
    if (older === undefined || (isClosed(older) && lastTimeOf(older) < timeMs))
      named.set(chain.shard, chain);
  }
  return named;
}

/** Returns the requested index of each chain, or the reason why one is invalid. */
function overridesOf(
  named: ReadonlyMap<string, Chain>,
  { indexes }: CutRequest,
): Map<Chain, number> | string {
  const overrides = new Map<Chain, number>();
  for (const [shard, index] of Object.entries(indexes)) {
    const chain = named.get(shard);
    if (chain === undefined) {
      return `there is no shard ${JSON.stringify(shard.slice(0, 100))}; the shards are ${listNames([...named.keys()])}`;
    }
    const last = lastPositionOf(chain).index;
    if (!Number.isInteger(index) || index < 0 || index > last) {
      return `shard ${shard} has no index ${index}; its archive ends at index ${last}`;
    }
    overrides.set(chain, index);
  }
  return overrides;
}

/** Returns a blocker if the base contains an entry that a cut must exclude. */
function lateBaseBlocker(
  logs: readonly ShardLog[],
  limitsOf: (chain: Chain) => CutLimits,
): Blocker | null {
  const past = logs.find(({ baseIndex, chain }) => baseIndex > limitsOf(chain).index);
  if (past === undefined) return null;
  const reason = `the base backup already contains shard ${past.name} up to index ${past.baseIndex}`;
  return { reason, period: ALWAYS };
}

/** Returns a blocker if a shard's clocks were ahead at the time, so that its entries do not show where to cut. */
function clockBlocker(logs: readonly ShardLog[], timeMs: number): Blocker | null {
  const log = logs.find(
    ({ undatedUntilMs, cutTimeMs }) => undatedUntilMs > 0 && cutTimeMs < timeMs,
  );
  if (log === undefined) return null;
  const fault = `the clocks of shard ${log.name} were ahead after index ${log.cutIndex}`;
  const reason = `${fault}, so only an index can select a later entry before their return`;
  return { reason, period: { fromMs: log.cutTimeMs + 1, toMs: log.undatedUntilMs - 1 } };
}

/** Returns a blocker if a following shard never received the source's writes up to the time. */
function lagBlocker(
  logs: readonly ShardLog[],
  limitsOf: (chain: Chain) => CutLimits,
): Blocker | null {
  for (const { name, chain, completeMs, promotedMs, isCutBySource } of logs) {
    const { sourceTimeMs, index } = limitsOf(chain);
    if (
      isCutBySource ||
      index < Infinity ||
      sourceTimeMs === Infinity ||
      completeMs >= sourceTimeMs
    )
      continue;
    const reason = `shard ${name} was a standby, and had not received the writes of this time`;
    return { reason, period: { fromMs: completeMs + 1, toMs: promotedMs - 1 } };
  }
  return null;
}

/** Assigns the slots, and reads past the cuts of the shards whose imports are not prepared there. */
async function assign(
  logs: readonly ShardLog[],
  coverage: Coverage,
): Promise<Assignment[] | Blocker> {
  for (;;) {
    const result = assignSlots(logs);
    if (Array.isArray(result)) return result;
    const { source, release } = result;
    let isFound = false;
    for (const target of logs.filter(({ name }) => name === release.to)) {
      isFound ||= await target.readUntilPrepared(source.name, release);
    }
    if (isFound) continue;
    const slots = `slots ${release.first} to ${release.last}`;
    const reason = `shard ${source.name} had released ${slots}, but the archive of shard ${release.to} lacks their import`;
    return { reason, period: { fromMs: release.timeMs, toMs: coverage.toMs } };
  }
}
