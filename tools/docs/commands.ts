/** Renders the command reference from the command table. */
import { REDIS_COMMANDS } from '#protocol/acl/redis-commands.ts';
import { type CommandEntry, CommandIndex } from '#engine/commands/command-index.ts';
import type { ArgumentDoc, CommandGroup } from '#engine/commands/spec.ts';
import { admittedCommands } from '#engine/commands/table.ts';
import { code, escaped, linkTo, page, table, title } from './markdown.ts';

const GROUPS: Readonly<Record<CommandGroup, string>> = {
  generic: 'Keys',
  string: 'Strings',
  hash: 'Hashes',
  list: 'Lists',
  set: 'Sets',
  'sorted-set': 'Sorted sets',
  stream: 'Streams',
  bitmap: 'Bitmaps',
  hyperloglog: 'HyperLogLog',
  geo: 'Geospatial indexes',
  bloom: 'Bloom filters',
  json: 'JSON',
  search: 'Search',
  pubsub: 'Pub/Sub',
  transactions: 'Transactions',
  scripting: 'Scripts and functions',
  connection: 'Connections',
  server: 'Server',
  cluster: 'Cluster',
};

const UNSUPPORTED = 'Unsupported commands';

const INTRODUCTION = `This page lists every command that Holdfast accepts, and the ${linkTo(UNSUPPORTED, 'Redis commands that it does not support')}.
[Differences from Redis](differences-from-redis.md) describes the commands that behave differently. \`COMMAND DOCS\` returns the
same summaries and arguments.

In the syntax, uppercase words are keywords, \`[a]\` is optional, \`<a | b>\` is a required choice, and \`...\` repeats the preceding
arguments. You can use the ACL categories in the access string of a User, as in \`+@read\`.`;

export function renderCommands(): string {
  const standard = runnable('7.2');
  const newest = runnable('7.3');
  const rows = [
    ...standard.map((entry) => ({ entry, note: '' })),
    ...newest
      .filter(({ spec }) => !standard.some((entry) => entry.spec === spec))
      .map((entry) => ({ entry, note: 'Requires `engineVersion` 7.3 or later.' })),
  ].toSorted((a, b) => (nameOf(a.entry.fullName) < nameOf(b.entry.fullName) ? -1 : 1));
  const sections = Object.entries(GROUPS).flatMap(([group, heading]) => [
    `## ${heading}`,
    table(
      ['Syntax', 'Summary', 'ACL categories'],
      rows.filter(({ entry }) => entry.spec.group === group).map((one) => row(one.entry, one.note)),
    ),
  ]);
  const contents = Object.values(GROUPS).map((heading) => linkTo(heading));
  return page([
    title('Commands', 'src/engine/commands'),
    INTRODUCTION,
    `Groups: ${contents.join(', ')}.`,
    ...sections,
    ...unsupportedSection(newest),
  ]);
}

/** Returns the commands and subcommands that a client can run. A container such as CLIENT cannot run by itself. */
function runnable(level: '7.2' | '7.3'): readonly CommandEntry[] {
  return new CommandIndex(admittedCommands(false, level)).commands
    .flatMap((entry) => [entry, ...entry.subcommands])
    .filter(({ run }) => run !== undefined);
}

function nameOf(fullName: string): string {
  return fullName.toUpperCase().replace('|', ' ');
}

function row({ fullName, spec, categories }: CommandEntry, note: string): string[] {
  const syntax = [nameOf(fullName), ...(spec.arguments ?? []).map(argumentSyntax)].join(' ');
  // In Redis' notation, `!GET` is the keyword GET instead of the command.
  const replacement = spec.deprecated?.replacedBy.replaceAll('`!', '`');
  const deprecation =
    replacement === undefined ? '' : `Deprecated in favor of ${escaped(replacement)}.`;
  const summary = [escaped(spec.summary), note, deprecation].filter((text) => text !== '');
  return [code(syntax), summary.join(' '), categories.map((name) => code(`@${name}`)).join(' ')];
}

/** Formats an argument in the notation of the Redis documentation. */
function argumentSyntax(argument: ArgumentDoc): string {
  const { type, token, flags = [] } = argument;
  const isOptional = flags.includes('optional');
  const isRepeated = flags.includes('multiple');
  const keyword = token === '' ? '""' : token;
  const parts = (argument.arguments ?? []).map(argumentSyntax);
  let value = argument.displayText ?? argument.name;
  if (type === 'pure-token') value = '';
  if (type === 'block') value = parts.join(' ');
  if (type === 'oneof') {
    // The brackets of an optional argument already delimit the choices, unless they enclose more.
    const isDelimited = isOptional && !isRepeated && token === undefined;
    value = isDelimited ? parts.join(' | ') : `<${parts.join(' | ')}>`;
  }
  const once = `${keyword ?? ''} ${value}`.trim();
  const again = flags.includes('multiple_token') || value === '' ? once : value;
  const all = isRepeated ? `${once} [${again} ...]` : once;
  return isOptional ? `[${all}]` : all;
}

function unsupportedSection(supported: readonly CommandEntry[]): readonly string[] {
  const names = new Set(supported.flatMap(({ fullName }) => [fullName, fullName.split('|')[0]]));
  const missing = REDIS_COMMANDS.filter(({ name }) => !names.has(name));
  const commands = missing.filter(({ container }) => container === null);
  const subcommands = missing.filter(({ container }) => container !== null && names.has(container));
  const items = [...commands, ...subcommands].map(({ name }) => nameOf(name)).toSorted();
  return [
    `## ${UNSUPPORTED}`,
    `Holdfast replies to these Redis 7.2 commands with an unknown command or subcommand error. An access string can still name them.
Commands of Redis modules and of later Redis versions are also unsupported, unless they are listed above.`,
    items.map((name) => `- ${code(name)}`).join('\n'),
  ];
}
