/** Implements ACL GETUSER, which returns a user's flags and permissions. */
import { serverCommand } from '#engine/commands/define.ts';
import type { Selector } from '#protocol/acl/selector.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import type { ReplyWriter } from '#protocol/resp/reply.ts';

function writeRules(reply: ReplyWriter, selector: Selector): void {
  reply.bulkText('commands');
  reply.bulkText(selector.describeCommands());
  reply.bulkText('keys');
  reply.bulkText(selector.describeKeys());
  reply.bulkText('channels');
  reply.bulkText(selector.describeChannels());
}

function run({ args, reply, node }: CommandContext): void {
  const user = node.users.find(args.text(2));
  if (user === undefined) {
    reply.null();
    return;
  }
  reply.map(6);
  reply.bulkText('flags');
  reply.set(user.flags.length);
  for (const flag of user.flags) reply.bulkText(flag);
  reply.bulkText('passwords');
  reply.array(0); // Password hashes are never shown; see User.describe.
  const [root, ...more] = user.selectors;
  writeRules(reply, root);
  reply.bulkText('selectors');
  reply.array(more.length);
  for (const selector of more) {
    reply.map(3);
    writeRules(reply, selector);
  }
}

export const aclGetUser = serverCommand({
  name: 'getuser',
  arity: 3,
  since: '6.0.0',
  summary: "Returns a user's flags and rules, but never its password hashes.",
  complexity: "O(N), N = that user's passwords and rules",
  flags: ['admin', 'noscript', 'loading', 'stale'],
  categories: ['admin', 'dangerous'],
  arguments: [{ name: 'username', type: 'string' }],
  run,
});
