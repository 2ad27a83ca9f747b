/** Shared implementation of HTTL, HPTTL, HEXPIRETIME and HPEXPIRETIME, which report when hash fields expire. */
import type { TimeForm } from '#engine/commands/expiry.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { firstFieldAt } from './field-arguments.ts';
import { findField, findHash } from './find-hash.ts';

const NO_FIELD = -2;
const NO_EXPIRY = -1;

export function replyFieldTimes(context: CommandContext, { unit, relative }: TimeForm): void {
  const { args, keyspace, reply } = context;
  const found = findHash(context);
  if (found === 'refused') return;
  const first = firstFieldAt(context, 2);
  if (first === 0) return;
  reply.array(args.count - first);
  for (let i = first; i < args.count; i++) {
    if (found === 'none' || !findField(context, i)) {
      reply.integer(NO_FIELD);
      continue;
    }
    const { expiresAtMs } = keyspace.hashes;
    const time = expiresAtMs - (relative ? keyspace.nowMs : 0);
    if (expiresAtMs === 0) reply.integer(NO_EXPIRY);
    else reply.integer(unit === 'seconds' ? Math.ceil(time / 1000) : time);
  }
}
