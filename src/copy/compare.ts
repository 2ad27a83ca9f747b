/**
 * Compares all keys, function libraries and indexes of two sides by their logical value. It sends only reads. A scan is
 * not a snapshot, so the result counts only if the counters of both sides show that nothing changed meanwhile.
 */
import { quote } from '#base/printable.ts';
import { type Activity, activityOf, type Calls, callsBeyond, disturbancesOf } from './activity.ts';
import {
  type Client,
  type Key,
  refreshBoth,
  retrying,
  type Sides,
  withSides,
} from './client/client.ts';
import type { Endpoint } from '#clients/redis/endpoint.ts';
import { type History, lostPrimary } from './client/history.ts';
import { describeKey, type Difference } from './difference.ts';
import { orNull } from '#clients/redis/errors.ts';
import { CopyError } from './errors.ts';
import { compareLibraries } from './functions.ts';
import { compareDictionaries } from './indexes/dictionaries.ts';
import { compareIndexes } from './indexes/indexes.ts';
import { unusableSuggestions } from './indexes/suggestions.ts';
import { DEFAULT_PARALLEL, scanKeys } from './scan.ts';
import { compareKey, transferOf } from './values/key.ts';
import { withoutEqualSmallKeys } from './values/small.ts';
import { EXPIRY_TOLERANCE_MS } from './values/value-type.ts';
import { Workers } from './workers.ts';

const MAX_EXAMPLES = 100;
/** The writes that invalidate a comparison even if other clients may use the target. */
const FLUSHES = ['flushall', 'flushdb', 'swapdb'];

export interface Comparison {
  /** The number of source keys that were compared. */
  keys: number;
  missing: number;
  different: number;
  extra: number;
  /** The first differences. */
  readonly examples: (Difference & { readonly subject: string })[];
  /** Writes and evictions that may have changed a key after it was compared. */
  readonly disturbances: string[];
}

export interface CompareOptions {
  readonly parallel?: number;
  readonly skipsIndexes?: boolean;
  /** Required if the source has search indexes and cannot list their aliases. */
  readonly indexAliases?: readonly string[] | undefined;
  readonly onProgress?: (line: string) => void;
  /** Receives a message about data that cannot be compared. */
  /** Receives the source's keys that differ, before they are compared a second time. */
  readonly repair?: (keys: readonly Key[]) => Promise<void>;
  /** The same for the keys that only the target has. */
  readonly repairExtra?: (keys: readonly Key[]) => Promise<void>;
  /** No other client may write to the target. */
  readonly ownsTarget?: boolean;
}

export interface Observation {
  readonly layout: string;
  readonly source: Activity;
  readonly target: Activity;
  readonly sent: Calls;
  readonly targetPrimaries: readonly History[];
}

export function compareEndpoints(
  source: Endpoint,
  target: Endpoint,
  options: CompareOptions = {},
): Promise<Comparison> {
  return withSides(source, target, (sides) => compareSides(sides, options));
}

export function emptyComparison(): Comparison {
  return { keys: 0, missing: 0, different: 0, extra: 0, examples: [], disturbances: [] };
}

export async function compareSides(sides: Sides, options: CompareOptions): Promise<Comparison> {
  const result = emptyComparison();
  const before = await observe(sides);
  await compareDefinitions(sides, options, result);
  const hasRepaired = await compareKeys(sides, options, result);
  // Without command statistics, repairs are indistinguishable from the writes of other clients.
  if (hasRepaired && before.target.writes === null) {
    const { repair: _repair, repairExtra: _repairExtra, ...readOnly } = options;
    return await compareSides(sides, readOnly);
  }
  const after = await observe(sides);
  if (before.layout !== after.layout) {
    throw new CopyError(
      'slots moved during the comparison, so it may have skipped keys: run it again',
    );
  }
  const ofTarget = targetDisturbances(before, after, options);
  result.disturbances.push(
    ...disturbancesOf('source', before.source, after.source, (writes) => writes),
    ...ofTarget,
  );
  return result;
}

export function targetDisturbances(
  before: Observation,
  after: Observation,
  options: CompareOptions,
): string[] {
  if (lostPrimary(before.targetPrimaries, after.targetPrimaries) !== undefined) {
    throw new CopyError(
      'the target restarted, was replaced or became a replica during the comparison: run the command again',
    );
  }
  const foreign = (writes: Calls): Calls =>
    options.ownsTarget === true
      ? callsBeyond(writes, callsBeyond(after.sent, before.sent))
      : Object.fromEntries(Object.entries(writes).filter(([name]) => FLUSHES.includes(name)));
  return disturbancesOf('target', before.target, after.target, foreign);
}

/** Compares function libraries and search indexes. */
export async function compareDefinitions(
  sides: Sides,
  { skipsIndexes, indexAliases }: CompareOptions,
  result: Comparison,
): Promise<void> {
  for (const [name, difference] of await retrying(sides, () => compareLibraries(sides)))
    record(result, difference, `function library ${quote(name)}`);
  if (skipsIndexes === true) return;
  for (const [name, difference] of await retrying(sides, () => compareIndexes(sides, indexAliases)))
    record(result, difference, `index ${quote(name)}`);
  for (const [name, difference] of await retrying(sides, () => compareDictionaries(sides)))
    record(result, difference, `dictionary ${quote(name)}`);
  const detail =
    'the target cannot read it as suggestions; to accept a sorted set, add --skip-indexes';
  for (const key of await retrying(sides, () => unusableSuggestions(sides)))
    record(result, { kind: 'type', detail }, describeKey(key));
}

/** Returns true if it passed keys to a repair. */
async function compareKeys(
  sides: Sides,
  options: CompareOptions,
  result: Comparison,
): Promise<boolean> {
  const { source, target } = sides;
  let hasRepaired = false;
  const workers = new Workers(sides, options.parallel ?? DEFAULT_PARALLEL);
  // A key that changes or expires between two reads differs only the first time.
  const confirmed = async (
    keys: readonly Key[],
    isExtra: boolean,
    repair: CompareOptions['repair'],
  ): Promise<void> => {
    const suspects = (await differences(workers, keys, isExtra, 0)).map(([key]) => key);
    if (suspects.length > 0 && repair !== undefined) {
      hasRepaired = true;
      await repair(suspects);
    }
    for (const [key, difference] of await differences(
      workers,
      suspects,
      isExtra,
      EXPIRY_TOLERANCE_MS,
    ))
      record(result, difference, describeKey(key));
  };
  for await (const keys of scanKeys(source)) {
    const unproven = await workers.inBatches(keys, (batch) => withoutEqualSmallKeys(sides, batch));
    await confirmed(unproven, false, options.repair);
    result.keys += keys.length;
    options.onProgress?.(`compared ${result.keys} of about ${source.keyCount} keys`);
  }
  for await (const keys of scanKeys(target)) {
    const unknown = await workers.inBatches(keys, (batch) => source.withoutExisting(batch));
    await confirmed(unknown, true, options.repairExtra);
    options.onProgress?.(`scanning the target: ${result.extra} extra keys`);
  }
  return hasRepaired;
}

export function observe(sides: Sides): Promise<Observation> {
  return retrying(sides, async () => {
    await refreshBoth(sides);
    const clients = [sides.source, sides.target];
    await Promise.all(clients.map(checkNoOpenSlot));
    const [source, target] = await Promise.all(clients.map(activityOf));
    const layout = clients.flatMap(({ topology }) => topology.ranges.map(({ last }) => last));
    const { sent, topology } = sides.target;
    return { layout: layout.join(), source, target, sent, targetPrimaries: topology.primaries };
  });
}

/** The keys of a slot that is migrating can be on a node that has no slots yet, and that no scan visits. */
async function checkNoOpenSlot(client: Client): Promise<void> {
  for (const { address } of client.topology.primaries) {
    const nodes = await orNull(client.call(address, 0, ['CLUSTER', 'NODES']));
    const slot = /\[(\d+)->-/.exec(nodes ?? '')?.[1];
    if (slot === undefined) continue;
    throw new CopyError(
      `slot ${slot} of ${client.endpoint.label} is migrating: finish the migration and run the command again`,
    );
  }
}

/** Each scan reports only its own kinds of differences, so that no key is counted twice. */
async function differences(
  workers: Workers,
  keys: readonly Key[],
  isExtra: boolean,
  graceMs: number,
): Promise<(readonly [Key, Difference])[]> {
  const found = await differencesOf(workers, keys, graceMs);
  return found.filter(([, { kind }]) => (kind === 'extra') === isExtra);
}

export async function differencesOf(
  workers: Workers,
  keys: readonly Key[],
  graceMs: number,
): Promise<(readonly [Key, Difference])[]> {
  const found = await workers.mapValues(keys, (key, size) =>
    compareKey(transferOf(workers.sides, key, size, graceMs)),
  );
  return found.flatMap((one, index) => (one === null ? [] : [[keys[index], one] as const]));
}

export function record(result: Comparison, difference: Difference, subject: string): void {
  const { kind } = difference;
  result[kind === 'missing' || kind === 'extra' ? kind : 'different']++;
  if (result.examples.length < MAX_EXAMPLES) result.examples.push({ ...difference, subject });
}
