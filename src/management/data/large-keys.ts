/**
 * Finds the largest keys of all shards with SCAN and MEMORY USAGE, within a time limit. It reports only keys that the
 * user may measure, which requires permission to read them.
 */
import {
  bytesOf,
  errorCodeOf,
  excerptOf,
  itemsOf,
  omittedOf,
  type Reply,
  textOf,
} from '#management/model/data/reply.ts';
import type { LargeKeys, RankedKey } from '#management/model/data/views.ts';
import { type DataClient, successful } from './client.ts';
import { readEach } from './each-member.ts';

export const LARGE_KEY_SECONDS = 10;
const SHOWN_KEYS = 10;
/** Keeps each request short, because it delays the member's other clients. */
const SCAN_COUNT = 200;
const START = '0';

interface Findings {
  keys: RankedKey[];
  measured: number;
  isComplete: boolean;
  /** The last refusal of MEMORY USAGE by the ACL. */
  denial: Reply | null;
}

export async function findLargeKeys(
  client: DataClient,
  seconds = LARGE_KEY_SECONDS,
): Promise<LargeKeys> {
  const deadlineMs = performance.now() + 1000 * seconds;
  const shards = new Map(
    client.shards
      .filter(({ slots }) => slots.length > 0)
      .map(({ name, members }) => [members[0], name]),
  );
  const found: Findings = { keys: [], measured: 0, isComplete: true, denial: null };
  const unread = await readEach([...shards.keys()], 'the sizes of keys', async (primary) => {
    let position = START;
    do position = await measurePage(client, shards.get(primary) ?? '', position, found);
    while (position !== START && performance.now() < deadlineMs);
    if (position !== START) found.isComplete = false;
  });
  const { keys, measured, isComplete, denial } = found;
  if (measured === 0 && denial !== null) successful(denial);
  return { keys, measured, isComplete: isComplete && unread.length === 0, unread };
}

/** Returns the next position of the scan. */
async function measurePage(
  client: DataClient,
  shard: string,
  position: string,
  found: Findings,
): Promise<string> {
  const { reply, member } = await client.send({ shard }, ['SCAN', position, 'COUNT', SCAN_COUNT]);
  const [next, page] = itemsOf(successful(reply));
  const names = itemsOf(page).filter((name) => omittedOf(name) === 0);
  const commands = names.map((name) => ['MEMORY', 'USAGE', bytesOf(name)]);
  const sizes = commands.length === 0 ? [] : await client.pipeline(member, commands);
  if (omittedOf(page) > 0 || names.length < itemsOf(page).length) found.isComplete = false;
  // SCAN can return a key twice.
  const keys = new Map(found.keys.map((key) => [key.name.text, key]));
  for (const [at, size] of sizes.entries()) {
    if (size.kind === 'error') found.isComplete = false;
    if (errorCodeOf(size) === 'NOPERM') found.denial = size;
    if (size.kind !== 'integer') continue;
    const name = excerptOf(names[at]);
    keys.set(name.text, { name, shard, amount: Number(size.text) });
    found.measured++;
  }
  found.keys = [...keys.values()].sort((a, b) => b.amount - a.amount).slice(0, SHOWN_KEYS);
  return textOf(next);
}
