/**
 * Implements SCRIPT, which manages the scripts for EVALSHA. Each member has its own cache, and the primary also stores
 * loaded scripts in the shard (`#node/session/scripting/script-store.ts`).
 */
import { pureToken, scriptingCommand } from '#engine/commands/define.ts';
import { helpOf, withSubcommands } from '#engine/commands/help.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import type { ReplyWriter } from '#protocol/resp/reply.ts';
import { type KillOutcome, SHA1_LENGTH } from './scripts-port.ts';

function runLoad({ args, reply, node }: CommandContext): void {
  const sha1 = node.scripts.load(args.view(2), reply);
  if (sha1 !== null) reply.bulkText(sha1);
}

function runExists({ args, reply, node }: CommandContext): void {
  reply.array(args.count - 2);
  for (let i = 2; i < args.count; i++) {
    reply.integer(node.scripts.sourceOf(args.latin1(i)) === null ? 0 : 1);
  }
}

function runShow({ args, reply, node }: CommandContext): void {
  const source = args.length(2) === SHA1_LENGTH ? node.scripts.sourceOf(args.latin1(2)) : null;
  if (source === null) reply.error(ERRORS.noScriptToShow);
  else reply.bulk(source, 0, source.length);
}

function runFlush({ args, reply, node }: CommandContext): void {
  const known = args.equalsIgnoreCase(2, 'SYNC') || args.equalsIgnoreCase(2, 'ASYNC');
  if (args.count > 3 || (args.count === 3 && !known)) {
    reply.error(ERRORS.scriptFlushMode);
    return;
  }
  node.scripts.flush();
  reply.ok();
}

function runKill({ reply, node }: CommandContext): void {
  answerKill(reply, node.scripts.kill(), ERRORS.busyFunction);
}

/** @param otherKind the error to return if the running code requires the other KILL command. */
export function answerKill(reply: ReplyWriter, outcome: KillOutcome, otherKind: string): void {
  if (outcome === 'killed') reply.ok();
  else if (outcome === 'no-script') reply.error(ERRORS.noScriptRuns);
  else reply.error(otherKind);
}

const load = scriptingCommand({
  name: 'load',
  arity: 3,
  since: '2.6.0',
  summary:
    'Loads a Lua script and returns its SHA-1 for EVALSHA. A primary also stores it in the shard.',
  complexity: 'O(N), N = bytes',
  flags: ['noscript', 'stale'],
  scope: 'own-writes',
  arguments: [{ name: 'script', type: 'string' }],
  tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
  run: runLoad,
});

const exists = scriptingCommand({
  name: 'exists',
  arity: -3,
  since: '2.6.0',
  summary: 'Checks which of the given scripts are cached on this member or stored in its shard.',
  complexity: 'O(N), N = hashes',
  flags: ['noscript'],
  arguments: [{ name: 'sha1', type: 'string', flags: ['multiple'] }],
  tips: ['request_policy:all_shards', 'response_policy:agg_logical_and'],
  run: runExists,
});

const flush = scriptingCommand({
  name: 'flush',
  arity: -2,
  since: '2.6.0',
  summary:
    'Empties the script cache of this member. A primary also deletes the stored scripts of the shard.',
  complexity: 'O(N), N = scripts',
  flags: ['noscript'],
  scope: 'own-writes',
  arguments: [
    {
      name: 'flush-type',
      since: '6.2.0',
      type: 'oneof',
      flags: ['optional'],
      arguments: [pureToken('ASYNC'), pureToken('SYNC')],
    },
  ],
  tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
  run: runFlush,
});

const kill = scriptingCommand({
  name: 'kill',
  arity: 2,
  since: '2.6.0',
  summary: 'Stops the running script and rolls back its writes.',
  complexity: 'O(1)',
  flags: ['noscript', 'allow_busy'],
  tips: ['request_policy:all_shards', 'response_policy:one_succeeded'],
  run: runKill,
});

const show = scriptingCommand({
  name: 'show',
  arity: 3,
  since: '8.0.0',
  summary: 'Returns the text of a script that is cached on this member or stored in its shard.',
  complexity: 'O(N), N = bytes',
  flags: ['noscript', 'stale'],
  arguments: [{ name: 'sha1', type: 'string' }],
  run: runShow,
});

const help = helpOf({
  container: 'script',
  group: 'scripting',
  since: '5.0.0',
  categories: ['scripting'],
  lines: [
    'EXISTS <sha1> [<sha1> ...]',
    '    For each script, return 1 if EVALSHA can run it on this member, otherwise 0.',
    'FLUSH [ASYNC|SYNC]',
    '    Empty the script cache. A primary also deletes the stored scripts of the shard.',
    'KILL',
    '    Stop the running script and roll back its writes.',
    'LOAD <script>',
    '    Cache a script without running it. A primary also stores it in the shard.',
  ],
});

export const script = scriptingCommand({
  name: 'script',
  arity: -2,
  since: '2.6.0',
  summary: 'Groups the subcommands that manage Lua scripts.',
  complexity: 'varies by subcommand',
  flags: [],
  categories: [],
  subcommands: [load, exists, flush, kill, help],
});

/** SCRIPT from engine version 7.3 on. */
export const laterScript = withSubcommands(
  script,
  [show],
  ['SHOW <sha1>', '    Return the text of a script.'],
);
