/** Implements OBJECT, which reports a key's encoding, access statistics and reference count. */
import { genericCommand, KEY, oneKey } from '#engine/commands/define.ts';
import { helpOf } from '#engine/commands/help.ts';
import { isAtLeast } from '#base/engine-version.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { parseInt64 } from '#protocol/resp/number.ts';

/** Redis shares one object for each integer below this limit and reports a fixed reference count for it. */
const SHARED_INTEGERS = 10_000;
const SHARED_REFERENCES = 2 ** 31 - 1;
/** Looks up the key in argument 2. Writes a null reply and returns false if it does not exist. */
function findObject(context: CommandContext): boolean {
  const { args, keyspace } = context;
  return countLookUp(context, keyspace.peek(args.bytes, args.start(2), args.end(2)) !== 'none');
}

/** Like {@link findObject}, but finds only the key's access statistics, which need no cold value. */
function findAccess(context: CommandContext): boolean {
  const { args, keyspace } = context;
  return countLookUp(context, keyspace.peekAccess(args.bytes, args.start(2), args.end(2)));
}

/** Unlike in other commands, a miss raises no keyspace event. */
function countLookUp({ keyspace, reply }: CommandContext, exists: boolean): boolean {
  if (exists) {
    keyspace.statistics.hits++;
    return true;
  }
  keyspace.statistics.misses++;
  reply.null();
  return false;
}

function runEncoding(context: CommandContext): void {
  if (!findObject(context)) return;
  const { args, keyspace, node, reply } = context;
  const name = keyspace.encodingName();
  // Without HPEXPIRETIME, nothing else reveals the field expiry of a hash that is too large for DUMP.
  const isMarked =
    name === 'hashtable' &&
    !isAtLeast(node.engine.version, '7.3') &&
    keyspace.peek(args.bytes, args.start(2), args.end(2)) === 'hash' &&
    keyspace.hashes.fieldsExpire;
  reply.bulkLatin1(isMarked ? 'hashtableex' : name);
}

function runReferenceCount(context: CommandContext): void {
  const { keyspace, reply } = context;
  if (!findObject(context)) return;
  let isShared = false;
  if (keyspace.encodingName() === 'int') {
    const { bytes, start, end } = keyspace.value;
    const value = parseInt64(bytes, start, end) ?? -1;
    isShared = value >= 0 && value < SHARED_INTEGERS;
  }
  reply.integer(isShared ? SHARED_REFERENCES : 1);
}

function runIdleTime(context: CommandContext): void {
  const { keyspace, reply } = context;
  if (!findAccess(context)) return;
  if (keyspace.isLfu) {
    reply.error(ERRORS.lfuPolicy);
    return;
  }
  const nowSeconds = Math.floor(keyspace.nowMs / 1000);
  reply.integer(Math.max(0, nowSeconds - keyspace.accessedAtSeconds));
}

function runFrequency(context: CommandContext): void {
  const { keyspace, reply } = context;
  if (!findAccess(context)) return;
  if (keyspace.isLfu) reply.integer(keyspace.accessCount);
  else reply.error(ERRORS.noLfuPolicy);
}

const encoding = genericCommand({
  name: 'encoding',
  arity: 3,
  since: '2.2.3',
  summary: 'Returns the name of the encoding that Redis would use for a value.',
  complexity: 'O(1)',
  flags: ['readonly'],
  keys: [oneKey(2, ['RO'])],
  arguments: [KEY],
  tips: ['nondeterministic_output'],
  run: runEncoding,
});

const frequency = genericCommand({
  name: 'freq',
  arity: 3,
  since: '4.0.0',
  summary:
    'Returns the logarithmic access counter of a key, from 0 to 255. Requires an LFU eviction policy.',
  complexity: 'O(1)',
  flags: ['readonly'],
  keys: [oneKey(2, ['RO'])],
  arguments: [KEY],
  tips: ['nondeterministic_output'],
  ignoresValues: true,
  run: runFrequency,
});

const idleTime = genericCommand({
  name: 'idletime',
  arity: 3,
  since: '2.2.3',
  summary:
    'Returns the seconds since a key was last accessed. Not available with an LFU eviction policy.',
  complexity: 'O(1)',
  flags: ['readonly'],
  keys: [oneKey(2, ['RO'])],
  arguments: [KEY],
  tips: ['nondeterministic_output'],
  ignoresValues: true,
  run: runIdleTime,
});

const referenceCount = genericCommand({
  name: 'refcount',
  arity: 3,
  since: '2.2.3',
  summary:
    'Returns the reference count that Redis would report: 1, or 2147483647 for a small integer.',
  complexity: 'O(1)',
  flags: ['readonly'],
  keys: [oneKey(2, ['RO'])],
  arguments: [KEY],
  tips: ['nondeterministic_output'],
  run: runReferenceCount,
});

const help = helpOf({
  container: 'object',
  group: 'generic',
  since: '6.2.0',
  categories: ['keyspace'],
  lines: [
    'ENCODING <key>',
    '    Return the name of the encoding that Redis would use for the value.',
    'FREQ <key>',
    '    Return the access counter of the key, from 0 to 255. Requires an LFU policy.',
    'IDLETIME <key>',
    '    Return the seconds since the key was last accessed.',
    'REFCOUNT <key>',
    '    Return the reference count: 1, or 2147483647 for a small integer.',
  ],
});

export const object = genericCommand({
  name: 'object',
  arity: -2,
  since: '2.2.3',
  summary: 'Inspects the encoding and access statistics of a key.',
  complexity: 'varies by subcommand',
  flags: [],
  categories: [],
  keys: [],
  scope: 'none',
  subcommands: [encoding, frequency, help, idleTime, referenceCount],
});
