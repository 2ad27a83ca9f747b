/** Parses a database index argument (Redis: getIntFromObjectOrReply, selectDb). */
import { DATABASE_COUNT } from '#storage/keyspace/databases.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import type { CommandContext } from './spec.ts';

/**
 * Parses argument `i` as a database index. Writes an error and returns undefined if it is invalid.
 * @param inCluster the error for a nonzero index in cluster mode, which has only database 0.
 */
export function readDatabase(
  { args, node, reply }: CommandContext,
  i: number,
  inCluster: string = ERRORS.dbIndexOutOfRange,
): number | undefined {
  const number = args.clampedInteger(i);
  if (number === undefined) {
    reply.error(ERRORS.notInteger);
  } else if (number !== (number | 0)) {
    reply.error(ERRORS.outOfIntRange);
  } else if (node.clusterMode && number !== 0) {
    reply.error(inCluster);
  } else if (number < 0 || number >= DATABASE_COUNT) {
    reply.error(ERRORS.dbIndexOutOfRange);
  } else {
    return number;
  }
  return undefined;
}
