/** Implements ACL DRYRUN, which checks whether a user may run a command, without running it. */
import { serverCommand } from '#engine/commands/define.ts';
import { type DeniedAt, checkPermissions, describeDenial } from '#engine/commands/permissions.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findRedisCommand } from '#engine/commands/unsupported-commands.ts';
import { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { entryOf, tail } from './command-argument.ts';

const deniedAt: DeniedAt = { argument: 0 };

function run({ args, reply, node }: CommandContext): void {
  const user = node.users.find(args.text(2));
  if (user === undefined) {
    reply.error(ERRORS.userNotFound(args.text(2)));
    return;
  }
  const given = tail(args, 3, new Arguments());
  const entry = entryOf(given, node.commands) ?? findRedisCommand(given, node.commands.catalog);
  if (entry === undefined) {
    reply.error(ERRORS.commandNotFound(args.text(3)));
    return;
  }
  const { arity } = entry.spec;
  if (arity >= 0 ? given.count !== arity : given.count < -arity) {
    reply.error(ERRORS.wrongArity(entry.fullName));
    return;
  }
  const denial = checkPermissions(user, entry, given, deniedAt);
  if (denial === null) {
    reply.ok();
    return;
  }
  reply.bulkText(describeDenial(denial, user.name, entry, given, deniedAt.argument, true));
}

export const aclDryRun = serverCommand({
  name: 'dryrun',
  arity: -4,
  since: '7.0.0',
  summary: 'Checks whether a user may run a command, without running it.',
  complexity: 'O(1)',
  flags: ['admin', 'noscript', 'loading', 'stale'],
  categories: ['admin', 'dangerous'],
  arguments: [
    { name: 'username', type: 'string' },
    { name: 'command', type: 'string' },
    { name: 'arg', type: 'string', flags: ['optional', 'multiple'] },
  ],
  run,
});
