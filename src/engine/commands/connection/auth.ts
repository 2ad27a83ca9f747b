/** Implements AUTH, which authenticates the connection as a user. */
import { connectionCommand } from '#engine/commands/define.ts';
import { DEFAULT_USER } from '#protocol/acl/users.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

function run({ args, reply, session, node }: CommandContext): void {
  if (args.count > 3) {
    reply.error(ERRORS.syntax);
    return;
  }
  if (args.count === 2 && node.users.isOpen) {
    reply.error(ERRORS.noPasswordSet);
    return;
  }
  const name = args.count === 3 ? args.text(1) : DEFAULT_USER;
  if (session.authenticate(name, args.view(args.count - 1))) reply.ok();
  else reply.error(ERRORS.wrongPass);
}

export const auth = connectionCommand({
  name: 'auth',
  arity: -2,
  since: '1.0.0',
  summary: 'Logs the connection in as a user.',
  complexity: "O(N), N = the user's passwords",
  flags: ['noscript', 'loading', 'stale', 'fast', 'no_auth', 'allow_busy'],
  arguments: [
    { name: 'username', since: '6.0.0', type: 'string', flags: ['optional'] },
    { name: 'password', type: 'string' },
  ],
  hides: (_args, i) => i > 0,
  run,
});
