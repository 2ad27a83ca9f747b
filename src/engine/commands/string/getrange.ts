/** Implements GETRANGE, which returns a byte range of a string. */
import type { CommandSpec } from '#engine/commands/spec.ts';
import { replyRange } from './range.ts';

const run = replyRange;

export const getrange: CommandSpec = {
  name: 'getrange',
  arity: 4,
  group: 'string',
  since: '2.4.0',
  summary: 'Returns the bytes of a string between two offsets.',
  complexity: 'O(N), N = bytes returned',
  flags: ['readonly'],
  categories: ['read', 'string'],
  keys: [{ flags: ['RO', 'access'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [
    { name: 'key', type: 'key', keySpecIndex: 0 },
    { name: 'start', type: 'integer' },
    { name: 'end', type: 'integer' },
  ],
  run,
};
