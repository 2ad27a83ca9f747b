/**
 * Implements CONFIG. Settings come from the MemoryCluster, so CONFIG GET only reports them, and CONFIG SET succeeds
 * only if it changes nothing. With the process option `enable-test-commands`, CONFIG SET changes any setting, as test
 * suites written for Redis require. Such a change affects only this process and is not logged.
 */
import { utf8 } from '#base/bytes.ts';
import { globMatches } from '#base/glob.ts';
import { serverCommand } from '#engine/commands/define.ts';
import { helpOf } from '#engine/commands/help.ts';
import type { NodePort } from '#engine/commands/node-port.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { parseEventClasses } from '#storage/keyspace/key-events.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { type EffectiveSetting, effectiveSettings } from './effective-settings.ts';
import type { ServerSettings } from './settings.ts';

/** Settings whose values are redacted wherever commands are logged. */
const SECRETS = new Set([
  'masterauth',
  'masteruser',
  'requirepass',
  'tls-client-key-file-pass',
  'tls-key-file-pass',
]);

/** Limits the work of one call, which matches every pattern against every name. */
const MAX_REQUEST_BYTES = 64 * 1024;
const TOO_LARGE = `ERR CONFIG arguments exceed ${MAX_REQUEST_BYTES} bytes; split the command`;

/** Returns the values by name, including aliases. */
function valuesOf(node: NodePort): ReadonlyMap<string, string> {
  const { settings } = node;
  if (node.tests !== null) return new Map(settings.names().map((n) => [n, settings.get(n)]));
  const effective = effectiveSettings(settings, node.infoData());
  const values = new Map<string, string>();
  for (const name of [...effective.keys(), ...settings.names()]) {
    const setting = effective.get(settings.canonical(name));
    if (setting !== undefined) values.set(name, setting.value);
  }
  return values;
}

function runGet({ args, node, reply }: CommandContext): void {
  if (args.byteLength + args.count > MAX_REQUEST_BYTES) {
    reply.error(TOO_LARGE);
    return;
  }
  const found = new Map<string, string>();
  for (const [name, value] of valuesOf(node)) {
    const text = utf8(name);
    for (let i = 2; i < args.count; i++) {
      if (!globMatches(args.bytes, args.start(i), args.end(i), text, 0, text.length, true))
        continue;
      // As in Redis, a name that is not a pattern is returned as the client wrote it.
      found.set(args.text(i).toLowerCase() === name ? args.text(i) : name, value);
      break;
    }
  }
  reply.map(found.size);
  for (const [name, value] of found) {
    reply.bulkText(name);
    reply.bulkText(value);
  }
}

/** Returns why a setting cannot get this value, or null if it already has it. */
function refusalOf(
  settings: ServerSettings,
  current: EffectiveSetting | undefined,
  name: string,
  value: string,
): string | null {
  if (current === undefined) {
    const isUser = name === 'requirepass' || name === 'aclfile';
    if (isUser)
      return 'define users with the User and ACL resources, and set spec.aclName in the MemoryCluster';
    return name.startsWith('tls-')
      ? 'set spec.tls in the MemoryCluster'
      : 'Holdfast has no such setting; see spec.parameters of the MemoryCluster';
  }
  const invalid = settings.formatError(name, value);
  if (invalid !== null) return invalid;
  // The text form of the event classes omits `n` after `A`.
  const isSame =
    name === 'notify-keyspace-events'
      ? parseEventClasses(value) === settings.eventClasses
      : settings.normalized(name, value) === current.value;
  if (isSame) return null;
  return `CONFIG SET cannot change it from '${current.value}': ${current.remedy}`;
}

function runSet({ args, node, reply }: CommandContext): void {
  if (args.count % 2 !== 0) {
    reply.error(ERRORS.wrongArity('config|set'));
    return;
  }
  if (args.byteLength + args.count > MAX_REQUEST_BYTES) {
    reply.error(TOO_LARGE);
    return;
  }
  const { settings, tests } = node;
  const effective = tests === null ? effectiveSettings(settings, node.infoData()) : null;
  // Validate all settings before changing any.
  const seen = new Set<string>();
  for (let i = 2; i < args.count; i += 2) {
    const name = settings.canonical(args.text(i));
    const value = args.text(i + 1);
    let rule: string | null = 'duplicate parameter';
    if (!seen.has(name)) {
      rule =
        effective === null
          ? settings.validationError(name, value)
          : refusalOf(settings, effective.get(name), name, value);
    }
    seen.add(name);
    if (rule === null) continue;
    reply.error(ERRORS.configSetFailed(args.text(i).slice(0, 128), rule));
    return;
  }
  if (tests !== null) {
    for (let i = 2; i < args.count; i += 2) settings.set(args.text(i), args.text(i + 1));
    tests.settingsChanged();
  }
  reply.ok();
}

function runResetStatistics({ node, reply }: CommandContext): void {
  node.tests?.resetStatistics();
  reply.ok();
}

const get = serverCommand({
  name: 'get',
  arity: -3,
  since: '2.0.0',
  summary: 'Returns the settings whose names match a pattern.',
  complexity: 'O(N), N = patterns',
  flags: ['admin', 'noscript', 'loading', 'stale'],
  categories: ['admin', 'dangerous'],
  arguments: [{ name: 'parameter', type: 'string', flags: ['multiple'] }],
  run: runGet,
});

const resetStatistics = serverCommand({
  name: 'resetstat',
  arity: 2,
  since: '2.0.0',
  summary: 'Resets the INFO counters to 0.',
  complexity: 'O(1)',
  flags: ['admin', 'noscript', 'loading', 'stale'],
  categories: ['admin', 'dangerous'],
  tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
  forTests: true,
  run: runResetStatistics,
});

const rewrite = serverCommand({
  name: 'rewrite',
  arity: 2,
  since: '2.8.0',
  summary: 'Returns an error, because Holdfast has no configuration file.',
  complexity: 'O(1)',
  flags: ['admin', 'noscript', 'loading', 'stale'],
  categories: ['admin', 'dangerous'],
  tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
  run: ({ reply }) => reply.error(ERRORS.noConfigFile),
});

const set = serverCommand({
  name: 'set',
  arity: -4,
  since: '2.0.0',
  summary:
    'Succeeds if the settings already have the given values. Otherwise, the error names the MemoryCluster field to set.',
  complexity: 'O(N), N = settings given',
  flags: ['admin', 'noscript', 'loading', 'stale'],
  categories: ['admin', 'dangerous'],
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
});

const help = helpOf({
  container: 'config',
  group: 'server',
  since: '5.0.0',
  categories: [],
  lines: [
    'GET <pattern>',
    '    Return the settings whose names match a pattern.',
    'SET <directive> <value>',
    '    Succeed if the setting already has this value. Change settings in the MemoryCluster.',
    'RESETSTAT',
    '    Reset the INFO counters to 0. Available only if test commands are enabled.',
    'REWRITE',
    '    Return an error, because Holdfast has no configuration file.',
  ],
});

export const config = serverCommand({
  name: 'config',
  arity: -2,
  since: '2.0.0',
  summary: 'Groups the subcommands that read and check the settings of this member.',
  complexity: 'varies by subcommand',
  flags: [],
  subcommands: [get, help, resetStatistics, rewrite, set],
});
