/**
 * Measures the hot keys of all data members with HOTKEYS, and adds up the members of each shard. Each measurement has a
 * duration, so it also ends if the caller disappears. If a member already measures, its current results are used.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { ManagementError } from '#management/errors.ts';
import {
  excerptOf,
  itemsOf,
  mapOf,
  type Reply,
  rowsOf,
  textOf,
} from '#management/model/data/reply.ts';
import type { HotKeys, RankedKey } from '#management/model/data/views.ts';
import { type DataClient, successful } from './client.ts';
import { readEach } from './each-member.ts';

export const HOT_KEY_SECONDS = 5;
const SHOWN_KEYS = 10;
/** A key can be hot in its shard without leading on any one member. */
const KEYS_PER_MEMBER = 64;
const SUBJECT = 'the hot keys';

type Report = ReadonlyMap<string, Reply>;

export async function measureHotKeys(
  client: DataClient,
  seconds = HOT_KEY_SECONDS,
): Promise<HotKeys> {
  const shards = new Map(
    client.shards.flatMap(({ name, members }) => members.map((member) => [member, name])),
  );
  const started: string[] = [];
  const notStarted = await readEach([...shards.keys()], SUBJECT, async (member) => {
    await start(client, member, seconds);
    started.push(member);
  });
  await delay(1000 * seconds);
  const reports: (readonly [shard: string, report: Report])[] = [];
  const lost = await readEach(started, SUBJECT, async (member) => {
    const report = await reportOf(client, member);
    if (
      !report.has('by-cpu-time-us') ||
      !report.has('by-net-bytes') ||
      report.has('all-commands-selected-slots-us')
    ) {
      throw new ManagementError(
        'unavailable',
        'the member has restarted, or another client uses HOTKEYS with other options',
      );
    }
    reports.push([shards.get(member) ?? '', report]);
  });
  return {
    byCpu: ranked(reports, 'by-cpu-time-us'),
    byNetwork: ranked(reports, 'by-net-bytes'),
    unread: [...notStarted, ...lost],
  };
}

async function start(client: DataClient, member: string, seconds: number): Promise<void> {
  const options = ['METRICS', 2, 'CPU', 'NET', 'COUNT', KEYS_PER_MEMBER, 'DURATION', seconds];
  const reply = await client.inspect(member, ['HOTKEYS', 'START', ...options]);
  if (reply.kind !== 'error') return;
  if (textOf((await reportOf(client, member)).get('tracking-active')) !== '1') successful(reply);
}

async function reportOf(client: DataClient, member: string): Promise<Report> {
  return mapOf(itemsOf(successful(await client.inspect(member, ['HOTKEYS', 'GET']))).at(0));
}

function ranked(reports: readonly (readonly [string, Report])[], list: string): RankedKey[] {
  const keys = new Map<string, RankedKey>();
  for (const [shard, report] of reports) {
    const numberOf = (field: string): number => Number(textOf(report.get(field)));
    const perSecond =
      (1000 * numberOf('sample-ratio')) / Math.max(1, numberOf('collection-duration-ms'));
    for (const [name, total] of rowsOf(report.get(list), 2)) {
      const id = `${shard}/${textOf(name)}`;
      const amount = (keys.get(id)?.amount ?? 0) + perSecond * Number(textOf(total));
      keys.set(id, { name: excerptOf(name), shard, amount });
    }
  }
  return [...keys.values()]
    .sort((a, b) => b.amount - a.amount)
    .slice(0, SHOWN_KEYS)
    .map((key) => ({ ...key, amount: Math.ceil(key.amount) }));
}
