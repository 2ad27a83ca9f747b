/**
 * Implements DEBUG, which is available only with the process option `enable-test-commands`. Test suites written for
 * Redis use it to inspect values, to sleep and to rebuild the keyspace from the log. Subcommands for Redis internals
 * that Holdfast does not have are accepted and do nothing.
 */
import { fromLatin1 } from '#base/bytes.ts';
import { globMatches } from '#base/glob.ts';
import { serverCommand } from '#engine/commands/define.ts';
import { writeHelp } from '#engine/commands/help.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { storedNameIn } from '#storage/keyspace/databases.ts';
import type { KeyType } from '#storage/keyspace/keyspace.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import type { ReplyWriter } from '#protocol/resp/reply.ts';
import { replyOfType } from './debug-protocol.ts';
import { NO_DIGEST, valueDigest } from './value-digest.ts';

/** The maximum number of keys that one POPULATE creates, and the maximum size of each value. */
const MAX_KEYS = 10_000_000;
const MAX_VALUE_BYTES = 2 ** 29;

interface Subcommand {
  /** The argument syntax that HELP shows after the name. */
  readonly usage: string;
  readonly description: string;
  /** The minimum and maximum number of arguments, including DEBUG and the subcommand name. */
  readonly arguments: readonly [number, number];
  readonly run: (context: CommandContext) => void;
}

/** Returns a subcommand that only replies OK, for a Redis internal that Holdfast does not have. */
function noOpSubcommand(usage: string, least: number, most = least): Subcommand {
  const run = ({ reply }: CommandContext): void => reply.ok();
  return { usage, description: 'Has no effect in Holdfast.', arguments: [least, most], run };
}

const SUBCOMMANDS: Readonly<Record<string, Subcommand>> = {
  'aof-flush-sleep': noOpSubcommand('<microsec>', 3),
  'change-repl-id': noOpSubcommand('', 2),
  'config-rewrite-force-all': noOpSubcommand('', 2),
  'delay-rdb-client-free-seconds': noOpSubcommand('<seconds>', 3),
  'dict-resizing': noOpSubcommand('<0|1>', 3),
  digest: {
    usage: '',
    description: 'Return a digest of all keys and values.',
    arguments: [2, 2],
    run: replyDigest,
  },
  'digest-value': {
    usage: '<key> [<key> ...]',
    description: 'Return a digest of each value.',
    arguments: [2, Infinity],
    run: replyValueDigests,
  },
  error: {
    usage: '<string>',
    description: 'Reply with the given error.',
    arguments: [3, 3],
    run: ({ args, reply }) => reply.error(args.text(2)),
  },
  htstats: { ...noOpSubcommand('<dbid> [full]', 3, 4), run: noTableStatistics },
  'htstats-key': { ...noOpSubcommand('<key> [full]', 3, 4), run: noTableStatistics },
  jmap: noOpSubcommand('[<file>]', 2, 3),
  leak: noOpSubcommand('<string>', 3),
  listpack: { ...noOpSubcommand('<key>', 3), run: printNothing },
  loadaof: {
    usage: '',
    description: 'Rebuild the keyspace from the log.',
    arguments: [2, 2],
    run: reload,
  },
  log: noOpSubcommand('<message>', 3),
  object: {
    usage: '<key>',
    description: 'Describe how a value is stored.',
    arguments: [3, Infinity],
    run: describeObject,
  },
  'pause-cron': noOpSubcommand('<0|1>', 3),
  populate: {
    usage: '<count> [<prefix>] [<size>]',
    description: 'Create <count> string keys.',
    arguments: [3, 5],
    run: populate,
  },
  protocol: {
    usage: '<type>',
    description: 'Return a sample reply of the given type.',
    arguments: [3, 3],
    run: replyOfType,
  },
  quicklist: { ...noOpSubcommand('<key> [<0|1>]', 3, 4), run: printNothing },
  'quicklist-packed-threshold': noOpSubcommand('<size>', 3),
  reload: {
    usage: '[NOSAVE] [NOFLUSH] [MERGE]',
    description: 'Rebuild the keyspace from the log. The options are ignored.',
    arguments: [2, 5],
    run: reload,
  },
  replicate: noOpSubcommand('<string>', 3, 5),
  replybuffer: noOpSubcommand('<option> <value>', 4),
  'set-active-expire': {
    usage: '<0|1>',
    description: 'Enable or disable the background deletion of expired keys.',
    arguments: [3, 3],
    run: setActiveExpire,
  },
  'set-disable-deny-scripts': {
    usage: '<0|1>',
    description: 'Allow or forbid calling DEBUG from scripts.',
    arguments: [3, 3],
    run: setScriptsMayDebug,
  },
  'set-skip-checksum-validation': noOpSubcommand('<0|1>', 3),
  sleep: {
    usage: '<seconds>',
    description: 'Block the server for <seconds>, which may be fractional.',
    arguments: [3, 3],
    run: sleep,
  },
  'stringmatch-len': {
    usage: '<pattern> <string>',
    description: 'Check whether the string matches the pattern.',
    arguments: [4, 4],
    run: matchPattern,
  },
};

function run(context: CommandContext): void {
  const { args, reply } = context;
  const name = args.latin1(1).toLowerCase();
  if (name === 'help' && args.count === 2) {
    replyHelp(reply);
    return;
  }
  const known = Object.hasOwn(SUBCOMMANDS, name) ? SUBCOMMANDS[name] : undefined;
  const [least, most] = known?.arguments ?? [0, 0];
  if (known !== undefined && args.count >= least && args.count <= most) known.run(context);
  else reply.error(ERRORS.subcommandSyntax(args.text(1), 'DEBUG'));
}

function replyHelp(reply: ReplyWriter): void {
  const lines = Object.entries(SUBCOMMANDS).flatMap(([name, { usage, description }]) => [
    `${name.toUpperCase()} ${usage}`.trimEnd(),
    `    ${description}`,
  ]);
  writeHelp(reply, 'DEBUG', lines);
}

function noTableStatistics({ reply }: CommandContext): void {
  reply.verbatim('txt', 'No stats available\n');
}

/** Looks up the key in argument `i`. No key spec covers it, so the database prefix is added here. */
function peek({ args, keyspace, physicalDb }: CommandContext, i: number): KeyType {
  const key = storedNameIn(physicalDb, args.view(i));
  return keyspace.peek(key, 0, key.length);
}

/** Redis would print the value's internal structure to its log. */
function printNothing(context: CommandContext): void {
  const { reply } = context;
  if (peek(context, 2) === 'none') {
    reply.error(ERRORS.noSuchKey);
  } else {
    reply.simple('Nothing was printed: Holdfast does not use this Redis encoding');
  }
}

function sleep({ args, node, reply }: CommandContext): void {
  const seconds = args.float(2) ?? 0;
  node.tests?.sleep(Math.max(0, seconds * 1000));
  reply.ok();
}

function setScriptsMayDebug({ args, node, reply }: CommandContext): void {
  if (node.tests !== null) node.tests.scriptsMayDebug = args.text(2) !== '0';
  reply.ok();
}

function setActiveExpire({ args, node, reply }: CommandContext): void {
  if (node.tests !== null) node.tests.activeExpire = args.clampedInteger(2) !== 0;
  reply.ok();
}

function describeObject(context: CommandContext): void {
  const { keyspace, reply } = context;
  const type = peek(context, 2);
  if (type === 'none') {
    reply.error(ERRORS.noSuchKey);
    return;
  }
  const encoding = keyspace.encodingName();
  const accessedAt = keyspace.accessedAtSeconds;
  const idle = Math.max(0, Math.floor(keyspace.nowMs / 1000) - accessedAt);
  const bytes = keyspace.memoryOfFound();
  let text = `Value at:0x${keyspace.found.toString(16)} refcount:1 encoding:${encoding}`;
  text += ` serializedlength:${bytes} lru:${accessedAt} lru_seconds_idle:${idle}`;
  if (encoding === 'quicklist') {
    const { size } = keyspace.lists;
    text += ` ql_nodes:1 ql_avg_node:${size}.00 ql_listpack_max:-2 ql_compressed:0`;
    text += ` ql_uncompressed_size:${bytes}`;
  }
  reply.simple(text);
}

function replyDigest({ keyspace, reply }: CommandContext): void {
  reply.simple(keyspace.size === 0 ? NO_DIGEST : keyspace.digest().padStart(40, '0'));
}

function replyValueDigests(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  reply.array(args.count - 2);
  for (let i = 2; i < args.count; i++) {
    reply.simple(valueDigest(keyspace, peek(context, i)));
  }
}

/** Creates `count` string keys with an optional name prefix and value length. Existing keys are not changed. */
function populate({ args, keyspace, physicalDb, reply }: CommandContext): void {
  const count = args.clampedInteger(2);
  const length = args.count === 5 ? args.clampedInteger(4) : 0;
  if (count === undefined || length === undefined) {
    reply.error(ERRORS.notInteger);
    return;
  }
  if (count < 0 || count > MAX_KEYS || length < 0 || length > MAX_VALUE_BYTES) {
    reply.error(ERRORS.outOfRange);
    return;
  }
  const prefix = args.count > 3 ? args.latin1(3) : 'key';
  for (let i = 0; i < count; i++) {
    const key = storedNameIn(physicalDb, fromLatin1(`${prefix}:${i}`));
    if (keyspace.peek(key, 0, key.length) !== 'none') continue;
    const text = fromLatin1(`value:${i}`);
    let value = text;
    if (length > 0) {
      value = new Uint8Array(length);
      value.set(text.subarray(0, length));
    }
    keyspace.setString(key, 0, key.length, value, 0, value.length, 0);
  }
  reply.ok();
}

/** Replies with whether argument 3 matches the pattern in argument 2. */
function matchPattern({ args, reply }: CommandContext): void {
  const { bytes } = args;
  const matches = globMatches(bytes, args.start(2), args.end(2), bytes, args.start(3), args.end(3));
  reply.integer(matches ? 1 : 0);
}

const RELOAD_OPTIONS = ['MERGE', 'NOFLUSH', 'NOSAVE'];

/** Rebuilds the keyspace from the log. The reply is pending until the rebuild is complete. */
function reload({ args, keyspace, node, reply }: CommandContext): void {
  for (let i = 2; i < args.count; i++) {
    if (RELOAD_OPTIONS.some((option) => args.equalsIgnoreCase(i, option))) continue;
    reply.error(ERRORS.reloadOptions);
    return;
  }
  const index = node.tests?.reload() ?? 0;
  if (index === 0) {
    reply.error(ERRORS.cannotReload);
    return;
  }
  keyspace.awaitedBatch = index;
  reply.ok();
}

export const debug = serverCommand({
  name: 'debug',
  arity: -2,
  since: '1.0.0',
  summary: 'Runs debugging subcommands for test suites. Requires the enable-test-commands option.',
  complexity: 'varies by subcommand',
  flags: ['admin', 'noscript', 'loading', 'stale'],
  categories: ['admin', 'dangerous'],
  forTests: true,
  scope: 'whole',
  run,
});
