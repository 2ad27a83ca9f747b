/** Implements HELLO, which selects the protocol version and can also authenticate and name the connection. */
import { latin1 } from '#base/bytes.ts';
import { connectionCommand } from '#engine/commands/define.ts';
import { resemblesToken } from '#protocol/acl/login.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { isClientName } from './client-name.ts';

function run(context: CommandContext): void {
  const { args, reply, session } = context;
  let protocol: 2 | 3 = session.protocol;
  let at = 1;
  if (args.count > 1) {
    const wanted = args.integer(1);
    if (wanted === undefined) {
      reply.error(ERRORS.protocolNotInteger);
      return;
    }
    if (wanted !== 2 && wanted !== 3) {
      reply.error(ERRORS.noProtocol);
      return;
    }
    protocol = wanted;
    at = 2;
  }
  let name: string | null = null;
  let user = -1;
  for (; at < args.count; at++) {
    const more = args.count - 1 - at;
    if (more >= 2 && args.equalsIgnoreCase(at, 'AUTH')) {
      user = at + 1;
      at += 2;
    } else if (more >= 1 && args.equalsIgnoreCase(at, 'SETNAME')) {
      name = args.latin1(at + 1);
      if (!isClientName(name)) {
        reply.error(ERRORS.invalidClientName);
        return;
      }
      at += 1;
    } else {
      reply.error(ERRORS.helloSyntax(args.text(at)));
      return;
    }
  }
  if (user !== -1 && !session.authenticate(args.text(user), args.view(user + 1))) {
    reply.error(ERRORS.wrongPass);
    return;
  }
  if (session.authRequired) {
    reply.error(ERRORS.helloNeedsAuth);
    return;
  }
  if (name !== null) session.setClientName(name);
  session.setProtocol(protocol);
  greet(context);
}

function greet({ reply, session, node }: CommandContext): void {
  const hasZone = node.engine.name === 'valkey' && node.zone !== '';
  reply.map(hasZone ? 8 : 7);
  reply.bulkText('server');
  reply.bulkText(node.engine.name);
  reply.bulkText('version');
  reply.bulkText(node.engine.version);
  reply.bulkText('proto');
  reply.integer(session.protocol);
  reply.bulkText('id');
  reply.integer(session.id);
  reply.bulkText('mode');
  reply.bulkText(node.clusterMode ? 'cluster' : 'standalone');
  reply.bulkText('role');
  reply.bulkText(node.reportsPrimary?.('hello', session) === true ? 'master' : node.role);
  reply.bulkText('modules');
  reply.array(0);
  if (!hasZone) return;
  reply.bulkText('availability_zone');
  reply.bulkText(node.zone);
}

export const hello = connectionCommand({
  name: 'hello',
  arity: -1,
  since: '6.0.0',
  summary:
    'Selects RESP2 or RESP3, optionally authenticates and names the connection, and returns server properties.',
  complexity: 'O(1)',
  flags: ['noscript', 'loading', 'stale', 'fast', 'no_auth', 'allow_busy'],
  arguments: [
    {
      name: 'arguments',
      type: 'block',
      flags: ['optional'],
      arguments: [
        { name: 'protover', type: 'integer' },
        {
          name: 'auth',
          token: 'AUTH',
          type: 'block',
          flags: ['optional'],
          arguments: [
            { name: 'username', type: 'string' },
            { name: 'password', type: 'string' },
          ],
        },
        { name: 'clientname', token: 'SETNAME', type: 'string', flags: ['optional'] },
      ],
    },
  ],
  // Redact the two arguments of `AUTH user password`, also if the command is malformed.
  hides: (args, i) =>
    (i > 1 && args.equalsIgnoreCase(i - 1, 'AUTH')) ||
    (i > 2 && args.equalsIgnoreCase(i - 2, 'AUTH')) ||
    resemblesToken(latin1(args.view(i).subarray(0, 256))),
  run,
});
