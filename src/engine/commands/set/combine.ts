/** Implements SINTER, SUNION and SDIFF, which combine sets, and their variants that store the result. */
import { KEYS, oneKey, remainingKeys, setCommand } from '#engine/commands/define.ts';
import { replyWithMembers, storeMembers } from './operations.ts';

const RETURNS_RESULT = {
  since: '1.0.0',
  flags: ['readonly'],
  keys: [remainingKeys(1, ['RO', 'access'])],
  arguments: [KEYS],
  tips: ['nondeterministic_output_order'],
} as const;

export const sinter = setCommand({
  ...RETURNS_RESULT,
  name: 'sinter',
  arity: -2,
  summary: 'Returns the members that are in all the given sets.',
  complexity: 'O(N*M), N = members of the smallest set, M = sets',
  run: (context) => replyWithMembers(context, 'intersection'),
});

export const sunion = setCommand({
  ...RETURNS_RESULT,
  name: 'sunion',
  arity: -2,
  summary: 'Returns the members that are in any of the given sets.',
  complexity: 'O(N), N = members of all sets',
  run: (context) => replyWithMembers(context, 'union'),
});

export const sdiff = setCommand({
  ...RETURNS_RESULT,
  name: 'sdiff',
  arity: -2,
  summary: 'Returns the members of the first set that are in none of the other sets.',
  complexity: 'O(N), N = members of all sets',
  run: (context) => replyWithMembers(context, 'difference'),
});

const STORES_RESULT = {
  since: '1.0.0',
  flags: ['write', 'denyoom'],
  arguments: [
    { name: 'destination', type: 'key', keySpecIndex: 0 },
    { name: 'key', type: 'key', keySpecIndex: 1, flags: ['multiple'] },
  ],
} as const;

export const sinterstore = setCommand({
  ...STORES_RESULT,
  name: 'sinterstore',
  arity: -3,
  summary: 'Stores the members that are in all the given sets in a destination key.',
  complexity: 'O(N*M), N = members of the smallest set, M = sets',
  keys: [oneKey(1, ['RW', 'update']), remainingKeys(2, ['RO', 'access'])],
  run: (context) => storeMembers(context, 'intersection'),
});

export const sunionstore = setCommand({
  ...STORES_RESULT,
  name: 'sunionstore',
  arity: -3,
  summary: 'Stores the members that are in any of the given sets in a destination key.',
  complexity: 'O(N), N = members of all sets',
  keys: [oneKey(1, ['OW', 'update']), remainingKeys(2, ['RO', 'access'])],
  run: (context) => storeMembers(context, 'union'),
});

export const sdiffstore = setCommand({
  ...STORES_RESULT,
  name: 'sdiffstore',
  arity: -3,
  summary:
    'Stores the members of the first set that are in none of the other sets in a destination key.',
  complexity: 'O(N), N = members of all sets',
  keys: [oneKey(1, ['OW', 'update']), remainingKeys(2, ['RO', 'access'])],
  run: (context) => storeMembers(context, 'difference'),
});
