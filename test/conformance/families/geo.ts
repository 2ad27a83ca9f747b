/**
 * Generates random geospatial commands for the conformance tests. STOREDIST is omitted, because the last digit of a
 * distance depends on the math library's sine function.
 */
import type { Draw } from '../draw.ts';
import type { Family } from './family.ts';

/** Longitudes at the edges and center of the map, and at boundaries that geohash cells of many sizes share. */
const CORNERS = ['0', '90', '-90', '45', '-180', '180', '179.999999', '-179.999999', '11.25'];
const HEIGHTS = ['0', '85.05112878', '-85.05112878', '42.52556439', '-70', '67', '81', '-84.9'];
const WRONG = ['181', '-1e300', 'x', '', '90.5', 'inf', 'nan'];

function longitude(d: Draw): string {
  if (d.random.chance(0.01)) return d.of(WRONG);
  if (d.random.chance(0.1)) return d.of(CORNERS);
  // Pick from two small areas or from the whole map.
  const [middle, width] = d.of([
    [13, 1],
    [-122, 0.01],
    [0, 360],
  ]);
  return String(middle + (d.random.uint32() / 2 ** 32 - 0.5) * width);
}

function latitude(d: Draw): string {
  if (d.random.chance(0.01)) return d.of(WRONG);
  if (d.random.chance(0.1)) return d.of(HEIGHTS);
  const [middle, width] = d.of([
    [52, 1],
    [37, 0.01],
    [0, 170],
  ]);
  return String(middle + (d.random.uint32() / 2 ** 32 - 0.5) * width);
}

function member(d: Draw): string {
  return d.random.chance(0.98) ? `m${d.random.below(60)}` : d.value();
}

function unit(d: Draw): string {
  return d.of(['m', 'km', 'ft', 'mi', 'KM', 'Mi', 'km', 'km', d.random.chance(0.1) ? 'x' : 'm']);
}

/** Returns a distance from zero to more than the size of the Earth, or occasionally an invalid one. */
function length(d: Draw): string {
  if (d.random.chance(0.05)) return d.of(['0', '-1', 'x', '', '1e9', '20038', '5000']);
  return String((d.random.uint32() / 2 ** 32) * 10 ** d.random.below(8));
}

function middle(d: Draw): string[] {
  return d.random.chance(0.4)
    ? ['FROMMEMBER', member(d)]
    : ['fromlonlat', longitude(d), latitude(d)];
}

function shape(d: Draw): string[] {
  return d.random.chance(0.5)
    ? ['BYRADIUS', length(d), unit(d)]
    : ['bybox', length(d), length(d), unit(d)];
}

function order(d: Draw): string[] {
  const count = d.of(['1', '3', '10', '1000', d.random.chance(0.1) ? d.integer() : '5']);
  return [
    ...d.some(['ASC', 'DESC'], 0.2),
    ...(d.random.chance(0.4) ? ['COUNT', count, ...d.some(['ANY'])] : []),
  ];
}

/** Shuffles the argument groups, and occasionally drops or repeats one. */
function mixed(d: Draw, parts: readonly (readonly string[])[]): string[] {
  const rest = [...parts];
  if (d.random.chance(0.02)) rest.pop();
  if (d.random.chance(0.02)) rest.push(d.of(parts));
  const line: string[] = [];
  while (rest.length > 0) line.push(...rest.splice(d.random.below(rest.length), 1)[0]);
  return line;
}

const extras = (d: Draw): string[] => d.some(['WITHDIST', 'WITHCOORD', 'WITHHASH'], 0.4);

function radiusOptions(d: Draw): string[] {
  const stored = d.random.chance(0.2) ? ['STORE', d.key()] : [];
  return mixed(d, [order(d), stored.length > 0 && d.random.chance(0.95) ? [] : extras(d), stored]);
}

export const geo: Family = {
  commands: {
    GEOADD: (d) => [
      d.key(),
      ...d.some(['NX', 'XX', 'CH'], 0.1),
      ...d.times(20, () => [longitude(d), latitude(d), member(d)]),
    ],
    GEODIST: (d) => [d.key(), member(d), member(d), ...(d.random.chance(0.5) ? [unit(d)] : [])],
    GEOHASH: (d) => [d.key(), ...d.times(4, () => [member(d)])],
    GEOPOS: (d) => [d.key(), ...d.times(4, () => [member(d)])],
    GEOSEARCH: (d) => [d.key(), ...mixed(d, [middle(d), shape(d), order(d), extras(d)])],
    GEOSEARCHSTORE: (d) => [d.key(), d.key(), ...mixed(d, [middle(d), shape(d), order(d)])],
    GEORADIUS: (d) => [d.key(), longitude(d), latitude(d), length(d), unit(d), ...radiusOptions(d)],
    GEORADIUS_RO: (d) => [
      d.key(),
      longitude(d),
      latitude(d),
      length(d),
      unit(d),
      ...mixed(d, [order(d), extras(d)]),
    ],
    GEORADIUSBYMEMBER: (d) => [d.key(), member(d), length(d), unit(d), ...radiusOptions(d)],
    GEORADIUSBYMEMBER_RO: (d) => [
      d.key(),
      member(d),
      length(d),
      unit(d),
      ...mixed(d, [order(d), extras(d)]),
    ],
  },
  dump: () => [],
};
