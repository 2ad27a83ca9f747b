/** Implements ACL GENPASS, which generates a cryptographically secure random password. */
import { hex } from '#base/bytes.ts';
import { serverCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

const BITS_DEFAULT = 256;
const BITS_MAX = 4096;

function run({ args, node, reply }: CommandContext): void {
  if (args.count > 3) {
    reply.error(ERRORS.subcommandSyntax(args.text(1), 'ACL'));
    return;
  }
  const bits = args.count === 3 ? args.clampedInteger(2) : BITS_DEFAULT;
  if (bits === undefined) {
    reply.error(ERRORS.notInteger);
  } else if (bits <= 0 || bits > BITS_MAX) {
    reply.error(ERRORS.genpassBits);
  } else {
    const digits = Math.ceil(bits / 4);
    reply.bulkLatin1(hex(node.randomBytes(Math.ceil(digits / 2))).slice(0, digits));
  }
}

export const aclGenPass = serverCommand({
  name: 'genpass',
  arity: -2,
  since: '6.0.0',
  summary: 'Returns a random password of the given number of bits as hexadecimal digits.',
  complexity: 'O(1)',
  flags: ['noscript', 'loading', 'stale'],
  arguments: [{ name: 'bits', type: 'integer', flags: ['optional'] }],
  run,
});
