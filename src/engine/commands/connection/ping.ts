/** Implements PING, which returns PONG or its argument. */
import { connectionCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

function run({ args, reply, session }: CommandContext): void {
  if (args.count > 2) {
    reply.error(ERRORS.wrongArity('ping'));
  } else if (session.inSubscribedMode) {
    // A subscribed client expects replies in the shape of a Pub/Sub message.
    reply.array(2);
    reply.bulkLatin1('pong');
    if (args.count === 2) reply.bulk(args.bytes, args.start(1), args.end(1));
    else reply.bulkLatin1('');
  } else if (args.count === 2) reply.bulk(args.bytes, args.start(1), args.end(1));
  else reply.simple('PONG');
}

export const ping = connectionCommand({
  name: 'ping',
  arity: -1,
  since: '1.0.0',
  summary: 'Returns PONG, or the argument if one is given.',
  complexity: 'O(1)',
  flags: ['fast'],
  tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
  arguments: [{ name: 'message', type: 'string', flags: ['optional'] }],
  run,
});
