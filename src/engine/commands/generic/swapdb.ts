/** Implements SWAPDB, which exchanges the contents of two databases. It is not available in cluster mode. */
import { readDatabase } from '#engine/commands/database-argument.ts';
import { serverCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

function run(context: CommandContext): void {
  const { args, node, reply } = context;
  if (node.clusterMode) {
    reply.error(ERRORS.notAllowedInCluster('SWAPDB'));
    return;
  }
  // Check that both arguments are integers before checking the range of either.
  const isNumber = (i: number): boolean => {
    const number = args.clampedInteger(i);
    return number !== undefined && number === (number | 0);
  };
  if (!isNumber(1) || !isNumber(2)) {
    reply.error(isNumber(1) ? ERRORS.secondDbInvalid : ERRORS.firstDbInvalid);
    return;
  }
  const one = readDatabase(context, 1);
  const other = one === undefined ? undefined : readDatabase(context, 2);
  if (one === undefined || other === undefined) return;
  if (one !== other) context.swapDatabases(one, other);
  reply.ok();
}

export const swapdb = serverCommand({
  name: 'swapdb',
  arity: 3,
  since: '4.0.0',
  summary: 'Exchanges the contents of two databases. Not available in cluster mode.',
  complexity: 'O(N), N = connections that watch keys or are blocked on keys',
  flags: ['write', 'fast'],
  categories: ['keyspace', 'dangerous'],
  scope: 'whole',
  arguments: [
    { name: 'index1', type: 'integer' },
    { name: 'index2', type: 'integer' },
  ],
  run,
});
