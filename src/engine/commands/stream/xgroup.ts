/** Implements XGROUP, which manages the consumer groups of a stream and their consumers. */
import { KEY, oneKey, optionalToken, streamCommand } from '#engine/commands/define.ts';
import { helpOf } from '#engine/commands/help.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { StreamId } from '#storage/data/stream/id.ts';
import { CAPTURE_ERRORS } from '#protocol/resp/capture-errors.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { isCharacter, readId, readOpenId } from './id-argument.ts';
import { findGroup, findStream, isCaptureStream, isTrimmed, skipsEvents } from './replies.ts';
import { mayNameConsumer } from './consumers.ts';

const DOLLAR = 0x24;

/** The ID after which the group reads, and the number of entries up to that ID (-1 if unknown). */
const from = new StreamId();
let entriesRead = -1;
/** MKSTREAM */
let makesStream = false;

/** Parses the options starting at argument 5. Writes an error and returns false if they are invalid. */
function readOptions(context: CommandContext, creating: boolean): boolean {
  const { args, reply } = context;
  entriesRead = -1;
  makesStream = false;
  for (let i = 5; i < args.count; i++) {
    if (creating && args.equalsIgnoreCase(i, 'MKSTREAM')) {
      makesStream = true;
    } else if (i + 1 < args.count && args.equalsIgnoreCase(i, 'ENTRIESREAD')) {
      const count = args.clampedInteger(++i);
      if (count === undefined || count < -1) {
        reply.error(count === undefined ? ERRORS.notInteger : ERRORS.entriesReadNegative);
        return false;
      }
      entriesRead = count;
    } else {
      return refuseSyntax(context);
    }
  }
  return true;
}

function refuseSyntax({ args, reply }: CommandContext): false {
  reply.error(ERRORS.subcommandSyntax(args.text(1), 'XGROUP'));
  return false;
}

/** Looks up the stream in argument 2. Writes an error and returns false if it does not exist. */
function findExistingStream(context: CommandContext): boolean {
  const found = findStream(context, 2);
  if (found === 'none') context.reply.error(ERRORS.groupNeedsKey);
  return found === 'found';
}

/** Like {@link findExistingStream}, but also requires the group in argument 3. */
function findExistingGroup(context: CommandContext): boolean {
  if (!findExistingStream(context)) return false;
  if (findGroup(context, 3)) return true;
  const { given, reply } = context;
  reply.error(ERRORS.noSuchGroup(given.text(3), given.text(2)));
  return false;
}

function runCreate(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  if (!readOptions(context, true)) return;
  const found = makesStream ? findStream(context, 2) : findExistingStream(context) && 'found';
  if (found === false || found === 'refused') return;
  if (args.count > 8) {
    refuseSyntax(context);
    return;
  }
  if (!isCharacter(args, 4, DOLLAR)) {
    if (!readId(context, 4, from) || (found === 'found' && isTrimmed(context, 2, from))) return;
  } else if (found === 'found') {
    from.copyFrom(keyspace.streams.lastId);
  } else {
    from.setLowest();
  }
  const { bytes } = args;
  const key = [args.start(2), args.end(2)] as const;
  const name = [args.start(3), args.end(3)] as const;
  if (!keyspace.streamGroups.create(bytes, ...key, bytes, ...name, from, entriesRead)) {
    reply.error(ERRORS.groupExists);
    return;
  }
  reply.ok();
  raise(context, 'xgroup-create', 2);
}

function runSetId(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  if (!readOptions(context, false) || !findExistingGroup(context)) return;
  if (args.count !== 5 && args.count !== 7) {
    refuseSyntax(context);
    return;
  }
  if (isCharacter(args, 4, DOLLAR)) from.copyFrom(keyspace.streams.lastId);
  else if (!readOpenId(context, 4, from) || isTrimmed(context, 2, from)) return;
  if (skipsEvents(context, 2, from)) return;
  keyspace.streamGroups.setId(args.bytes, args.start(2), args.end(2), from, entriesRead);
  reply.ok();
  raise(context, 'xgroup-setid', 2);
}

function runDestroy(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  if (!findExistingStream(context)) return;
  const isThere = findGroup(context, 3);
  if (isThere) {
    keyspace.streamGroups.destroy(args.bytes, args.start(2), args.end(2));
    raise(context, 'xgroup-destroy', 2);
  }
  reply.integer(isThere ? 1 : 0);
}

function runCreateConsumer(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  if (!findExistingGroup(context)) return;
  const { bytes } = args;
  const key = [args.start(2), args.end(2)] as const;
  const name = [args.start(4), args.end(4)] as const;
  const { streamGroups: groups, nowMs } = keyspace;
  const isNew = groups.createConsumer(bytes, ...key, bytes, ...name, nowMs);
  if (isNew) raise(context, 'xgroup-createconsumer', 2);
  reply.integer(isNew ? 1 : 0);
}

function runDeleteConsumer(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  if (!findExistingGroup(context) || !mayNameConsumer(context, 4)) return;
  const { bytes } = args;
  let pending = 0;
  if (keyspace.streamGroups.findConsumer(bytes, args.start(4), args.end(4))) {
    const hasPending = keyspace.streamGroups.consumerPendingCount > 0;
    if (hasPending && !keyspace.isReplicating && isCaptureStream(context, 2)) {
      reply.error(CAPTURE_ERRORS.pendingEvents);
      return;
    }
    pending = keyspace.streamGroups.deleteConsumer(bytes, args.start(2), args.end(2));
    raise(context, 'xgroup-delconsumer', 2);
  }
  reply.integer(pending);
}

const create = streamCommand({
  name: 'create',
  arity: -5,
  since: '5.0.0',
  summary: 'Creates a consumer group that reads a stream after a given ID.',
  complexity: 'O(1)',
  flags: ['write', 'denyoom'],
  keys: [oneKey(2, ['RW', 'insert'])],
  arguments: [
    KEY,
    { name: 'group', type: 'string' },
    {
      name: 'id-selector',
      type: 'oneof',
      arguments: [
        { name: 'id', type: 'string' },
        { name: 'new-id', type: 'pure-token', token: '$' },
      ],
    },
    optionalToken('MKSTREAM'),
    {
      name: 'entriesread',
      type: 'integer',
      token: 'ENTRIESREAD',
      displayText: 'entries-read',
      flags: ['optional'],
    },
  ],
  run: runCreate,
});

const createConsumer = streamCommand({
  name: 'createconsumer',
  arity: 5,
  since: '6.2.0',
  summary: 'Adds a consumer to a consumer group.',
  complexity: 'O(1)',
  flags: ['write', 'denyoom'],
  keys: [oneKey(2, ['RW', 'insert'])],
  arguments: [KEY, { name: 'group', type: 'string' }, { name: 'consumer', type: 'string' }],
  run: runCreateConsumer,
});

const deleteConsumer = streamCommand({
  name: 'delconsumer',
  arity: 5,
  since: '5.0.0',
  summary: 'Removes a consumer from a group and discards its pending list.',
  complexity: 'O(N*log(M)), N = pending entries of the consumer, M = pending entries of the group',
  flags: ['write'],
  keys: [oneKey(2, ['RW', 'delete'])],
  arguments: [KEY, { name: 'group', type: 'string' }, { name: 'consumer', type: 'string' }],
  run: runDeleteConsumer,
});

const destroy = streamCommand({
  name: 'destroy',
  arity: 4,
  since: '5.0.0',
  summary: 'Deletes a consumer group and its pending list.',
  complexity: 'O(N), N = pending entries',
  flags: ['write'],
  keys: [oneKey(2, ['RW', 'delete'])],
  arguments: [KEY, { name: 'group', type: 'string' }],
  run: runDestroy,
});

const setId = streamCommand({
  name: 'setid',
  arity: -5,
  since: '5.0.0',
  summary: 'Sets the ID after which a consumer group continues reading.',
  complexity: 'O(1)',
  flags: ['write'],
  keys: [oneKey(2, ['RW', 'update'])],
  arguments: [
    KEY,
    { name: 'group', type: 'string' },
    {
      name: 'id-selector',
      type: 'oneof',
      arguments: [
        { name: 'id', type: 'string' },
        { name: 'new-id', type: 'pure-token', token: '$' },
      ],
    },
    {
      name: 'entriesread',
      type: 'integer',
      token: 'ENTRIESREAD',
      displayText: 'entries-read',
      flags: ['optional'],
    },
  ],
  run: runSetId,
});

const help = helpOf({
  container: 'xgroup',
  group: 'stream',
  since: '5.0.0',
  categories: ['stream'],
  lines: [
    'CREATE <key> <groupname> <id|$> [option]',
    '    Create a group that reads the entries after this ID ($ is the last ID). Options:',
    '    * MKSTREAM',
    '      Create an empty stream if the key does not exist.',
    '    * ENTRIESREAD entries_read',
    '      Set the number of entries up to the ID.',
    'CREATECONSUMER <key> <groupname> <consumer>',
    '    Add a consumer to the group.',
    'DELCONSUMER <key> <groupname> <consumer>',
    '    Remove the consumer from the group and discard its pending list.',
    'DESTROY <key> <groupname>',
    '    Delete the group and its pending list.',
    'SETID <key> <groupname> <id|$> [ENTRIESREAD entries_read]',
    '    Set the ID after which the group continues reading.',
  ],
});

export const xgroup = streamCommand({
  name: 'xgroup',
  arity: -2,
  since: '5.0.0',
  summary: "Groups the subcommands that manage a stream's consumer groups.",
  complexity: 'varies by subcommand',
  flags: [],
  categories: [],
  keys: [],
  scope: 'none',
  subcommands: [create, createConsumer, deleteConsumer, destroy, help, setId],
});
