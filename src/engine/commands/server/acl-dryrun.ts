/** Implements ACL DRYRUN, which checks whether a user may run a command, without running it. */
import { mayReadCapture } from '#engine/commands/capture/access.ts';
import { serverCommand } from '#engine/commands/define.ts';
import { extractKeys, KeyPositions } from '#engine/commands/keys.ts';
import { type DeniedAt, checkPermissions, describeDenial } from '#engine/commands/permissions.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findRedisCommand } from '#engine/commands/unsupported-commands.ts';
import { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { entryOf, tail } from './command-argument.ts';

const deniedAt: DeniedAt = { argument: 0 };
const keys = new KeyPositions();

function run({ args, reply, node, keyspace: { captures } }: CommandContext): void {
  const user = node.users.find(args.text(2));
  if (user === undefined) {
    reply.error(ERRORS.userNotFound(args.text(2)));
    return;
  }
  const given = tail(args, 3, new Arguments());
  const supported = entryOf(given, node.commands);
  const entry = supported ?? findRedisCommand(given, node.commands.catalog);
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
  if (denial !== null) {
    reply.bulkText(describeDenial(denial, user.name, entry, given, deniedAt.argument, true));
    return;
  }
  const count = supported?.looksUpKeys && extractKeys(entry.spec, given, keys) ? keys.count : 0;
  for (const at of keys.positions.slice(0, count)) {
    const name = captures.reserved.find(given.bytes, given.start(at), given.end(at));
    if (name && !mayReadCapture(captures, name, captures.reserved.kind, user, entry, given)) {
      reply.bulkText(
        `User ${user.name} has no permissions to read all keys of change capture '${name.text}'`,
      );
      return;
    }
  }
  reply.ok();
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
