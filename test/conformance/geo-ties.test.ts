import { expect, test } from 'vitest';
import { fromLatin1 } from '#base/bytes.ts';
import { Engine } from '#engine/commands/testing/engine.ts';
import type { Line } from './draw.ts';
import { differOnlyInTies, tiesOf } from './geo-ties.ts';
import { request } from './redis-server.ts';

test('only distinct members with the same position are interchangeable', () => {
  const engine = new Engine();
  const run = (line: Line) => engine.feed(fromLatin1(request(line)));
  run('GEOADD k 1 1 a 1 1 b 1 1 c 2 2 d 2 2 e'.split(' '));
  const ties = tiesOf('GEORADIUS k 0 0 1000 km COUNT 2'.split(' '), run);
  const isAccepted = (...ours: string[]) =>
    differOnlyInTies(request(ours), request(['a', 'b']), ties);
  expect(isAccepted('c', 'a')).toBe(true);
  expect([isAccepted('a', 'd'), isAccepted('a', 'a'), isAccepted('a')]).toEqual([
    false,
    false,
    false,
  ]);
});
