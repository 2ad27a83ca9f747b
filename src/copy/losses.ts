/** Detects flushes and evictions from consecutive INFO replies of the source's primaries. Pure. */
import { infoField } from '#clients/redis/info.ts';

interface Counters {
  /** Decreases only if the statistics are reset. */
  readonly commands: number;
  readonly evictedKeys: number;
  /** Null without command statistics. */
  readonly flushes: Readonly<Record<string, number>> | null;
}

export interface Sample {
  readonly byRunId: Readonly<Record<string, Counters | undefined>>;
  readonly keysByDatabase: Readonly<Record<string, number | undefined>>;
}

/** The losses since the copy began, including its earlier runs. */
export interface Losses {
  readonly last: Sample;
  /** Describes the first flush. */
  readonly flush: string | null;
  readonly evictedKeys: number;
}

const FLUSH_STATISTICS =
  /^cmdstat_(flushall|flushdb|swapdb|function\|flush):calls=(\d+)(?:.*failed_calls=(\d+))?/gim;

export function sampleOf(infos: readonly string[]): Sample {
  const keysByDatabase: Record<string, number | undefined> = {};
  // A change capture forbids flushes, and the number of its own keys varies.
  const flushable = infos.filter((info) => !infoField(info, 'change_captures'));
  for (const [, index, keys] of flushable.flatMap((info) => [
    ...info.matchAll(/^db(\d+):keys=(\d+)/gm),
  ]))
    keysByDatabase[index] = (keysByDatabase[index] ?? 0) + Number(keys);
  const entries = infos.map(
    (info, i) => [infoField(info, 'run_id') ?? i, countersOf(info)] as const,
  );
  return { byRunId: Object.fromEntries(entries), keysByDatabase };
}

function countersOf(info: string): Counters {
  const flushes = [...info.matchAll(FLUSH_STATISTICS)].map(
    ([, name, calls, failed = '0']) => [name, Number(calls) - Number(failed)] as const,
  );
  return {
    commands: Number(infoField(info, 'total_commands_processed') ?? 0),
    evictedKeys: Number(infoField(info, 'evicted_keys') ?? 0),
    flushes: /^(?:# Commandstats|cmdstat_)/m.test(info) ? Object.fromEntries(flushes) : null,
  };
}

export function advance(losses: Losses | null, sample: Sample): Losses {
  if (losses === null) return { last: sample, flush: null, evictedKeys: 0 };
  let { flush, evictedKeys } = losses;
  let hasGap = false;
  for (const [runId, now] of Object.entries(sample.byRunId)) {
    if (now === undefined) continue;
    const known = losses.last.byRunId[runId];
    const isReset =
      known !== undefined && (now.commands < known.commands || now.evictedKeys < known.evictedKeys);
    const before = isReset ? undefined : known;
    evictedKeys += now.evictedKeys - (before?.evictedKeys ?? 0);
    hasGap ||= before === undefined || now.flushes === null;
    // A promoted replica has also counted the flushes that it replicated before the copy began.
    if (known !== undefined) flush ??= countedFlush(before, now);
  }
  if (hasGap) flush ??= suspectedFlush(losses.last, sample);
  return { last: sample, flush, evictedKeys };
}

function countedFlush(before: Counters | undefined, now: Counters): string | null {
  const [name] =
    Object.entries(now.flushes ?? {}).find(
      ([one, count]) => count > (before?.flushes?.[one] ?? 0),
    ) ?? [];
  if (name === undefined) return null;
  return `the source has run ${name.replace('|', ' ').toUpperCase()} since the copy began`;
}

/** Without complete statistics, a database that loses most of its keys at once counts as flushed. */
function suspectedFlush(before: Sample, now: Sample): string | null {
  for (const [index, had = 0] of Object.entries(before.keysByDatabase)) {
    const has = now.keysByDatabase[index] ?? 0;
    if (has < had / 2)
      return `database ${index} of the source has shrunk from ${had} to ${has} keys, and its statistics cannot exclude a flush`;
  }
  return null;
}
