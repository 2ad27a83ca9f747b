/**
 * DEBUG, for tests only (process option `enable-test-commands`): what suites written for Redis need to look at
 * a value, to wait, and to have the keyspace rebuilt from the log. What concerns parts that this server has
 * not is accepted and does nothing.
 */
import { fromLatin1 } from '#base/bytes.ts';
import { globMatches } from '#base/glob.ts';
import type { CommandContext, CommandSpec } from '#node/commands/spec.ts';
import { writeHelp } from '#node/commands/help.ts';
import { nameIn } from '#node/keyspace/databases.ts';
import type { KeyType } from '#node/keyspace/keyspace.ts';
import { ERRORS } from '#node/resp/errors.ts';
import type { ReplyWriter } from '#node/resp/reply.ts';
import { replyOfType } from './debug-protocol.ts';
import { NO_DIGEST, valueDigest } from './value-digest.ts';

/** Most keys that one POPULATE makes, and most bytes of each. */
const MOST_KEYS = 10_000_000;
const MOST_VALUE_BYTES = 2 ** 29;

interface Subcommand {
  /** What follows the name, as HELP shows it. */
  readonly usage: string;
  readonly does: string;
  /** Fewest and most arguments, DEBUG and the name among them. */
  readonly arguments: readonly [number, number];
  readonly run: (context: CommandContext) => void;
}

/** One that concerns a part that this server has not. */
function without(usage: string, least: number, most = least): Subcommand {
  const run = ({ reply }: CommandContext): void => reply.ok();
  return { usage, does: 'Does nothing here.', arguments: [least, most], run };
}

const SUBCOMMANDS: Readonly<Record<string, Subcommand>> = {
  'aof-flush-sleep': without('<microsec>', 3),
  'change-repl-id': without('', 2),
  'config-rewrite-force-all': without('', 2),
  'delay-rdb-client-free-seconds': without('<seconds>', 3),
  'dict-resizing': without('<0|1>', 3),
  digest: {
    usage: '',
    does: 'A digest of all keys and values.',
    arguments: [2, 2],
    run: replyDigest,
  },
  'digest-value': {
    usage: '<key> [<key> ...]',
    does: 'A digest of each value.',
    arguments: [2, Infinity],
    run: replyValueDigests,
  },
  error: {
    usage: '<string>',
    does: 'Answers that error.',
    arguments: [3, 3],
    run: ({ args, reply }) => reply.error(args.text(2)),
  },
  htstats: { ...without('<dbid> [full]', 3, 4), run: noTableStatistics },
  'htstats-key': { ...without('<key> [full]', 3, 4), run: noTableStatistics },
  jmap: without('[<file>]', 2, 3),
  leak: without('<string>', 3),
  listpack: { ...without('<key>', 3), run: printNothing },
  loadaof: {
    usage: '',
    does: 'Reads everything anew from the log.',
    arguments: [2, 2],
    run: reload,
  },
  log: without('<message>', 3),
  object: {
    usage: '<key>',
    does: 'How a value is kept.',
    arguments: [3, Infinity],
    run: describeObject,
  },
  'pause-cron': without('<0|1>', 3),
  populate: {
    usage: '<count> [<prefix>] [<size>]',
    does: 'Makes so many strings.',
    arguments: [3, 5],
    run: populate,
  },
  protocol: {
    usage: '<type>',
    does: 'A reply of that type.',
    arguments: [3, 3],
    run: replyOfType,
  },
  quicklist: { ...without('<key> [<0|1>]', 3, 4), run: printNothing },
  'quicklist-packed-threshold': without('<size>', 3),
  reload: {
    usage: '[NOSAVE] [NOFLUSH] [MERGE]',
    does: 'Reads everything anew from the log; the options change nothing.',
    arguments: [2, 5],
    run: reload,
  },
  replicate: without('<string>', 3, 5),
  replybuffer: without('<option> <value>', 4),
  'set-active-expire': {
    usage: '<0|1>',
    does: 'Whether keys that are past their time go by themselves.',
    arguments: [3, 3],
    run: setActiveExpire,
  },
  'set-disable-deny-scripts': {
    usage: '<0|1>',
    does: 'Whether scripts may call DEBUG.',
    arguments: [3, 3],
    run: setScriptsMayDebug,
  },
  'set-skip-checksum-validation': without('<0|1>', 3),
  sleep: {
    usage: '<seconds>',
    does: 'Stands still for so long; a fraction is fine.',
    arguments: [3, 3],
    run: sleep,
  },
  'stringmatch-len': {
    usage: '<pattern> <string>',
    does: 'Whether the string fits the pattern.',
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
  const lines = Object.entries(SUBCOMMANDS).flatMap(([name, { usage, does }]) => [
    `${name.toUpperCase()} ${usage}`.trimEnd(),
    `    ${does}`,
  ]);
  writeHelp(reply, 'DEBUG', lines);
}

function noTableStatistics({ reply }: CommandContext): void {
  reply.verbatim('txt', 'No stats available\n');
}

/** Looks up the key of argument `i`, which no key spec names. */
function peek({ args, keyspace, databaseIndex }: CommandContext, i: number): KeyType {
  const key = nameIn(databaseIndex, args.view(i));
  return keyspace.peek(key, 0, key.length);
}

/** Redis prints the inside of a value to its log. */
function printNothing(context: CommandContext): void {
  const { reply } = context;
  if (peek(context, 2) === 'none') {
    reply.error(ERRORS.noSuchKey);
  } else {
    reply.simple('Nothing is printed: values have other forms here');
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

/** Makes keys of a count, with a prefix and a length that may be given; keys that are there stay. */
function populate({ args, keyspace, databaseIndex, reply }: CommandContext): void {
  const count = args.clampedInteger(2);
  const length = args.count === 5 ? args.clampedInteger(4) : 0;
  if (count === undefined || length === undefined) {
    reply.error(ERRORS.notInteger);
    return;
  }
  if (count < 0 || count > MOST_KEYS || length < 0 || length > MOST_VALUE_BYTES) {
    reply.error(ERRORS.outOfRange);
    return;
  }
  const prefix = args.count > 3 ? args.latin1(3) : 'key';
  for (let i = 0; i < count; i++) {
    const key = nameIn(databaseIndex, fromLatin1(`${prefix}:${i}`));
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

/** Does the text of argument 3 match the pattern of argument 2? */
function matchPattern({ args, reply }: CommandContext): void {
  const { bytes } = args;
  const matches = globMatches(bytes, args.start(2), args.end(2), bytes, args.start(3), args.end(3));
  reply.integer(matches ? 1 : 0);
}

const RELOAD_OPTIONS = ['MERGE', 'NOFLUSH', 'NOSAVE'];

/** The reply waits until everything has been read anew from the log. */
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

export const debug: CommandSpec = {
  name: 'debug',
  arity: -2,
  group: 'server',
  since: '1.0.0',
  summary: 'What test suites need, for tests only.',
  complexity: 'each subcommand has its own',
  flags: ['admin', 'noscript', 'loading', 'stale'],
  categories: ['admin', 'dangerous'],
  keys: [],
  forTests: true,
  scope: 'whole',
  run,
};
