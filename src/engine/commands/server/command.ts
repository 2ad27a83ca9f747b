/** Implements COMMAND and its subcommands, which describe the commands that the server supports. */
import { utf8 } from '#base/bytes.ts';
import { globMatches } from '#base/glob.ts';
import { serverCommand } from '#engine/commands/define.ts';
import { isCategory } from '#protocol/acl/categories.ts';
import { type CommandEntry, keyFlags } from '#engine/commands/command-index.ts';
import { helpOf } from '#engine/commands/help.ts';
import { extractKeys, KeyPositions } from '#engine/commands/keys.ts';
import { mayHoldKeys } from '#engine/commands/memory-limits.ts';
import type { CommandContext, CommandFlag } from '#engine/commands/spec.ts';
import { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { entryOf, tail } from './command-argument.ts';
import { writeCommandDocs } from './command-docs.ts';
import { writeCommandInfo } from './command-info.ts';
import { MODULES } from './module.ts';

const FLAGS: readonly CommandFlag[] = ['loading', 'stale'];
const SHARED = {
  complexity: 'O(N), N = commands',
  flags: FLAGS,
  categories: ['connection'],
} as const;

const positions = new KeyPositions();

const count = serverCommand({
  ...SHARED,
  name: 'count',
  arity: 2,
  since: '2.8.13',
  summary: 'Counts the supported commands.',
  complexity: 'O(1)',
  run: ({ reply, node }) => reply.integer(node.commands.commands.length),
});

/** Runs COMMAND and COMMAND INFO for the named commands, or for all. */
function info({ args, reply, node }: CommandContext): void {
  if (args.count <= 2) {
    reply.array(node.commands.commands.length);
    for (const entry of node.commands.commands) writeCommandInfo(reply, entry);
    return;
  }
  reply.array(args.count - 2);
  for (let at = 2; at < args.count; at++) {
    const entry = node.commands.byName(args.text(at).toLowerCase());
    if (entry === undefined) reply.null();
    else writeCommandInfo(reply, entry);
  }
}

const commandInfo = serverCommand({
  ...SHARED,
  name: 'info',
  arity: -2,
  since: '2.8.13',
  summary: 'Returns the arity, flags and key positions of the named commands, or of all commands.',
  complexity: 'O(N), N = commands requested',
  tips: ['nondeterministic_output_order'],
  arguments: [{ name: 'command-name', type: 'string', flags: ['optional', 'multiple'] }],
  run: info,
});

const docs = serverCommand({
  ...SHARED,
  name: 'docs',
  arity: -2,
  since: '7.0.0',
  summary:
    'Returns the arguments and a short description of the named commands, or of all commands.',
  complexity: 'O(N), N = commands requested',
  tips: ['nondeterministic_output_order'],
  arguments: [{ name: 'command-name', type: 'string', flags: ['optional', 'multiple'] }],
  run: (context) => {
    const { args, reply, node } = context;
    if (!mayHoldKeys(context, args.count)) return;
    const entries: CommandEntry[] = [];
    if (args.count === 2) entries.push(...node.commands.commands);
    for (let at = 2; at < args.count; at++) {
      const entry = node.commands.byName(args.text(at).toLowerCase());
      if (entry !== undefined) entries.push(entry);
    }
    reply.map(entries.length);
    for (const entry of entries) writeCommandDocs(reply, entry);
  },
});

/** Every command and subcommand, containers included. */
function everyEntry(entries: readonly CommandEntry[], out: CommandEntry[]): CommandEntry[] {
  for (const entry of entries) {
    out.push(entry);
    everyEntry(entry.subcommands, out);
  }
  return out;
}

function list({ args, reply, node }: CommandContext): void {
  let entries = everyEntry(node.commands.commands, []);
  if (args.count === 5 && args.equalsIgnoreCase(2, 'FILTERBY')) {
    const wanted = args.text(4);
    if (args.equalsIgnoreCase(3, 'MODULE')) {
      const group = MODULES.find(({ name }) => name === wanted)?.group;
      entries = entries.filter(({ spec }) => spec.group === group);
    } else if (args.equalsIgnoreCase(3, 'ACLCAT')) {
      const category = wanted.toLowerCase();
      entries = isCategory(category)
        ? entries.filter((entry) => entry.categories.includes(category))
        : [];
    } else if (args.equalsIgnoreCase(3, 'PATTERN')) {
      const { bytes } = args;
      entries = entries.filter(({ fullName }) => {
        const name = utf8(fullName);
        return globMatches(bytes, args.start(4), args.end(4), name, 0, name.length, true);
      });
    } else {
      reply.error(ERRORS.syntax);
      return;
    }
  } else if (args.count !== 2) {
    reply.error(ERRORS.syntax);
    return;
  }
  // As in Redis, a filtered result is an array instead of a set.
  if (args.count === 2) reply.set(entries.length);
  else reply.array(entries.length);
  for (const { fullName } of entries) reply.bulkText(fullName);
}

const commandList = serverCommand({
  ...SHARED,
  name: 'list',
  arity: -2,
  since: '7.0.0',
  summary: 'Lists the names of all commands, or of those that match a filter.',
  tips: ['nondeterministic_output_order'],
  arguments: [
    {
      name: 'filterby',
      token: 'FILTERBY',
      type: 'oneof',
      flags: ['optional'],
      arguments: [
        { name: 'module-name', token: 'MODULE', type: 'string' },
        { name: 'category', token: 'ACLCAT', type: 'string' },
        { name: 'pattern', token: 'PATTERN', type: 'pattern' },
      ],
    },
  ],
  run: list,
});

function getKeys(context: CommandContext, withFlags: boolean): void {
  const { args, reply, node } = context;
  if (!mayHoldKeys(context, args.count)) return;
  const given = tail(args, 2, new Arguments());
  const entry = entryOf(given, node.commands);
  if (entry === undefined) {
    reply.error(ERRORS.invalidCommandSpecified);
    return;
  }
  if (!entry.hasKeys) {
    reply.error(ERRORS.noKeyArguments);
    return;
  }
  const { arity } = entry.spec;
  if (arity >= 0 ? given.count !== arity : given.count < -arity) {
    reply.error(ERRORS.invalidArity);
    return;
  }
  const found = extractKeys(entry.spec, given, positions);
  const keys: number[] = [];
  for (let k = 0; k < positions.count; k++) {
    if (!positions.specs[k].flags.includes('not_key')) keys.push(k);
  }
  if ((!found || keys.length === 0) && !entry.spec.flags.includes('no_mandatory_keys')) {
    reply.error(ERRORS.invalidKeyArguments);
    return;
  }
  reply.array(keys.length);
  for (const k of keys) {
    const at = positions.positions[k];
    if (withFlags) reply.array(2);
    reply.bulk(given.bytes, given.start(at), given.end(at));
    if (!withFlags) continue;
    const flags = keyFlags(positions.specs[k], given);
    reply.set(flags.length);
    for (const flag of flags) reply.simple(flag);
  }
}

const commandGetKeys = serverCommand({
  ...SHARED,
  name: 'getkeys',
  arity: -3,
  since: '2.8.13',
  summary: 'Returns the arguments of a command line that are keys.',
  complexity: 'O(N), N = arguments',
  arguments: [
    { name: 'command', type: 'string' },
    { name: 'arg', type: 'string', flags: ['optional', 'multiple'] },
  ],
  run: (context) => getKeys(context, false),
});

const commandGetKeysAndFlags = serverCommand({
  ...SHARED,
  name: 'getkeysandflags',
  arity: -3,
  since: '7.0.0',
  summary:
    'Returns the arguments of a command line that are keys, with flags for how each is accessed.',
  complexity: 'O(N), N = arguments',
  arguments: [
    { name: 'command', type: 'string' },
    { name: 'arg', type: 'string', flags: ['optional', 'multiple'] },
  ],
  run: (context) => getKeys(context, true),
});

const help = helpOf({
  container: 'command',
  group: 'server',
  since: '5.0.0',
  categories: ['connection'],
  lines: [
    '(no subcommand)',
    '    Return the arity, flags and key positions of all commands.',
    'COUNT',
    '    Count the supported commands.',
    'LIST',
    '    List the names of all commands.',
    'INFO [<command-name> ...]',
    '    Return the arity, flags and key positions of the named commands, or of all.',
    'DOCS [<command-name> ...]',
    '    Return the arguments and a short description of the named commands, or of all.',
    'GETKEYS <full-command>',
    '    Return the arguments that are keys.',
    'GETKEYSANDFLAGS <full-command>',
    '    Return the arguments that are keys, with flags for how each is accessed.',
  ],
});

export const command = serverCommand({
  ...SHARED,
  name: 'command',
  arity: -1,
  since: '2.8.13',
  summary: 'Returns the arity, flags and key positions of every supported command.',
  tips: ['nondeterministic_output_order'],
  subcommands: [
    count,
    commandInfo,
    docs,
    commandList,
    commandGetKeys,
    commandGetKeysAndFlags,
    help,
  ],
  run: info,
});
