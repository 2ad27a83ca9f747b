/** Implements LPUSH, RPUSH, LPUSHX and RPUSHX, which add elements at one end of a list. */
import { KEY, listCommand, oneKey } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { listpackEntryBytes } from '#storage/data/list/listpack-bytes.ts';
import { findList } from './find-list.ts';

/**
 * Pushes the arguments from index 2 onward, in order. If `onlyIfExists` is true, does nothing unless the list exists.
 */
function pushElements(context: CommandContext, atHead: boolean, onlyIfExists: boolean): void {
  const { args, keyspace, reply } = context;
  const found = findList(context, 1);
  if (found === 'refused') return;
  if (found === 'none' && onlyIfExists) {
    reply.integer(0);
    return;
  }
  const { lists } = keyspace;
  const { bytes, count } = args;
  const keyStart = args.start(1);
  const keyEnd = args.end(1);
  let size = 0;
  let overheadBytes = 0;
  for (let i = 2; i < count; i++) {
    const start = args.start(i);
    const end = args.end(i);
    size = lists.push(bytes, keyStart, keyEnd, atHead, bytes, start, end, overheadBytes);
    if (i + 1 < count) overheadBytes += listpackEntryBytes(bytes, start, end) - (end - start);
  }
  raise(context, atHead ? 'lpush' : 'rpush');
  reply.integer(size);
}

const PUSHES = {
  complexity: 'O(N), N = elements given',
  flags: ['write', 'denyoom', 'fast'],
  keys: [oneKey(1, ['RW', 'insert'])],
  arguments: [KEY, { name: 'element', type: 'string', flags: ['multiple'] }],
} as const;

export const lpush = listCommand({
  ...PUSHES,
  name: 'lpush',
  arity: -3,
  since: '1.0.0',
  summary: 'Adds elements at the head of a list.',
  run: (context) => pushElements(context, true, false),
});

export const rpush = listCommand({
  ...PUSHES,
  name: 'rpush',
  arity: -3,
  since: '1.0.0',
  summary: 'Adds elements at the tail of a list.',
  run: (context) => pushElements(context, false, false),
});

export const lpushx = listCommand({
  ...PUSHES,
  name: 'lpushx',
  arity: -3,
  since: '2.2.0',
  summary: 'Adds elements at the head of a list if the list exists.',
  run: (context) => pushElements(context, true, true),
});

export const rpushx = listCommand({
  ...PUSHES,
  name: 'rpushx',
  arity: -3,
  since: '2.2.0',
  summary: 'Adds elements at the tail of a list if the list exists.',
  run: (context) => pushElements(context, false, true),
});
