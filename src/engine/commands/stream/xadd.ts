/** Implements XADD, which appends an entry to a stream and can trim the stream. */
import { defineCommand, KEY, oneKey, streamCommand } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { HIGHEST, LOWEST } from '#storage/data/stream/id.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { POLICY_ARGUMENT } from './deletion.ts';
import { EntryId } from './entry-id.ts';
import { replyId } from './id-argument.ts';
import { findStream } from './replies.ts';
import { TRIM_ARGUMENTS, Trimming } from './trimming.ts';

const plainTrimming = new Trimming(false);
const trimmingWithPolicies = new Trimming(true);
const entryId = new EntryId();

function run(context: CommandContext, trimming: Trimming): void {
  const { args, keyspace, reply } = context;
  const idAt = trimming.read(context, entryId);
  if (idAt < 0) return;
  const fieldsAt = idAt + 1;
  if (args.count - fieldsAt < 2 || (args.count - fieldsAt) % 2 !== 0) {
    reply.error(ERRORS.wrongArity('xadd'));
    return;
  }
  if (entryId.isNone) {
    reply.error(ERRORS.entryIdZero);
    return;
  }
  // A followed primary replaces `*` with the entry's ID, unless IDMP made it drop the entry as a duplicate.
  if (trimming.isIdempotent && entryId.isGenerated) {
    reply.null();
    return;
  }
  const found = findStream(context, 1);
  if (found === 'refused') return;
  if (found === 'none' && trimming.keyMustExist) {
    reply.null();
    return;
  }
  const last = found === 'found' ? keyspace.streams.lastId : LOWEST;
  if (last.compare(HIGHEST) === 0) {
    reply.error(ERRORS.entryIdsExhausted);
    return;
  }
  if (!entryId.choose(last, keyspace.nowMs)) {
    reply.error(ERRORS.entryIdNotHigher);
    return;
  }
  if (found === 'found' && !trimming.check(context, 1)) return;
  append(context, fieldsAt);
  replyId(reply, entryId.id);
  raise(context, 'xadd');
  if (trimming.run(context) > 0) raise(context, 'xtrim');
}

/** Adds the entry whose fields and values begin at argument `from`. */
function append({ args, keyspace }: CommandContext, from: number): void {
  const { streams } = keyspace;
  const { bytes } = args;
  streams.beginEntry();
  for (let i = from; i < args.count; i += 2) {
    streams.addField(bytes, args.start(i), args.end(i));
    streams.addValue(bytes, args.start(i + 1), args.end(i + 1));
  }
  streams.append(bytes, args.start(1), args.end(1), entryId.id);
}

export const xadd = streamCommand({
  name: 'xadd',
  arity: -5,
  since: '5.0.0',
  summary: 'Appends an entry to a stream and optionally trims the stream.',
  complexity: 'O(log(N)), N = blocks of the stream; trimming adds O(M), M = entries removed',
  flags: ['write', 'denyoom', 'fast'],
  keys: [oneKey(1, ['RW', 'update'])],
  arguments: [
    KEY,
    {
      name: 'nomkstream',
      since: '6.2.0',
      type: 'pure-token',
      token: 'NOMKSTREAM',
      flags: ['optional'],
    },
    { name: 'trim', type: 'block', flags: ['optional'], arguments: TRIM_ARGUMENTS },
    {
      name: 'id-selector',
      type: 'oneof',
      arguments: [
        { name: 'auto-id', type: 'pure-token', token: '*' },
        { name: 'id', type: 'string' },
      ],
    },
    {
      name: 'data',
      type: 'block',
      flags: ['multiple'],
      arguments: [
        { name: 'field', type: 'string' },
        { name: 'value', type: 'string' },
      ],
    },
  ],
  tips: ['nondeterministic_output'],
  run: (context) => run(context, plainTrimming),
});

/** The variant that accepts KEEPREF, DELREF and ACKED, which Redis 8.2 added. */
export const xaddWithPolicies = defineCommand({
  ...xadd,
  arguments: xadd.arguments?.toSpliced(2, 0, POLICY_ARGUMENT),
  run: (context) => run(context, trimmingWithPolicies),
});
