/** Implements FUNCTION STATS and FUNCTION KILL, which report on and stop the running function. */
import { scriptingCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import type { ReplyWriter } from '#protocol/resp/reply.ts';
import { answerKill } from './script.ts';
import type { RunningScript } from './scripts-port.ts';

function runStats({ node, keyspace, reply }: CommandContext): void {
  const { running, count } = node.functions;
  if (running !== null && running.functionName === null) {
    reply.error(ERRORS.busyScript);
    return;
  }
  reply.map(2);
  reply.bulkText('running_script');
  if (running === null) reply.null();
  else writeRunning(reply, running);
  reply.bulkText('engines');
  reply.map(1);
  reply.bulkText('LUA');
  reply.map(2);
  reply.bulkText('libraries_count');
  reply.integer(keyspace.libraries.all.size);
  reply.bulkText('functions_count');
  reply.integer(count);
}

function writeRunning(reply: ReplyWriter, { functionName, command, forMs }: RunningScript): void {
  reply.map(3);
  reply.bulkText('name');
  reply.bulkLatin1(functionName ?? '');
  reply.bulkText('command');
  reply.array(command.count);
  for (let i = 0; i < command.count; i++) {
    reply.bulk(command.bytes, command.start(i), command.end(i));
  }
  reply.bulkText('duration_ms');
  reply.integer(Math.round(forMs));
}

export const functionStats = scriptingCommand({
  name: 'stats',
  arity: 2,
  since: '7.0.0',
  summary: 'Reports the running function and the number of libraries and functions.',
  complexity: 'O(1)',
  flags: ['noscript', 'allow_busy'],
  // The command must be able to reply while a function's execution unit is open.
  scope: 'own-writes',
  tips: ['nondeterministic_output', 'request_policy:all_shards', 'response_policy:special'],
  run: runStats,
});

export const functionKill = scriptingCommand({
  name: 'kill',
  arity: 2,
  since: '7.0.0',
  summary: 'Stops the running function and rolls back its writes.',
  complexity: 'O(1)',
  flags: ['noscript', 'allow_busy'],
  tips: ['request_policy:all_shards', 'response_policy:one_succeeded'],
  run: ({ node, reply }) => answerKill(reply, node.functions.kill(), ERRORS.busyScript),
});
