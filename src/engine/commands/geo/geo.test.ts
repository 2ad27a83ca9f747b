import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { Engine } from '#engine/commands/testing/engine.ts';
import { distanceBetween } from '#engine/geo/distance.ts';
import { type Position, positionOfScore, scoreOfPosition } from '#engine/geo/position-score.ts';

function sicily(): Engine {
  const engine = new Engine();
  const positions = ['13.361389', '38.115556', 'Palermo', '15.087269', '37.502669', 'Catania'];
  expect(engine.call('GEOADD', '{t}s', ...positions)).toBe(':2\r\n');
  return engine;
}

test('positions are stored as 52-bit scores, and replies match Redis digit for digit', () => {
  const engine = sicily();
  expect(engine.call('ZSCORE', '{t}s', 'Palermo')).toBe('$16\r\n3479099956230698\r\n');
  expect(engine.call('GEOHASH', '{t}s', 'Palermo', 'none')).toBe(
    '*2\r\n$11\r\nsqc8b49rny0\r\n$-1\r\n',
  );
  expect(engine.call('GEOPOS', '{t}s', 'Palermo', 'none')).toBe(
    '*2\r\n*2\r\n$20\r\n13.36138933897018433\r\n$20\r\n38.11555639549629859\r\n*-1\r\n',
  );
  expect(engine.call('GEODIST', '{t}s', 'Palermo', 'Catania')).toBe('$11\r\n166274.1516\r\n');
  expect(engine.call('GEODIST', '{t}s', 'Palermo', 'Catania', 'MI')).toBe('$8\r\n103.3182\r\n');
});

test('GEOADD changes nothing if any position is invalid', () => {
  const engine = new Engine();
  expect(engine.call('GEOADD', 'k', '1', '1', 'a', '181', '1', 'b')).toBe(
    '-ERR invalid longitude,latitude pair 181.000000,1.000000\r\n',
  );
  expect(engine.call('EXISTS', 'k')).toBe(':0\r\n');
});

test('a radius search returns exactly the members in range, for random centers', () => {
  const engine = new Engine();
  const random = new Prng(5);
  const positions: Position[] = [];
  for (let i = 0; i < 400; i++) {
    const longitude = (random.uint32() / 2 ** 32 - 0.5) * 360;
    const latitude = (random.uint32() / 2 ** 32 - 0.5) * 160;
    engine.call('GEOADD', 'k', String(longitude), String(latitude), String(i));
    const kept = { longitude: 0, latitude: 0 };
    positionOfScore(scoreOfPosition(longitude, latitude), kept);
    positions.push(kept);
  }
  for (let round = 0; round < 200; round++) {
    const longitude = (random.uint32() / 2 ** 32 - 0.5) * 300;
    const latitude = (random.uint32() / 2 ** 32 - 0.5) * 100;
    // Larger circles may cross the date line, and Redis does not search beyond it.
    const radius = random.below(2_000_000);
    const within = positions
      .map((position, i) => ({
        i,
        meters: distanceBetween(longitude, latitude, position.longitude, position.latitude),
      }))
      .filter(({ meters }) => meters <= radius)
      .sort((a, b) => a.meters - b.meters);
    const line = `GEOSEARCH k FROMLONLAT ${longitude} ${latitude} BYRADIUS ${radius} m ASC`;
    const reply = engine.call(...line.split(' '));
    const expected = within.map(({ i }) => `$${String(i).length}\r\n${i}\r\n`);
    expect(reply).toBe(`*${expected.length}\r\n${expected.join('')}`);
  }
});

test('a stored search result has positions or distances as scores and replaces the destination', () => {
  const engine = sicily();
  const from = ['FROMMEMBER', 'Palermo', 'BYBOX', '400', '400', 'km'];
  engine.call('SET', '{t}to', 'text');
  expect(engine.call('GEOSEARCHSTORE', '{t}to', '{t}s', ...from)).toBe(':2\r\n');
  expect(engine.call('ZSCORE', '{t}to', 'Palermo')).toBe('$16\r\n3479099956230698\r\n');
  expect(engine.call('GEOSEARCHSTORE', '{t}to', '{t}s', ...from, 'STOREDIST')).toBe(':2\r\n');
  const stored = engine.call('ZSCORE', '{t}to', 'Catania').split('\r\n')[1];
  expect(Number(stored)).toBeCloseTo(166.2741516, 6);
  expect(engine.call('GEORADIUS', '{t}s', '0', '0', '1', 'm', 'STORE', '{t}to')).toBe(':0\r\n');
  expect(engine.call('EXISTS', '{t}to')).toBe(':0\r\n');
  expect(engine.call('GEOSEARCHSTORE', '{t}to', '{t}s', ...from, 'WITHDIST')).toBe(
    '-ERR GEOSEARCHSTORE is not compatible with WITHDIST, WITHHASH and WITHCOORD options\r\n',
  );
});
