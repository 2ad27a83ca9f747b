/** Implements DUMP, which serializes a value in RDB format so that RESTORE can load it on Holdfast, Redis or Valkey. */
import { ByteWriter } from '#base/bytes.ts';
import { genericCommand, KEY, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { JsonBudgetError, JsonError } from '#storage/json/errors.ts';
import { DamagedError } from '#storage/rdb/damage.ts';
import { ExpiringHashWriter } from '#storage/rdb/expiring-hash-writer.ts';
import { ValueWriter } from '#storage/rdb/value-writer.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

const payload = new ByteWriter();

function run(context: CommandContext): void {
  const { args, keyspace, reply, session } = context;
  const type = keyspace.find(args.bytes, args.start(1), args.end(1));
  if (type === 'none') {
    reply.null();
    return;
  }
  const form = keyspace.rdbFormOfFound();
  if (form === null) {
    reply.error(
      `ERR DUMP cannot serialize a value of type ${type}: the RDB format does not support it`,
    );
    return;
  }
  // RESTORE could not accept a payload that exceeds the maximum argument length.
  const maxBytes = Math.min(session.limits.bulkBytes, session.limits.replyBytes);
  const writer =
    form === 'hash' && keyspace.hashes.fieldsExpire
      ? new ExpiringHashWriter(payload, maxBytes, context.node.engine.name, keyspace.nowMs)
      : new ValueWriter(payload, maxBytes, form);
  keyspace.visitFound(writer);
  try {
    writer.end((group, consumer) => seenAtMs(context, group, consumer));
    if (writer.overflowed) reply.limitError(ERRORS.resultTooLarge);
    else if (payload.length === 0) reply.null();
    else reply.bulk(payload.bytes, 0, payload.length);
  } catch (error) {
    if (error instanceof JsonBudgetError) reply.limitError(error.message);
    else if (error instanceof JsonError) reply.error(error.message);
    else if (error instanceof DamagedError) reply.error(`ERR ${error.message}; delete the key`);
    else throw error;
  }
  payload.clear();
}

/** Returns the seen time of a consumer of the open stream. */
function seenAtMs({ keyspace }: CommandContext, group: Uint8Array, consumer: Uint8Array): number {
  const groups = keyspace.streamGroups;
  groups.find(group, 0, group.length);
  groups.findConsumer(consumer, 0, consumer.length);
  return groups.seenAtMs;
}

export const dump = genericCommand({
  name: 'dump',
  arity: 2,
  since: '2.6.0',
  summary: 'Serializes a value into a payload that RESTORE accepts on Holdfast, Redis or Valkey.',
  complexity: 'O(N), N = elements and their bytes',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY],
  tips: ['nondeterministic_output'],
  run,
});
