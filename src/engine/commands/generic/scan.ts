/** Implements SCAN, which iterates over the keys of the selected database with a cursor. */
import { genericCommand } from '#engine/commands/define.ts';
import { isWanted, readCursor, readScanOptions } from '#engine/commands/scan-options.ts';
import type { CommandContext } from '#engine/commands/spec.ts';

function run(context: CommandContext): void {
  const { args, keyspace, physicalDb, reply } = context;
  const cursor = readCursor(context, 1);
  if (cursor === undefined) return;
  const options = readScanOptions(context, 2, 'TYPE');
  if (options === undefined) return;
  reply.array(2);
  const at = reply.beginArray();
  let count = 0;
  const next = keyspace.scan(physicalDb, cursor, options.count, (bytes, start, end, type) => {
    if (!isWanted(args, options, bytes, start, end, type)) return;
    reply.bulk(bytes, start, end);
    count++;
  });
  reply.endArray(at, count);
  reply.insertBulkInteger(at, next);
}

export const scan = genericCommand({
  name: 'scan',
  arity: -2,
  since: '2.8.0',
  summary: 'Returns the next batch of keys in a cursor-based scan of the selected database.',
  complexity: 'O(1) per call, O(N) for a full scan, N = all keys',
  flags: ['readonly'],
  keys: [],
  scope: 'whole',
  arguments: [
    { name: 'cursor', type: 'integer' },
    { name: 'pattern', type: 'pattern', token: 'MATCH', flags: ['optional'] },
    { name: 'count', type: 'integer', token: 'COUNT', flags: ['optional'] },
    { name: 'type', since: '6.0.0', type: 'string', token: 'TYPE', flags: ['optional'] },
  ],
  tips: ['nondeterministic_output', 'request_policy:special', 'response_policy:special'],
  run,
});
