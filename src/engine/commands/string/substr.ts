/** Implements SUBSTR, the old name of GETRANGE, which returns a byte range of a string. */
import { KEY, oneKey, stringCommand } from '#engine/commands/define.ts';
import { replyRange } from './range.ts';

const run = replyRange;

export const substr = stringCommand({
  name: 'substr',
  arity: 4,
  since: '1.0.0',
  deprecated: { since: '2.0.0', replacedBy: '`GETRANGE`' },
  summary: 'Returns the bytes of a string between two offsets, like GETRANGE.',
  complexity: 'O(N), N = bytes returned',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY, { name: 'start', type: 'integer' }, { name: 'end', type: 'integer' }],
  run,
});
