/** Tests a change capture whose outbox IDs go back with the shard time. */
import { expect, test } from 'vitest';
import { Scene } from './scene.ts';

test('a rewind begins an epoch, so that no later event counts as a duplicate', () => {
  const scene = new Scene(2).declare([{}]);
  const moveClocks = (byMs: number): void => {
    for (const { members } of scene.shards)
      for (const { clock } of members) clock.wallOffsetMs += byMs;
    scene.pass(2000);
  };
  moveClocks(86_400_000);
  scene.run('SET a 1');
  expect(scene.lines()).toEqual(['start created', 'set a 1']);
  moveClocks(-86_400_000);
  scene.restart().run('SET a 2');
  expect([...new Set(scene.lines())]).toEqual(['start recovery', 'set a 2']);
});
