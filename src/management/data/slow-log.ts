/** Merges the slow logs of a cluster's data members, and reports the members that could not be read. */
import { errorMessage } from '#kube/errors.ts';
import { ManagementError } from '#management/errors.ts';
import { formatCommand } from '#management/model/data/command-rules.ts';
import { bytesOf, itemsOf, type Reply, textOf } from '#management/model/data/reply.ts';
import type { SlowCommand, SlowLog } from '#management/model/data/views.ts';
import { type DataClient, successful } from './client.ts';

const ENTRIES_PER_MEMBER = 128;
const MAX_ENTRIES = 500;
const CONCURRENT_MEMBERS = 16;
const TIME_BUDGET_MS = 8000;

/** Reads all shards if `shard` is ''. Rejects if no member can be read. */
export async function readSlowLog(client: DataClient, shard: string): Promise<SlowLog> {
  const shards = shard === '' ? client.shards : [client.shardOf({ shard })];
  const members = shards.flatMap((one) => one.members);
  const queue = members.values();
  const deadlineMs = performance.now() + TIME_BUDGET_MS;
  const unread: { member: string; reason: string }[] = [];
  let commands: SlowCommand[] = [];
  const work = async (): Promise<void> => {
    for (const member of queue) {
      try {
        const entries = await readMember(client, member, deadlineMs);
        commands = [...commands, ...entries].sort(newestFirst).slice(0, MAX_ENTRIES);
      } catch (error) {
        unread.push({ member, reason: errorMessage(error) });
      }
    }
  };
  await Promise.all(Array.from({ length: CONCURRENT_MEMBERS }, work));
  if (unread.length > 0 && unread.length === members.length) {
    throw new ManagementError('unavailable', `Cannot read the slow log: ${unread[0].reason}`);
  }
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
