/** Tests that no command drops events that a group has not acknowledged, and that harmless commands still run. */
import { expect, test } from 'vitest';
import { Scene, STREAM } from './scene.ts';

function started(): Scene {
  const capture = { prefixes: ['order:'], groups: ['g'], whenFull: 'Refuse' } as const;
  return new Scene(1, { clusterMode: false }).declare([capture]);
}

test('a consumer can be deleted only after its pending events are claimed', () => {
  const scene = started();
  scene.run('SET order:1 paid', `XREADGROUP GROUP g old STREAMS ${STREAM} >`);
  expect(scene.run(`XGROUP DELCONSUMER ${STREAM} g old`)).toMatch(/^ERR .* pending events/);
  scene.run(`XAUTOCLAIM ${STREAM} g new 0 0`);
  expect(scene.run(`XGROUP DELCONSUMER ${STREAM} g old`)).toBe(0);
  expect(scene.status().streams[0].backlogEvents).toBe(2);
});

test('a group moves back, but never forward', () => {
  const scene = started();
  scene.run('SET order:1 paid');
  const last = scene.events()[1].id;
  for (const line of [
    `XGROUP SETID ${STREAM} g $`,
    `XGROUP SETID ${STREAM} g ${last}`,
    `XCLAIM ${STREAM} g one 0 0-1 LASTID ${last}`,
  ])
    expect(scene.run(line)).toMatch(/^ERR the group would skip events/);
  scene.run(`XREADGROUP GROUP g one NOACK STREAMS ${STREAM} >`);
  expect(scene.status().streams[0].backlogEvents).toBe(0);
  expect(scene.run(`XGROUP SETID ${STREAM} g $`)).toBe('OK');
  expect(scene.run(`XGROUP SETID ${STREAM} g 0`)).toBe('OK');
  expect(scene.status().streams[0].backlogEvents).toBe(2);
});

test('FLUSHDB clears a database only if it has no captured key', () => {
  const scene = started();
  scene.run('SELECT 1', 'SET page:home html', 'SET order:1 paid');
  expect(scene.run('FLUSHDB')).toMatch(/^ERR .*change capture/);
  expect(scene.run('DEL order:1', 'FLUSHDB')).toBe('OK');
  expect(scene.run('DBSIZE')).toBe(0);
  expect(scene.run('SELECT 0', 'FLUSHDB')).toMatch(/^ERR .*change capture/);
  expect(scene.lines()).toEqual(['start created', 'set order:1 paid', 'del order:1 paid']);
});

test('the status reports how long the free capacity lasts at the recent rate', () => {
  const scene = started();
  expect(scene.status().streams[0].lastsMs).toBeUndefined();
  for (let second = 0; second < 20; second++)
    scene.pass(1000).run(`SET order:1 ${'x'.repeat(10_000)}`);
  const { lastsMs = 0, capacityBytes, backlogBytes } = scene.status().streams[0];
  const expectedMs = ((capacityBytes - backlogBytes) / backlogBytes) * 20_000;
  expect(lastsMs / expectedMs).toBeCloseTo(1, 0);
  expect(scene.pass(121_000).status().streams[0].lastsMs).toBeUndefined();
});
