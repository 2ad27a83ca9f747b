/** Implements PFCOUNT, which estimates the number of distinct elements in one or more HyperLogLogs. */
import { hyperLogLogCommand, KEYS, remainingKeys } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { toInt64 } from '#protocol/resp/number.ts';
import { estimate } from './estimate.ts';
import { findHyperLogLog } from './find-hyperloglog.ts';
import { COUNT_AT, countValues, REGISTERS, STALE, STALE_AT, mergeInto } from './registers.ts';

const histogram = new Int32Array(64);
const union = new Uint8Array(REGISTERS);
const count = new Uint8Array(8);
const countView = new DataView(count.buffer);

function run(context: CommandContext): void {
  const { args, reply } = context;
  if (args.count === 2) {
    countOne(context);
    return;
  }
  union.fill(0);
  for (let i = 1; i < args.count; i++) {
    const found = findHyperLogLog(context, i);
    if (found === 'refused') return;
    if (found === 'found' && !mergeInto(union, context.keyspace.value)) {
      reply.error(ERRORS.damagedHyperLogLog);
      return;
    }
  }
  histogram.fill(0);
  for (let i = 0; i < REGISTERS; i++) histogram[union[i]]++;
  reply.integer(estimate(histogram));
}

/** Counts a single key. The count is cached in the string's header until the registers change. */
function countOne(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const found = findHyperLogLog(context, 1);
  if (found === 'refused') return;
  if (found === 'none') {
    reply.integer(0);
    return;
  }
  const { value } = keyspace;
  if ((value.bytes[value.start + STALE_AT] & STALE) === 0) {
    reply.integer(toInt64(value.view.getBigInt64(value.start + COUNT_AT, true)) ?? 0);
    return;
  }
  histogram.fill(0);
  if (!countValues(value, histogram)) {
    reply.error(ERRORS.damagedHyperLogLog);
    return;
  }
  const estimated = estimate(histogram);
  reply.integer(estimated);
  // A replica or following shard must not change the string, which has to match its source's.
  if (keyspace.role === 'replica' || keyspace.keepsExpired) return;
  countView.setUint32(0, estimated % 2 ** 32, true);
  countView.setUint32(4, Math.floor(estimated / 2 ** 32), true);
  keyspace.overwrite(args.bytes, args.start(1), args.end(1), COUNT_AT, count, 0, count.length);
}

export const pfcount = hyperLogLogCommand({
  name: 'pfcount',
  arity: -2,
  since: '2.8.9',
  summary: 'Estimates the number of distinct elements added to one or more HyperLogLogs.',
  complexity: 'O(1) for one key, O(N) for N keys, with a large constant',
  flags: ['readonly', 'may_replicate'],
  keys: [remainingKeys(1, ['RW', 'access'])],
  arguments: [KEYS],
  run,
});
