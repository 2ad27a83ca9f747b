/** Implements ZINTER, ZUNION and ZDIFF, which combine sorted sets, and their variants that store the result. */
import {
  countedKeys,
  KEYS,
  oneKey,
  optionalToken,
  sortedSetCommand,
} from '#engine/commands/define.ts';
import { COMBINE_ARGUMENTS, operate } from './operations.ts';

const RETURNS_RESULT = {
  since: '6.2.0',
  flags: ['readonly'],
  keys: [countedKeys(1, ['RO', 'access'])],
} as const;

export const zinter = sortedSetCommand({
  ...RETURNS_RESULT,
  name: 'zinter',
  arity: -3,
  summary: 'Returns the members that are in all the given sorted sets, combining their scores.',
  complexity:
    'O(N*K + M*log(M)), N = members of the smallest key, K = keys, M = members in the result',
  arguments: [
    { name: 'numkeys', type: 'integer' },
    KEYS,
    ...COMBINE_ARGUMENTS,
    optionalToken('WITHSCORES'),
  ],
  run: (context) => operate(context, 'intersection', 'reply', 1, 'zinter'),
});

export const zunion = sortedSetCommand({
  ...RETURNS_RESULT,
  name: 'zunion',
  arity: -3,
  summary: 'Returns the members that are in any of the given sorted sets, combining their scores.',
  complexity: 'O(N + M*log(M)), N = members of all keys, M = members in the result',
  arguments: [
    { name: 'numkeys', type: 'integer' },
    KEYS,
    ...COMBINE_ARGUMENTS,
    optionalToken('WITHSCORES'),
  ],
  run: (context) => operate(context, 'union', 'reply', 1, 'zunion'),
});

export const zdiff = sortedSetCommand({
  ...RETURNS_RESULT,
  name: 'zdiff',
  arity: -3,
  summary: 'Returns the members of the first sorted set that are in none of the others.',
  complexity: 'O(N + M*log(M)), N = members of all keys, M = members in the result',
  arguments: [{ name: 'numkeys', type: 'integer' }, KEYS, optionalToken('WITHSCORES')],
  run: (context) => operate(context, 'difference', 'reply', 1, 'zdiff'),
});

const STORES_RESULT = {
  flags: ['write', 'denyoom'],
  keys: [oneKey(1, ['OW', 'update']), countedKeys(2, ['RO', 'access'])],
} as const;

export const zinterstore = sortedSetCommand({
  ...STORES_RESULT,
  name: 'zinterstore',
  arity: -4,
  since: '2.0.0',
  summary:
    'Stores the members that are in all the given sorted sets in a destination key, combining their scores.',
  complexity:
    'O(N*K + M*log(M)), N = members of the smallest key, K = keys, M = members in the result',
  arguments: [
    { name: 'destination', type: 'key', keySpecIndex: 0 },
    { name: 'numkeys', type: 'integer' },
    { name: 'key', type: 'key', keySpecIndex: 1, flags: ['multiple'] },
    ...COMBINE_ARGUMENTS,
  ],
  run: (context) => operate(context, 'intersection', 'store', 2, 'zinterstore'),
});

export const zunionstore = sortedSetCommand({
  ...STORES_RESULT,
  name: 'zunionstore',
  arity: -4,
  since: '2.0.0',
  summary:
    'Stores the members that are in any of the given sorted sets in a destination key, combining their scores.',
  complexity: 'O(N + M*log(M)), N = members of all keys, M = members in the result',
  arguments: [
    { name: 'destination', type: 'key', keySpecIndex: 0 },
    { name: 'numkeys', type: 'integer' },
    { name: 'key', type: 'key', keySpecIndex: 1, flags: ['multiple'] },
    ...COMBINE_ARGUMENTS,
  ],
  run: (context) => operate(context, 'union', 'store', 2, 'zunionstore'),
});

export const zdiffstore = sortedSetCommand({
  ...STORES_RESULT,
  name: 'zdiffstore',
  arity: -4,
  since: '6.2.0',
  summary:
    'Stores the members of the first sorted set that are in none of the others in a destination key.',
  complexity: 'O(N + M*log(M)), N = members of all keys, M = members in the result',
  arguments: [
    { name: 'destination', type: 'key', keySpecIndex: 0 },
    { name: 'numkeys', type: 'integer' },
    { name: 'key', type: 'key', keySpecIndex: 1, flags: ['multiple'] },
  ],
  run: (context) => operate(context, 'difference', 'store', 2, 'zdiffstore'),
});
