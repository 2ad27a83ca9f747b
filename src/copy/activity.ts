/**
 * Detects from a side's INFO counters that its data has changed. Unlike notifications, the counters cannot be lost or
 * switched off, and they include flushes. Expiry is not a change, because it happens on both sides.
 */
import { infoField } from '#clients/redis/info.ts';
import type { Client } from './client/client.ts';
import { historyOf } from './client/history.ts';
import { orNull, RefusedError } from '#clients/redis/errors.ts';
import { NEWEST_ENGINE_VERSION } from '#base/engine-version.ts';
import { CopyError } from './errors.ts';

/** Numbers of calls by command name, in lower case and without a subcommand. */
export type Calls = Readonly<Record<string, number>>;

export interface Activity {
  /** The run IDs of the primaries. Counters are comparable only while these stay the same. */
  readonly processes: string;
  readonly evictedKeys: number;
  /** Null if a primary has no command statistics. */
  readonly writes: Calls | null;
  /** Differs after every write, and also after a save. It replaces the command statistics. '' if it is unknown. */
  readonly changeMark: string;
}

const COMMAND_STATISTICS = /^cmdstat_([^:]+):calls=(\d+)(?:.*failed_calls=(\d+))?/gm;
/** A save resets the first counter, so the others must show that there was none. */
const CHANGE_FIELDS = ['rdb_changes_since_last_save', 'rdb_last_save_time', 'rdb_saves'];

/** Throws if the counters could not reveal a write. */
export async function activityOf(client: Client): Promise<Activity> {
  const primaries = await Promise.all(
    client.topology.primaries.map(({ address }) => inspect(client, address)),
  );
  const hasStatistics = primaries.every(({ writes }) => writes !== null);
  const hasMark = primaries.every(({ changeMark }) => changeMark !== '');
  if (!hasStatistics && !hasMark) {
    throw new RefusedError(
      `${client.endpoint.label} reports neither commandstats nor rdb_changes_since_last_save and evicted_keys in INFO, so a write during the comparison could go unnoticed: connect to the server itself instead of a proxy, or use an RDB file`,
    );
  }
  return {
    changeMark: hasMark ? primaries.map(({ changeMark }) => changeMark).join(' ') : '',
    processes: primaries.map(({ processes }) => processes).join(),
    evictedKeys: primaries.reduce((sum, { evictedKeys }) => sum + evictedKeys, 0),
    writes: hasStatistics
      ? sumOf(primaries.flatMap(({ writes }) => Object.entries(writes ?? {})))
      : null,
  };
}

async function inspect(client: Client, address: string): Promise<Activity> {
  const info = await client.call(address, 0, ['INFO', 'all']);
  const rows = [...info.matchAll(COMMAND_STATISTICS)];
  const names = rows.map(([, name]) => name);
  const isWrite = rows.length === 0 ? null : await areWrites(client, address, names);
  const writes = rows
    .filter((_, index) => isWrite?.[index] === true)
    .map(([, name, calls, failed = '0']): [string, number] => [
      name.split('|')[0].toLowerCase(),
      Number(calls) - Number(failed),
    ]);
  const evictedKeys = infoField(info, 'evicted_keys');
  const marks = CHANGE_FIELDS.map((name) => infoField(info, name));
  // The change counter ignores evictions. Redis 6.2 has no `rdb_saves`.
  const hasMark = ![evictedKeys, marks[0], marks[1]].includes(undefined);
  return {
    changeMark: hasMark ? marks.join() : '',
    processes: historyOf(address, info).runId,
    evictedKeys: Number(evictedKeys ?? 0),
    writes: isWrite === null ? null : sumOf(writes),
  };
}

/** If the user may not run COMMAND INFO, Holdfast's own table decides, and an unknown command counts as a write. */
async function areWrites(
  client: Client,
  address: string,
  names: readonly string[],
): Promise<boolean[]> {
  const command = ['COMMAND', 'INFO', ...names];
  const reply = client.call<([string, string, string[]] | null)[]>(address, 0, command);
  const specs = await orNull(reply, ({ code }) => code === 'NOPERM');
  if (specs !== null) return specs.map((spec) => spec?.[2].includes('write') === true);
  const { admittedCommands } = await import('#engine/commands/table.ts');
  const table = new Map(
    admittedCommands(true, NEWEST_ENGINE_VERSION).map((spec) => [spec.name, spec]),
  );
  return names.map((name) => {
    const [parent, child] = name.toLowerCase().split('|');
    const spec = table.get(parent);
    const own = spec?.subcommands?.find((one) => one.name === child) ?? spec;
    return own?.flags.includes('write') ?? true;
  });
}

function sumOf(entries: readonly (readonly [string, number])[]): Calls {
  const sums: Record<string, number> = {};
  for (const [name, count] of entries) sums[name] = (sums[name] ?? 0) + count;
  return sums;
}

/** Returns the calls that `later` has in addition to all of `earlier`. */
export function callsBeyond(later: Calls, ...earlier: readonly Calls[]): Calls {
  const known = sumOf(earlier.flatMap((calls) => Object.entries(calls)));
  return Object.fromEntries(
    Object.entries(later)
      .map(([name, count]) => [name, count - (known[name] ?? 0)] as const)
      .filter(([, count]) => count > 0),
  );
}

/** Returns false after a restart, a failover or CONFIG RESETSTAT. */
export function isComparable(before: Activity, after: Activity): boolean {
  const lost = callsBeyond(before.writes ?? {}, after.writes ?? {});
  return (
    before.processes === after.processes &&
    before.evictedKeys <= after.evictedKeys &&
    Object.keys(lost).length === 0
  );
}

export function describeCalls(calls: Calls): string {
  return Object.entries(calls)
    .map(([name, count]) => `${count} ${name.toUpperCase()}`)
    .join(', ');
}

/**
 * Describes the evictions and writes during a comparison.
 *
 * @param unexpected selects the writes to report.
 */
export function disturbancesOf(
  side: 'source' | 'target',
  before: Activity,
  after: Activity,
  unexpected: (writes: Calls) => Calls,
): string[] {
  if (!isComparable(before, after)) {
    throw new CopyError(
      `the ${side} restarted, failed over or reset its statistics during the comparison: run the command again`,
    );
  }
  const evicted = after.evictedKeys - before.evictedKeys;
  const messages: string[] = [];
  if (evicted > 0) {
    messages.push(
      `the ${side} evicted ${evicted} keys during the comparison: raise its memory limit`,
    );
  }
  if (before.writes !== null && after.writes !== null) {
    const writes = describeCalls(unexpected(callsBeyond(after.writes, before.writes)));
    if (writes !== '')
      messages.push(`the ${side} received writes during the comparison (${writes}): stop them`);
  } else if (before.changeMark !== after.changeMark || after.changeMark === '') {
    messages.push(
      `the ${side} received writes or saved an RDB file during the comparison, and has no INFO commandstats to distinguish the two: stop both`,
    );
  }
  return messages;
}
