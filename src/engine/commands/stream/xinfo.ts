/** Implements XINFO, which reports the state of a stream, its consumer groups and their consumers. */
import { isAtLeast } from '#base/engine-version.ts';
import { reportedDeliveryCount } from '#storage/data/stream/delivery.ts';
import { KEY, oneKey, pureToken, streamCommand } from '#engine/commands/define.ts';
import { helpOf } from '#engine/commands/help.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { HIGHEST, LOWEST } from '#storage/data/stream/id.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { countsTrimmed, replyOwner } from './consumers.ts';
import { replyId } from './id-argument.ts';
import { findGroup, findStream, replyEntries, replyEntry } from './replies.ts';

/** The default number of entries that FULL shows for the stream and for each pending list. */
const DEFAULT_COUNT = 10;

/** Looks up the stream in argument 2. Writes an error and returns false if it does not exist. */
function findShown(context: CommandContext): boolean {
  const found = findStream(context, 2);
  if (found === 'none') context.reply.error(ERRORS.noSuchKey);
  return found === 'found';
}

function runStream(context: CommandContext): void {
  const { args } = context;
  if (!findShown(context)) return;
  if (args.count === 3) {
    context.reply.map(10);
    replyCounters(context);
    replyEdges(context);
    return;
  }
  const isFull =
    args.equalsIgnoreCase(3, 'FULL') &&
    (args.count === 4 || (args.count === 6 && args.equalsIgnoreCase(4, 'COUNT')));
  if (!isFull) {
    context.reply.error(ERRORS.subcommandSyntax(args.text(1), 'XINFO'));
    return;
  }
  const count = args.count === 6 ? args.clampedInteger(5) : DEFAULT_COUNT;
  if (count === undefined) {
    context.reply.error(ERRORS.notInteger);
    return;
  }
  replyAll(context, count < 0 ? DEFAULT_COUNT : count || Number.MAX_SAFE_INTEGER);
}

/** Writes the first seven fields of the current stream. */
function replyCounters({ keyspace, reply }: CommandContext): void {
  const { streams } = keyspace;
  reply.bulkLatin1('length');
  reply.integer(streams.length);
  reply.bulkLatin1('radix-tree-keys');
  reply.integer(streams.nodeCount);
  reply.bulkLatin1('radix-tree-nodes');
  reply.integer(streams.radixNodeCount);
  reply.bulkLatin1('last-generated-id');
  replyId(reply, streams.lastId);
  reply.bulkLatin1('max-deleted-entry-id');
  replyId(reply, streams.maxDeletedId);
  reply.bulkLatin1('entries-added');
  reply.integer(streams.entriesAdded);
  reply.bulkLatin1('recorded-first-entry-id');
  replyId(reply, streams.seek(LOWEST) ? streams.id : LOWEST);
}

function replyEdges(context: CommandContext): void {
  const { keyspace, reply } = context;
  const { streams, streamGroups } = keyspace;
  reply.bulkLatin1('groups');
  reply.integer(streamGroups.count);
  reply.bulkLatin1('first-entry');
  if (streams.seek(LOWEST)) replyEntry(context);
  else reply.null();
  reply.bulkLatin1('last-entry');
  if (streams.seekBack(HIGHEST)) replyEntry(context);
  else reply.null();
}

/** Writes the FULL reply, with up to `most` entries for the stream and for each pending list. */
function replyAll(context: CommandContext, most: number): void {
  const { keyspace, reply } = context;
  const { streamGroups: groups } = keyspace;
  reply.map(9);
  replyCounters(context);
  reply.bulkLatin1('entries');
  replyEntries(context, LOWEST, HIGHEST, most);
  reply.bulkLatin1('groups');
  reply.array(groups.count);
  for (let isThere = groups.first(); isThere; isThere = groups.next()) {
    reply.map(7);
    reply.bulkLatin1('name');
    reply.bulkRange(groups.name);
    replyProgress(context);
    reply.bulkLatin1('pel-count');
    reply.integer(groups.pendingCount);
    reply.bulkLatin1('pending');
    replyPending(context, Math.min(most, groups.pendingCount), false);
    reply.bulkLatin1('consumers');
    reply.array(groups.consumerCount);
    for (let isOne = groups.firstConsumer(); isOne; isOne = groups.nextConsumer()) {
      reply.map(5);
      reply.bulkLatin1('name');
      reply.bulkRange(groups.consumerName);
      reply.bulkLatin1('seen-time');
      reply.integer(groups.seenAtMs);
      reply.bulkLatin1('active-time');
      reply.integer(groups.activeAtMs);
      reply.bulkLatin1('pel-count');
      reply.integer(groups.consumerPendingCount);
      reply.bulkLatin1('pending');
      replyPending(context, Math.min(most, groups.consumerPendingCount), true);
    }
  }
}

/** Writes how far the current group has read. */
function replyProgress(context: CommandContext): void {
  const { keyspace, reply } = context;
  const groups = keyspace.streamGroups;
  reply.bulkLatin1('last-delivered-id');
  replyId(reply, groups.lastDeliveredId);
  reply.bulkLatin1('entries-read');
  if (groups.entriesRead < 0) reply.null();
  else reply.integer(groups.entriesRead);
  reply.bulkLatin1('lag');
  const lag = groups.lag(countsTrimmed(context), !isAtLeast(context.node.engine.version, '7.3'));
  if (Number.isNaN(lag)) reply.null();
  else reply.integer(lag);
}

/** Writes the first `count` pending entries of the current group or consumer. */
function replyPending(context: CommandContext, count: number, ofConsumer: boolean): void {
  const { keyspace, reply } = context;
  const groups = keyspace.streamGroups;
  reply.array(count);
  for (let left = count; left > 0; left--) {
    if (left === count) groups.seekPending(LOWEST, ofConsumer);
    else groups.nextPending();
    reply.array(ofConsumer ? 3 : 4);
    replyId(reply, groups.pendingId);
    if (!ofConsumer) replyOwner(context);
    reply.integer(groups.deliveredAtMs);
    reply.integer(reportedDeliveryCount(groups.deliveryCount));
  }
}

function runGroups(context: CommandContext): void {
  const { keyspace, reply } = context;
  if (!findShown(context)) return;
  const groups = keyspace.streamGroups;
  reply.array(groups.count);
  for (let isThere = groups.first(); isThere; isThere = groups.next()) {
    reply.map(6);
    reply.bulkLatin1('name');
    reply.bulkRange(groups.name);
    reply.bulkLatin1('consumers');
    reply.integer(groups.consumerCount);
    reply.bulkLatin1('pending');
    reply.integer(groups.pendingCount);
    replyProgress(context);
  }
}

function runConsumers(context: CommandContext): void {
  const { given, keyspace, reply } = context;
  if (!findShown(context)) return;
  if (!findGroup(context, 3)) {
    reply.error(ERRORS.noSuchGroup(given.text(3), given.text(2)));
    return;
  }
  const { streamGroups: groups, nowMs } = keyspace;
  reply.array(groups.consumerCount);
  for (let isThere = groups.firstConsumer(); isThere; isThere = groups.nextConsumer()) {
    reply.map(4);
    reply.bulkLatin1('name');
    reply.bulkRange(groups.consumerName);
    reply.bulkLatin1('pending');
    reply.integer(groups.consumerPendingCount);
    reply.bulkLatin1('idle');
    reply.integer(Math.max(0, nowMs - groups.seenAtMs));
    reply.bulkLatin1('inactive');
    reply.integer(groups.activeAtMs < 0 ? -1 : nowMs - groups.activeAtMs);
  }
}

const consumers = streamCommand({
  name: 'consumers',
  arity: 4,
  since: '5.0.0',
  summary: 'Lists the consumers of a group with their pending counts and idle times.',
  complexity: 'O(N), N = consumers',
  flags: ['readonly'],
  keys: [oneKey(2, ['RO', 'access'])],
  arguments: [KEY, { name: 'group', type: 'string' }],
  tips: ['nondeterministic_output'],
  run: runConsumers,
});

const groups = streamCommand({
  name: 'groups',
  arity: 3,
  since: '5.0.0',
  summary: 'Lists the consumer groups of a stream with their progress.',
  complexity: 'O(N), N = groups',
  flags: ['readonly'],
  keys: [oneKey(2, ['RO', 'access'])],
  arguments: [KEY],
  run: runGroups,
});

const stream = streamCommand({
  name: 'stream',
  arity: -3,
  since: '5.0.0',
  summary:
    'Returns the counters of a stream, and with FULL also its entries, groups and pending entries.',
  complexity: 'O(1); with FULL O(N), N = items returned',
  flags: ['readonly'],
  keys: [oneKey(2, ['RO', 'access'])],
  arguments: [
    KEY,
    {
      name: 'full-block',
      type: 'block',
      flags: ['optional'],
      arguments: [
        pureToken('FULL'),
        { name: 'count', type: 'integer', token: 'COUNT', flags: ['optional'] },
      ],
    },
  ],
  run: runStream,
});

const help = helpOf({
  container: 'xinfo',
  group: 'stream',
  since: '5.0.0',
  categories: ['stream'],
  lines: [
    'CONSUMERS <key> <groupname>',
    '    List the consumers of the group.',
    'GROUPS <key>',
    '    List the consumer groups of the stream.',
    'STREAM <key> [FULL [COUNT <count>]',
    '    Return the counters of the stream, and with FULL also its entries and groups.',
  ],
});

export const xinfo = streamCommand({
  name: 'xinfo',
  arity: -2,
  since: '5.0.0',
  summary: 'Groups the subcommands that inspect a stream and its consumer groups.',
  complexity: 'varies by subcommand',
  flags: [],
  categories: [],
  keys: [],
  scope: 'none',
  subcommands: [consumers, groups, help, stream],
});
