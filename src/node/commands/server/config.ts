/**
 * Implements CONFIG, which is available only for tests (process option `enable-test-commands`). A change affects only
 * this process: it is not logged and does not change any data on replicas. In production, set `spec.parameters` on the
 * cluster instead.
 */
import { utf8 } from '#base/bytes.ts';
import { globMatches } from '#base/glob.ts';
import { helpOf } from '#node/commands/help.ts';
import type { CommandContext, CommandSpec } from '#node/commands/spec.ts';
import { ERRORS } from '#node/resp/errors.ts';

/** Settings whose values are redacted wherever commands are logged. */
const SECRETS = new Set([
  'masterauth',
  'masteruser',
  'requirepass',
  'tls-client-key-file-pass',
  'tls-key-file-pass',
]);

function runGet({ args, node, reply }: CommandContext): void {
  const { settings } = node;
  const found = new Map<string, string>();
  for (let i = 2; i < args.count; i++) {
    for (const name of settings.names()) {
      const text = utf8(name);
      if (globMatches(args.bytes, args.start(i), args.end(i), text, 0, text.length, true)) {
        found.set(name, settings.get(name));
      }
    }
  }
  reply.map(found.size);
  for (const [name, value] of found) {
    reply.bulkText(name);
    reply.bulkText(value);
  }
}

function runSet(context: CommandContext): void {
  const { args, node, reply } = context;
  if (node.tests === null) return;
  if (args.count % 2 !== 0) {
    reply.error(ERRORS.wrongArity('config|set'));
    return;
  }
  const { settings } = node;
  // Validate all settings before changing any.
  const seen = new Set<string>();
  for (let i = 2; i < args.count; i += 2) {
    const name = settings.canonical(args.text(i));
    const rule = seen.has(name)
      ? 'duplicate parameter'
      : settings.validationError(name, args.text(i + 1));
    seen.add(name);
    if (rule === null) continue;
    reply.error(ERRORS.configSetFailed(args.text(i), rule));
    return;
  }
  for (let i = 2; i < args.count; i += 2) settings.set(args.text(i), args.text(i + 1));
  node.tests.settingsChanged();
  reply.ok();
}

function runResetStatistics({ node, reply }: CommandContext): void {
  node.tests?.resetStatistics();
  reply.ok();
}

const get: CommandSpec = {
  name: 'get',
  arity: -3,
  group: 'server',
  since: '2.0.0',
  summary: 'Returns the settings whose names match a pattern.',
  complexity: 'O(N), N = patterns',
  flags: ['admin', 'noscript', 'loading', 'stale'],
  categories: ['admin', 'dangerous'],
  keys: [],
  scope: 'none',
  arguments: [{ name: 'parameter', type: 'string', flags: ['multiple'] }],
  run: runGet,
};

const resetStatistics: CommandSpec = {
  name: 'resetstat',
  arity: 2,
  group: 'server',
  since: '2.0.0',
  summary: 'Resets the INFO counters to 0.',
  complexity: 'O(1)',
  flags: ['admin', 'noscript', 'loading', 'stale'],
  categories: ['admin', 'dangerous'],
  keys: [],
  scope: 'none',
  tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
  run: runResetStatistics,
};

const rewrite: CommandSpec = {
  name: 'rewrite',
  arity: 2,
  group: 'server',
  since: '2.8.0',
  summary: 'Returns an error, because Holdfast has no configuration file.',
  complexity: 'O(1)',
  flags: ['admin', 'noscript', 'loading', 'stale'],
  categories: ['admin', 'dangerous'],
  keys: [],
  scope: 'none',
  tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
  run: ({ reply }) => reply.error(ERRORS.noConfigFile),
};

const set: CommandSpec = {
  name: 'set',
  arity: -4,
  group: 'server',
  since: '2.0.0',
  summary: 'Changes settings on this member, either all of the given ones or none.',
  complexity: 'O(N), N = settings given',
  flags: ['admin', 'noscript', 'loading', 'stale'],
  categories: ['admin', 'dangerous'],
  keys: [],
  scope: 'none',
  arguments: [
    {
      name: 'data',
      type: 'block',
      flags: ['multiple'],
      arguments: [
        { name: 'parameter', type: 'string' },
        { name: 'value', type: 'string' },
      ],
    },
  ],
  tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
  hides: (args, i) => i % 2 === 1 && i > 2 && SECRETS.has(args.text(i - 1).toLowerCase()),
  run: runSet,
};

const help = helpOf({
  container: 'config',
  group: 'server',
  since: '5.0.0',
  categories: [],
  lines: [
    'GET <pattern>',
    '    Return the settings whose names match a pattern.',
    'SET <directive> <value>',
    '    Change a setting.',
    'RESETSTAT',
    '    Reset the INFO counters to 0.',
    'REWRITE',
    '    Return an error, because Holdfast has no configuration file.',
  ],
});

export const config: CommandSpec = {
  name: 'config',
  arity: -2,
  group: 'server',
  since: '2.0.0',
  summary: 'Groups the test-only subcommands that read and change the settings of this member.',
  complexity: 'varies by subcommand',
  flags: [],
  categories: [],
  keys: [],
  forTests: true,
  scope: 'none',
  subcommands: [get, help, resetStatistics, rewrite, set],
};
