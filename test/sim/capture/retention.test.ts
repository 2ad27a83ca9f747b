/** Tests what a change capture does when its consumers are slow. */
import { expect, test } from 'vitest';
import type { Reply } from '../clients/client.ts';
import { eventsOf } from './events.ts';
import { Scene, STREAM } from './scene.ts';

const VALUE = 'x'.repeat(1000);
const SMALL = { maxBytes: 100_000, groups: ['g'], prefixes: ['in:'] };
const FULL = /OOM change capture 'c' is full/;
/** Keys in the slots of the first and of the second shard. */
const [NEAR, FAR] = ['in:{b}', 'in:{a}'];

/** Writes until a write is refused, but at most 400 times. Returns the number of accepted writes. */
function fill(scene: Scene, key: string): number {
  let count = 0;
  while (count < 400 && scene.call('SET', key, `${count} ${VALUE}`) === 'OK') count++;
  return count;
}

/** Reads and acknowledges all events. */
function consume(scene: Scene, group = 'g') {
  const all = [];
  for (;;) {
    const reply = scene.pass(1200).run(`XREADGROUP GROUP ${group} one STREAMS ${STREAM} >`);
    if (reply === null) return all;
    const events = eventsOf((reply as Reply[][])[0][1]);
    scene.call('XACK', STREAM, group, ...events.map(({ id }) => id));
    all.push(...events);
  }
}

test.each([NEAR, FAR])('Refuse loses no event of %s, and accepts writes again', (key) => {
  const scene = new Scene(2).declare([{ ...SMALL, whenFull: 'Refuse' }]);
  const count = fill(scene, key);
  expect(count).toBeLessThan(200);
  expect(scene.run(`DEL ${key}`)).toMatch(FULL);
  expect(scene.run('SET {a}other v', 'SET {b}other v', `STRLEN ${key}`)).toBeGreaterThan(1000);
  expect(scene.status().streams).toMatchObject([{ state: 'full', slowestGroup: 'g' }]);
  const numbers = consume(scene)
    .slice(1)
    .map(({ value }) => Number.parseInt(value, 10));
  expect(numbers).toEqual([...Array(count).keys()]);
  expect(scene.run(`DEL ${key}`)).toBe(1);
});

test('reading without acknowledging makes no room', () => {
  const scene = new Scene(1).declare([{ ...SMALL, whenFull: 'Refuse' }]);
  fill(scene, NEAR);
  const connection = scene.connectionTo(scene.shards[0]);
  const read = ['XREADGROUP', 'GROUP', 'g', 'one', 'COUNT', '1', 'STREAMS', STREAM, '>'];
  connection.commands([read, ['SET', NEAR, 'v']]);
  scene.pass(100);
  expect(connection.replies.at(-1)).toMatchObject({ line: expect.stringMatching(FULL) });
});

test('a full capture rolls back scripts and transactions, and delays expiry', () => {
  const scene = new Scene(1, { clusterMode: false }).declare([{ ...SMALL, whenFull: 'Refuse' }]);
  scene.run('SET in:timed v PX 3000');
  fill(scene, NEAR);
  const script = "redis.call('SET', 'out', 'v'); redis.pcall('SET', 'in:k', 'v'); return 1";
  expect(scene.call('EVAL', script, '0')).toMatch(FULL);
  expect(scene.run('MULTI', 'SET out v', 'SET in:k v', 'EXEC')).toMatch(/^EXECABORT.*OOM change/);
  expect(scene.pass(4000).run('RANDOMKEY', 'EXISTS out in:k in:timed')).toBe(0);
  expect(consume(scene).at(-1)).toMatchObject({ op: 'expired', key: 'in:timed', old: 'v' });
});

test.each([NEAR, FAR])('Gap refuses no write of %s, and marks the loss', (key) => {
  const scene = new Scene(2).declare([SMALL]);
  expect(fill(scene, key)).toBe(400);
  expect(scene.status().streams).toMatchObject([{ state: 'gap', gaps: 1 }]);
  expect(scene.run(`CAPTURE EMIT c ${key}`)).toMatch(/^TRYAGAIN/);
  const events = consume(scene);
  expect(events.slice(-2)).toMatchObject([
    { op: 'gap', reason: 'stream-full' },
    { op: 'start', reason: 'gap' },
  ]);
  const numbers = events.slice(1, -2).map(({ value }) => Number.parseInt(value, 10));
  expect(numbers).toEqual([...numbers.keys()]);
  scene.run(`CAPTURE EMIT c ${key}`);
  expect(scene.pass(100).run(`CAPTURE EMIT c ${key}`)).toBe(1);
});

test("Gap refuses no write while the stream's shard is down", () => {
  const scene = new Scene(2).declare([{ ...SMALL, groups: [] }]);
  const [owner, other] = scene.shards;
  for (const node of owner.members) owner.crash(node);
  expect(fill(scene, FAR)).toBe(400);
  expect(scene.status(other).outboxBytes).toBeLessThan(102_000);
  scene.restart([owner]).pass(2000).run(`SET ${FAR} last`);
  expect(scene.lines().slice(-3)).toEqual(['gap outbox-full', 'start gap', `set ${FAR} last`]);
});

test.each([
  ['Gap', 'OK', ['gap large-write', 'start gap']],
  ['Refuse', expect.stringContaining('too many keys'), []],
] as const)('a unit with too many keys loses none silently: %s', (whenFull, reply, lines) => {
  const scene = new Scene(1, { limits: { memoryLimitBytes: 256 << 20 } }).declare([{ whenFull }]);
  const [shard] = scene.shards;
  scene.events();
  const pairs = Array.from({ length: 60_000 }, (_, at) => [`{b}${at}`, 'v']).flat();
  scene.connectionTo(shard).commands([['MSET', ...pairs]]);
  const answer = scene.pass(1000).connectionTo(shard).replies.at(-1) as string | { line: string };
  expect(typeof answer === 'string' ? answer : answer.line).toEqual(reply);
  expect(scene.lines()).toEqual(lines);
});

test('only events that every group has acknowledged are trimmed', () => {
  const scene = new Scene(1).declare([{ ...SMALL, groups: ['g', 'h'], whenFull: 'Refuse' }]);
  const count = fill(scene, NEAR);
  const [start] = consume(scene);
  expect(scene.status().streams).toMatchObject([
    { state: 'full', slowestGroup: 'h', backlogEvents: count + 1 },
  ]);
  expect(scene.status().streams[0].backlogAgeMs).toBeGreaterThan(2000);
  expect(consume(scene, 'h')).toHaveLength(count + 1);
  expect(scene.status().streams).toMatchObject([{ state: 'open', backlogEvents: 0 }]);
  for (const command of [
    `XREAD STREAMS ${STREAM} ${start.id}`,
    `XRANGE ${STREAM} (${start.id} +`,
    `XGROUP CREATE ${STREAM} new ${start.id}`,
    `XGROUP SETID ${STREAM} g ${start.id}`,
  ])
    expect(scene.run(command)).toMatch(/^TRIMMED/);
  const [oldest] = eventsOf(scene.run(`XRANGE ${STREAM} - +`));
  const before = oldest.id.replace(/\d+$/, (sequence) => String(Number(sequence) - 1));
  for (const id of ['0', before])
    expect(JSON.stringify(scene.run(`XREAD COUNT 1 STREAMS ${STREAM} ${id}`))).toContain(oldest.id);
});

test('with Refuse, a group that is created later gets every event', () => {
  const scene = new Scene(1).declare([{ ...SMALL, groups: [], whenFull: 'Refuse' }]);
  const count = fill(scene, NEAR);
  expect(scene.run(`SET ${NEAR} v`)).toMatch(FULL);
  expect(scene.status().streams[0]).toMatchObject({ state: 'full', backlogEvents: 1 + count });
  scene.run(`XGROUP CREATE ${STREAM} g 0`);
  expect(consume(scene)).toHaveLength(1 + count);
  expect(scene.run(`SET ${NEAR} v`)).toBe('OK');
});

test('with Gap, a stream without groups keeps the newest events, and never has a gap', () => {
  const scene = new Scene(1).declare([{ ...SMALL, groups: [], whenFull: 'Gap' }]);
  expect(fill(scene, NEAR)).toBe(400);
  const numbers = scene.events().map(({ value }) => Number.parseInt(value, 10));
  expect(numbers.length).toBeGreaterThan(50);
  expect(numbers).toEqual(numbers.map((_, at) => 400 - numbers.length + at));
  expect(scene.run(`MEMORY USAGE ${STREAM}`)).toBeLessThan(80_000);
});

test('maxBytes is reserved, so that deletes have room for their events at full memory', () => {
  const scene = new Scene(1, { limits: { maxmemoryBytes: 2 << 20 } });
  scene.declare([{ maxBytes: 1 << 20, groups: ['g'], values: 'Old', whenFull: 'Refuse' }]);
  let count = 0;
  while (scene.call('SET', `k${count}`, 'x'.repeat(10_000)) === 'OK') count++;
  expect(count).toBeLessThan(106);
  for (let at = 0; at < count; at++) expect(scene.run(`DEL k${at}`)).toBe(1);
  expect(scene.events()).toHaveLength(1 + 2 * count);
});
