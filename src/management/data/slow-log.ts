/** Merges the slow logs of a cluster's data members, and reports the members that could not be read. */
import { ManagementError } from '#management/errors.ts';
import { formatCommand } from '#management/model/data/command-rules.ts';
import { bytesOf, itemsOf, type Reply, textOf } from '#management/model/data/reply.ts';
import type { SlowCommand, SlowLog } from '#management/model/data/views.ts';
import { type DataClient, successful } from './client.ts';
import { readEach } from './each-member.ts';

const ENTRIES_PER_MEMBER = 128;
const MAX_ENTRIES = 500;
const TIME_BUDGET_MS = 8000;

/** Reads all shards if `shard` is ''. Rejects if no member can be read. */
export async function readSlowLog(client: DataClient, shard: string): Promise<SlowLog> {
  const shards = shard === '' ? client.shards : [client.shardOf({ shard })];
  const members = shards.flatMap((one) => one.members);
  const deadlineMs = performance.now() + TIME_BUDGET_MS;
  let commands: SlowCommand[] = [];
  const unread = await readEach(members, 'the slow log', async (member) => {
    const entries = await readMember(client, member, deadlineMs);
    commands = [...commands, ...entries].sort(newestFirst).slice(0, MAX_ENTRIES);
  });
  return { commands, unread };
}

async function readMember(
  client: DataClient,
  member: string,
  deadlineMs: number,
): Promise<SlowCommand[]> {
  if (performance.now() > deadlineMs) {
    throw new ManagementError('timeout', 'the time limit was reached; choose a single shard');
  }
  const reply = await client.inspect(member, ['SLOWLOG', 'GET', ENTRIES_PER_MEMBER]);
  return itemsOf(successful(reply)).map((entry) => commandOf(entry, member));
}

function commandOf(entry: Reply, member: string): SlowCommand {
  const [, seconds, duration, words, address, clientName] = itemsOf(entry);
  return {
    member,
    time: new Date(1000 * Number(textOf(seconds))).toISOString(),
    durationUs: Number(textOf(duration)),
    command: formatCommand(itemsOf(words).map(bytesOf)),
    client: `${textOf(address)} ${textOf(clientName)}`.trim(),
  };
}

function newestFirst(a: SlowCommand, b: SlowCommand): number {
  return b.time.localeCompare(a.time) || a.member.localeCompare(b.member);
}
