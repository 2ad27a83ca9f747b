/**
 * Detects from a side's INFO counters that its data has changed. Unlike notifications, the counters cannot be lost or
 * switched off, and they include flushes. Expiry is not a change, because it happens on both sides.
 */
import type { Client } from './client/client.ts';
import { historyOf, infoField } from './client/history.ts';
import { CopyError, orNull } from './errors.ts';

/** Numbers of calls by command name, in lower case and without a subcommand. */
export type Calls = Readonly<Record<string, number>>;

export interface Activity {
  /** The run IDs of the primaries. Counters are comparable only while these stay the same. */
  readonly processes: string;
  readonly evictedKeys: number;
  /** Null if a primary has no command statistics. */
  readonly writes: Calls | null;
}

const COMMAND_STATISTICS = /^cmdstat_([^:]+):calls=(\d+)(?:.*failed_calls=(\d+))?/gm;

export async function activityOf(client: Client): Promise<Activity> {
  const primaries = await Promise.all(
    client.topology.primaries.map(({ address }) => inspect(client, address)),
  );
  return {
    processes: primaries.map(({ processes }) => processes).join(),
    evictedKeys: primaries.reduce((sum, { evictedKeys }) => sum + evictedKeys, 0),
    writes: primaries.some(({ writes }) => writes === null)
      ? null
      : sumOf(primaries.flatMap(({ writes }) => Object.entries(writes ?? {}))),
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
  return {
    processes: historyOf(address, info).runId,
    evictedKeys: Number(infoField(info, 'evicted_keys') ?? 0),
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
  const specs = await orNull(reply, /^NOPERM/);
  if (specs !== null) return specs.map((spec) => spec?.[2].includes('write') === true);
  const { admittedCommands } = await import('#node/commands/table.ts');
  const table = new Map(admittedCommands(true, '7.3').map((spec) => [spec.name, spec]));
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
  const writes = describeCalls(unexpected(callsBeyond(after.writes ?? {}, before.writes ?? {})));
  const messages: string[] = [];
  if (evicted > 0) {
    messages.push(
      `the ${side} evicted ${evicted} keys during the comparison: raise its memory limit`,
    );
  }
  if (writes !== '')
    messages.push(`the ${side} received writes during the comparison (${writes}): stop them`);
  return messages;
}
