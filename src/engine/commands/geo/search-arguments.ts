/** COMMAND DOCS descriptions and key specs for the arguments that the geo search commands share. */
import { optionalToken, pureToken } from '#engine/commands/define.ts';
import type { ArgumentDoc, KeySpec } from '#engine/commands/spec.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { UNIT_ARGUMENT } from './position-arguments.ts';

/** The center and shape arguments of GEOSEARCH and GEOSEARCHSTORE. */
export const AREA_ARGUMENTS: readonly ArgumentDoc[] = [
  {
    name: 'from',
    type: 'oneof',
    arguments: [
      { name: 'member', type: 'string', token: 'FROMMEMBER' },
      {
        name: 'fromlonlat',
        type: 'block',
        token: 'FROMLONLAT',
        arguments: [
          { name: 'longitude', type: 'double' },
          { name: 'latitude', type: 'double' },
        ],
      },
    ],
  },
  {
    name: 'by',
    type: 'oneof',
    arguments: [
      {
        name: 'circle',
        type: 'block',
        arguments: [{ name: 'radius', type: 'double', token: 'BYRADIUS' }, UNIT_ARGUMENT],
      },
      {
        name: 'box',
        type: 'block',
        arguments: [
          { name: 'width', type: 'double', token: 'BYBOX' },
          { name: 'height', type: 'double' },
          UNIT_ARGUMENT,
        ],
      },
    ],
  },
];

export const ORDER_ARGUMENT: ArgumentDoc = {
  name: 'order',
  type: 'oneof',
  flags: ['optional'],
  arguments: [pureToken('ASC'), pureToken('DESC')],
};

const ANY: ArgumentDoc = optionalToken('ANY');

export const COUNT_ARGUMENT = countWith(ANY);
/** GEORADIUS also documents the version that added ANY. */
export const GEORADIUS_COUNT_ARGUMENT = countWith({ ...ANY, since: '6.2.0' });

function countWith(any: ArgumentDoc): ArgumentDoc {
  return {
    name: 'count-block',
    type: 'block',
    flags: ['optional'],
    arguments: [{ name: 'count', type: 'integer', token: 'COUNT' }, any],
  };
}

export const WITH_ARGUMENTS: readonly ArgumentDoc[] = [
  optionalToken('WITHCOORD'),
  optionalToken('WITHDIST'),
  optionalToken('WITHHASH'),
];

/** The STORE and STOREDIST options of GEORADIUS and GEORADIUSBYMEMBER, which declare their key specs in this order. */
export const STORE_ARGUMENT: ArgumentDoc = {
  name: 'store',
  type: 'oneof',
  flags: ['optional'],
  arguments: [
    { name: 'storekey', type: 'key', token: 'STORE', displayText: 'key', keySpecIndex: 1 },
    { name: 'storedistkey', type: 'key', token: 'STOREDIST', displayText: 'key', keySpecIndex: 2 },
  ],
};

/** The key spec of a STORE or STOREDIST option. If the option is repeated, the last one names the destination. */
export function storeKeySpec(keyword: 'STORE' | 'STOREDIST', optionsAt: number): KeySpec {
  const locate = (args: Arguments): number => {
    let found = -1;
    for (let i = optionsAt; i + 1 < args.count; i++) {
      if (args.equalsIgnoreCase(i, keyword)) found = ++i;
      else if (args.equalsIgnoreCase(i, 'STORE') || args.equalsIgnoreCase(i, 'STOREDIST')) i++;
    }
    return found;
  };
  return {
    flags: ['OW', 'update'],
    begin: { keyword, startFrom: optionsAt, locate },
    find: { last: 0, step: 1, limit: 0 },
  };
}
