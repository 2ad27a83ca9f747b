/** Implements CAPTURE, with which tools inspect a change capture and send it the keys that existed before it. */
import { KEY, oneKey, serverCommand } from '#engine/commands/define.ts';
import { helpOf } from '#engine/commands/help.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { CAPTURE_ERRORS } from '#protocol/resp/capture-errors.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { slotOfKey } from '#base/slot.ts';

const SINCE = '7.2.0';

function runStatus({ node, reply }: CommandContext): void {
  reply.bulkText(JSON.stringify(node.captureStatus()));
}

function runEmit({ args, given, keyspace, reply }: CommandContext): void {
  const { captures } = keyspace;
  const wanted = args.text(2);
  const found = captures.active.find(({ name }) => name.text === wanted);
  const key = [given.bytes, given.start(3), given.end(3)] as const;
  if (found === undefined) {
    reply.error(CAPTURE_ERRORS.unknown);
  } else if (found.isCrowded(slotOfKey(...key))) {
    reply.error(CAPTURE_ERRORS.backlog);
  } else {
    keyspace.countsLookUps = false;
    const isCaptured =
      found.matches(...key) &&
      captures.reserved.find(...key) === null &&
      keyspace.findKey(args.bytes, args.start(3), args.end(3), false) !== 'none';
    if (isCaptured) captures.addRead(found);
    reply.integer(isCaptured ? 1 : 0);
  }
}

function runSynced({ args, given, keyspace, reply, session }: CommandContext): void {
  const { captures } = keyspace;
  const key = given.text(2);
  const epoch = args.clampedInteger(3);
  const stream = captures.active
    .flatMap(({ streams }) => streams)
    .find(({ keys }) => keys.stream.text === key);
  if (epoch === undefined) reply.error(ERRORS.notInteger);
  else if (stream === undefined || session.database !== 0) reply.error(CAPTURE_ERRORS.notAStream);
  else if (stream.isCurrent && captures.write(() => stream.markSynced(epoch))) reply.ok();
  else reply.error(CAPTURE_ERRORS.otherEpoch);
}

const status = serverCommand({
  name: 'status',
  arity: 2,
  since: SINCE,
  summary: "Returns the definitions, streams and backlogs of this shard's change captures as JSON.",
  complexity: 'O(N), N = blocks of the streams',
  flags: ['admin', 'noscript'],
  scope: 'whole',
  tips: ['nondeterministic_output', 'request_policy:all_shards'],
  run: runStatus,
});

const emit = serverCommand({
  name: 'emit',
  arity: 4,
  since: SINCE,
  summary: 'Adds an event with the current value of a key to a change capture.',
  complexity: 'O(N), N = size of the value, up to the limit of the capture',
  flags: ['write', 'admin', 'noscript', 'no_multi'],
  keys: [oneKey(3, ['RO', 'access'])],
  ignoresValues: true,
  scope: 'keys',
  arguments: [{ name: 'capture', type: 'string' }, KEY],
  run: runEmit,
});

const synced = serverCommand({
  name: 'synced',
  arity: 4,
  since: SINCE,
  summary: "Marks the end of a backfill in a change capture's stream, if its epoch is unchanged.",
  complexity: 'O(1)',
  flags: ['write', 'admin', 'noscript', 'no_multi'],
  keys: [oneKey(2, ['RW', 'insert'])],
  scope: 'keys',
  arguments: [
    { ...KEY, name: 'stream' },
    { name: 'epoch', type: 'integer' },
  ],
  run: runSynced,
});

const help = helpOf({
  container: 'capture',
  group: 'server',
  since: SINCE,
  categories: [],
  lines: [
    'EMIT <capture> <key>',
    '    Add a read event with the current value of the key.',
    'STATUS',
    "    Return the state of this shard's change captures as JSON.",
    'SYNCED <stream> <epoch>',
    '    Add a synced event if the stream is still in this epoch.',
  ],
});

export const capture = serverCommand({
  name: 'capture',
  arity: -2,
  since: SINCE,
  summary: 'Groups the subcommands for change captures.',
  complexity: 'varies by subcommand',
  flags: [],
  subcommands: [emit, help, status, synced],
});
