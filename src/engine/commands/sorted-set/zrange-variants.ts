/**
 * Implements ZREVRANGE, ZRANGEBYSCORE, ZREVRANGEBYSCORE, ZRANGEBYLEX and ZREVRANGEBYLEX, which the options of ZRANGE
 * have replaced. A lexicographic range assumes that all scores are equal.
 */
import {
  KEY,
  LIMIT_ARGUMENT,
  oneKey,
  optionalToken,
  sortedSetCommand,
} from '#engine/commands/define.ts';
import { replyRange } from './range-query.ts';

const READS_RANGE = {
  complexity: 'O(log(N)+M), N = members, M = members returned',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
} as const;

export const zrevrange = sortedSetCommand({
  ...READS_RANGE,
  name: 'zrevrange',
  arity: -4,
  since: '1.2.0',
  deprecated: { since: '6.2.0', replacedBy: '`ZRANGE` with the `REV` argument' },
  summary: 'Returns the sorted-set members between two ranks, highest score first.',
  arguments: [
    KEY,
    { name: 'start', type: 'integer' },
    { name: 'stop', type: 'integer' },
    optionalToken('WITHSCORES'),
  ],
  run: (context) => replyRange(context, 'rank', 'reverse'),
});

export const zrangebyscore = sortedSetCommand({
  ...READS_RANGE,
  name: 'zrangebyscore',
  arity: -4,
  since: '1.0.5',
  deprecated: { since: '6.2.0', replacedBy: '`ZRANGE` with the `BYSCORE` argument' },
  summary: 'Returns the sorted-set members whose scores are between two bounds, lowest first.',
  arguments: [
    KEY,
    { name: 'min', type: 'double' },
    { name: 'max', type: 'double' },
    {
      name: 'withscores',
      since: '2.0.0',
      type: 'pure-token',
      token: 'WITHSCORES',
      flags: ['optional'],
    },
    LIMIT_ARGUMENT,
  ],
  run: (context) => replyRange(context, 'score', 'forward'),
});

export const zrevrangebyscore = sortedSetCommand({
  ...READS_RANGE,
  name: 'zrevrangebyscore',
  arity: -4,
  since: '2.2.0',
  deprecated: { since: '6.2.0', replacedBy: '`ZRANGE` with the `REV` and `BYSCORE` arguments' },
  summary: 'Returns the sorted-set members whose scores are between two bounds, highest first.',
  arguments: [
    KEY,
    { name: 'max', type: 'double' },
    { name: 'min', type: 'double' },
    optionalToken('WITHSCORES'),
    LIMIT_ARGUMENT,
  ],
  run: (context) => replyRange(context, 'score', 'reverse'),
});

export const zrangebylex = sortedSetCommand({
  ...READS_RANGE,
  name: 'zrangebylex',
  arity: -4,
  since: '2.8.9',
  deprecated: { since: '6.2.0', replacedBy: '`ZRANGE` with the `BYLEX` argument' },
  summary: 'Returns the sorted-set members in a lexicographic range, in ascending order.',
  arguments: [
    KEY,
    { name: 'min', type: 'string' },
    { name: 'max', type: 'string' },
    LIMIT_ARGUMENT,
  ],
  run: (context) => replyRange(context, 'member', 'forward'),
});

export const zrevrangebylex = sortedSetCommand({
  ...READS_RANGE,
  name: 'zrevrangebylex',
  arity: -4,
  since: '2.8.9',
  deprecated: { since: '6.2.0', replacedBy: '`ZRANGE` with the `REV` and `BYLEX` arguments' },
  summary: 'Returns the sorted-set members in a lexicographic range, in descending order.',
  arguments: [
    KEY,
    { name: 'max', type: 'string' },
    { name: 'min', type: 'string' },
    LIMIT_ARGUMENT,
  ],
  run: (context) => replyRange(context, 'member', 'reverse'),
});
