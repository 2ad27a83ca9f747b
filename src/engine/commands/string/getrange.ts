/** Implements GETRANGE, which returns a byte range of a string. */
import { KEY, oneKey, stringCommand } from '#engine/commands/define.ts';
import { replyRange } from './range.ts';

const run = replyRange;

export const getrange = stringCommand({
  name: 'getrange',
  arity: 4,
  since: '2.4.0',
  summary: 'Returns the bytes of a string between two offsets.',
  complexity: 'O(N), N = bytes returned',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY, { name: 'start', type: 'integer' }, { name: 'end', type: 'integer' }],
  run,
});
