/** Compares all keys and function libraries of two sides by their logical value. It sends only reads. */
import { escapeBytes } from '#management/model/data/escapes.ts';
import { type Key, refreshBoth, retrying, type Sides, withSides } from './client/client.ts';
import type { Endpoint } from './client/endpoint.ts';
import { CopyError } from './errors.ts';
import { compareLibraries } from './functions.ts';
import { DEFAULT_PARALLEL, scanKeys } from './scan.ts';
import { compareKey, type DifferenceKind, isAbsent, transferOf } from './values/key.ts';
import { Workers } from './workers.ts';

const MAX_EXAMPLES = 100;
const MAX_NAME_BYTES = 200;

export interface Comparison {
  /** The number of source keys that were compared. */
  keys: number;
  missing: number;
  different: number;
  extra: number;
  /** The first differences. Empty if the sides are equal. */
  readonly examples: { readonly kind: DifferenceKind; readonly subject: string }[];
}

export interface CompareOptions {
  readonly parallel?: number;
  readonly onProgress?: (line: string) => void;
  /** Receives differing keys before they are compared a second time. */
  readonly repair?: (keys: readonly Key[]) => Promise<void>;
}

export function compareEndpoints(
  source: Endpoint,
  target: Endpoint,
  options: CompareOptions = {},
): Promise<Comparison> {
  return withSides(source, target, (sides) => compareSides(sides, options));
}

export async function compareSides(sides: Sides, options: CompareOptions): Promise<Comparison> {
  const { source, target } = sides;
  const workers = new Workers(sides, options.parallel ?? DEFAULT_PARALLEL);
  const result: Comparison = { keys: 0, missing: 0, different: 0, extra: 0, examples: [] };
  const layout = await slotLayout(sides);
  for (const [name, kind] of await retrying(sides, () => compareLibraries(sides))) {
    record(result, kind, `function library ${quote(name)}`);
  }
  for await (const keys of scanKeys(sides, source)) {
    // A key that expires between the two reads differs only the first time.
    const suspects = (await differences(workers, keys)).map(([key]) => key);
    await options.repair?.(suspects);
    for (const [key, kind] of await differences(workers, suspects)) {
      if (kind !== 'extra') record(result, kind, describeKey(key));
    }
    result.keys += keys.length;
    options.onProgress?.(`compared ${result.keys} of about ${source.keyCount} keys`);
  }
  const isExtra = async (key: Key): Promise<boolean> =>
    (await isAbsent(source.key(key))) && !(await isAbsent(target.key(key)));
  for await (const keys of scanKeys(sides, target)) {
    for (const key of await workers.filter(keys, isExtra))
      record(result, 'extra', describeKey(key));
    options.onProgress?.(`scanning the target: ${result.extra} extra keys`);
  }
  if (layout !== (await slotLayout(sides))) {
    throw new CopyError(
      'slots moved during the comparison, so it may have skipped keys: run it again',
    );
  }
  return result;
}

async function slotLayout(sides: Sides): Promise<string> {
  await retrying(sides, () => refreshBoth(sides));
  return [sides.source, sides.target]
    .flatMap(({ topology }) => topology.ranges.map(({ last }) => last))
    .join();
}

async function differences(
  workers: Workers,
  keys: readonly Key[],
): Promise<(readonly [Key, DifferenceKind])[]> {
  const kinds = await workers.mapValues(keys, (key, size) =>
    compareKey(transferOf(workers.sides, key, size)),
  );
  return kinds.flatMap((kind, index) => (kind === null ? [] : [[keys[index], kind] as const]));
}

function record(result: Comparison, kind: DifferenceKind, subject: string): void {
  result[kind === 'missing' || kind === 'extra' ? kind : 'different']++;
  if (result.examples.length < MAX_EXAMPLES) result.examples.push({ kind, subject });
}

function quote(name: string): string {
  const start = escapeBytes(Buffer.from(name.slice(0, MAX_NAME_BYTES), 'latin1'));
  return `"${start}"${name.length > MAX_NAME_BYTES ? '…' : ''}`;
}

export function describeKey({ database, name }: Key): string {
  return `key ${quote(name)} in database ${database}`;
}
