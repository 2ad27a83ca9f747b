/** Implements KEYS, which returns all keys that match a pattern. */
import { globMatches } from '#base/glob.ts';
import { genericCommand } from '#engine/commands/define.ts';
import { matchesAll } from '#engine/commands/scan-options.ts';
import type { CommandContext } from '#engine/commands/spec.ts';

function run({ args, keyspace, physicalDb, reply }: CommandContext): void {
  const pattern = args.bytes;
  const patternStart = args.start(1);
  const patternEnd = args.end(1);
  const all = matchesAll(args, 1);
  const at = reply.beginArray();
  let count = 0;
  keyspace.forEachKey(physicalDb, (bytes, start, end) => {
    if (!all && !globMatches(pattern, patternStart, patternEnd, bytes, start, end)) return;
    reply.bulk(bytes, start, end);
    count++;
  });
  reply.endArray(at, count);
}

export const keys = genericCommand({
  name: 'keys',
  arity: 2,
  since: '1.0.0',
  summary: 'Returns all keys that match a pattern, in one reply.',
  complexity: 'O(N), N = all keys',
  flags: ['readonly'],
  categories: ['dangerous', 'keyspace', 'read'],
  keys: [],
  scope: 'whole',
  arguments: [{ name: 'pattern', type: 'pattern' }],
  tips: ['request_policy:all_shards', 'nondeterministic_output_order'],
  run,
});
