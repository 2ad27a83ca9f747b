/** Tests which events a change capture creates, and what they contain. */
import { expect, test } from 'vitest';
import { ask } from '../clients/ask.ts';
import { eventsOf } from './events.ts';
import { Scene, STREAM } from './scene.ts';

function started(fields = {}, options = {}) {
  const scene = new Scene(1, { clusterMode: false, ...options }).declare([fields]);
  expect(scene.lines()).toEqual(['start created']);
  return scene;
}

test('an event has the state of its key, and a removal has the last value', () => {
  const scene = started();
  scene.run('SELECT 3', 'SET k v PXAT 9000000000123', 'DEL k', 'SELECT 0');
  const common = { key: 'k', db: '3', type: 'string', expiresAt: '9000000000123', last: '1' };
  const time = expect.stringMatching(/^\d{13}$/);
  expect(scene.events()).toEqual([
    { ...common, id: expect.stringMatching(/-1$/), op: 'set', time, value: 'v' },
    { ...common, id: expect.stringMatching(/-2$/), op: 'del', time, value: '', old: 'v' },
  ]);
});

test.each([
  ['HSET k a 1 b "', 'hash', '{"a":"1","b":"\\""}'],
  ['HSETEX k EX 100 FIELDS 1 a 1', 'hash', '{"a":"1"}'],
  ['RPUSH k a b', 'list', '["a","b"]'],
  ['SADD k 1', 'set', '["1"]'],
  ['ZADD k 1.5 a +inf b', 'zset', '{"a":1.5,"b":"inf"}'],
  ['JSON.SET k $ {"a":[1,null]}', 'ReJSON-RL', '{"a":[1,null]}'],
])('%s has its value as JSON, also when it is cold', (command, type, value) => {
  const scene = started({}, { isTiered: true });
  scene.run(command, 'UNLINK k');
  expect(scene.events()).toMatchObject([
    { op: 'set', type, value },
    { op: 'del', type, old: value },
  ]);
});

test.each([
  ['SADD k a b c', 'SREM k a b c'],
  ['HSET k a 1 b 2', 'HDEL k a b'],
  ['ZADD k 1 a 2 b', 'ZREM k a b'],
  ['ZADD k 1 a 2 b', 'ZPOPMIN k 2'],
  ['ZADD k 1 a 2 b', 'ZMPOP 1 k MAX COUNT 2'],
  ['ZADD k 1 a 2 b', 'ZREMRANGEBYSCORE k -inf +inf'],
  ['ZADD k 1 a 2 b', 'ZREMRANGEBYRANK k 0 -1'],
  ['SADD k a b c', 'SPOP k 3'],
  ['RPUSH k a b', 'LPOP k 2'],
  ['RPUSH k a b', 'LMPOP 1 k RIGHT COUNT 2'],
  ['RPUSH k a a', 'LREM k 0 a'],
  ['RPUSH k a b', 'LTRIM k 1 0'],
  ['JSON.SET k $ [1,2]', 'JSON.DEL k'],
])('after %s, %s reports the whole old value or none', (create, remove) => {
  const scene = started();
  scene.run(create, remove);
  const [{ value }, { op, old, omitted }] = scene.events();
  expect([`del ${value}`, 'del emptied']).toContain(`${op} ${old ?? omitted}`);
});

test('binary elements are in base64, and some values are omitted', () => {
  const scene = started();
  scene.run('RPUSH binary a \xff', 'XADD stream * a 1', 'BF.ADD filter a');
  scene.call('SET', 'fits', 'x'.repeat(1024));
  scene.run('APPEND fits x', 'DEL fits');
  expect(
    scene.events().map(({ value, encoding, omitted }) => [value.length, encoding ?? omitted]),
  ).toEqual([
    ['["YQ==","/w=="]'.length, 'base64'],
    [0, 'type'],
    [0, 'type'],
    [1024, undefined],
    [0, 'size'],
    [0, 'size'],
  ]);
});

test('a unit has values for at most 1 MiB', () => {
  const scene = started({ maxValueBytes: 400_000, maxBytes: 32 << 20 });
  scene.call(
    'MSET',
    ...['a', 'b', 'c', 'd'].flatMap((key) => [key, key === 'd' ? 'v' : 'x'.repeat(400_000)]),
  );
  expect(scene.events().map(({ omitted }) => omitted)).toEqual([
    undefined,
    undefined,
    'size',
    undefined,
  ]);
});

test('prefixes, ops and values select the events and their fields', () => {
  const scene = started({ prefixes: ['a:', 'é'], ops: ['del', 'expired'], values: 'New' });
  scene.run('MSET a:1 v b:1 v \xc3\xa9 v', 'DEL a:1 b:1 \xc3\xa9');
  const events = scene.events();
  expect(events.map(({ key }) => key)).toEqual(['a:1', '\xc3\xa9']);
  expect(events.flatMap(({ old, omitted }) => old ?? omitted ?? [])).toEqual([]);
});

test('a unit has one event for each key with its final state, and marks the last one', () => {
  const scene = started();
  scene.run('SET gone 0', 'SET again 0');
  scene.events();
  const repeated = Array.from({ length: 100 }, (_, at) => `INCR n${at % 50}`);
  scene.run('MULTI', 'INCR a', 'DEL gone again', 'INCR a', 'SET again 1', ...repeated, 'EXEC');
  const events = scene.events();
  expect(events.map(({ op, key, value, old }) => `${op} ${key} ${old ?? value}`)).toEqual([
    'del gone 0',
    'del again 0',
    'set a 2',
    'set again 1',
    ...Array.from({ length: 50 }, (_, at) => `set n${at} 2`),
  ]);
  expect(events.map(({ last }) => last).join('')).toBe(`${'0'.repeat(53)}1`);
});

test('a rename removes one key and sets another, and a copy sets only its destination', () => {
  const scene = started();
  scene.run('SET a v', 'RENAME a b', 'COPY b c');
  expect(scene.lines()).toEqual(['set a v', 'del a v', 'set b v', 'set c v']);
});

test('a woken command has its own event, after that of the write that woke it', () => {
  const scene = started();
  const [shard] = scene.shards;
  shard.connect(shard.ready()).command('BLPOP', 'jobs', '0');
  scene.pass(10).run('RPUSH jobs a');
  expect(scene.events()).toMatchObject([
    { op: 'set', value: '["a"]', last: '1' },
    { op: 'del', old: '["a"]', last: '1' },
  ]);
});

test.each(['0', '1'])('expiry has its own event with the value (active expiry: %s)', (isActive) => {
  const scene = started();
  scene.run(`DEBUG SET-ACTIVE-EXPIRE ${isActive}`, 'SET a 1 PX 50', 'SET b 2 PX 51');
  scene.pass(200).run('GET a', 'GET b');
  expect(scene.events().slice(2)).toMatchObject([
    { op: 'expired', key: 'a', old: '1', last: '1' },
    { op: 'expired', key: 'b', old: '2', last: '1' },
  ]);
});

test.each(['allkeys-lru', 'allkeys-random'])(
  'under %s, every evicted key has an event, and the keys of the capture stay',
  (policy) => {
    const scene = new Scene(1, { limits: { maxmemoryBytes: 2 << 20 } });
    const parameters = { 'maxmemory-policy': policy };
    scene.declare([{ maxBytes: 1 << 20, values: 'None' }], { parameters });
    for (let at = 0; at < 300; at++)
      expect(scene.call('SET', `k${at}`, 'x'.repeat(10_000))).toBe('OK');
    const live = new Set<string>();
    for (const { op, key } of scene.events().slice(1)) {
      expect(op !== 'evicted' || live.delete(key)).toBe(true);
      if (op !== 'evicted') live.add(key);
    }
    expect(live.size).toBeLessThan(110);
    expect(new Set(scene.run('KEYS k*') as string[])).toEqual(live);
  },
);

test('a script that is rolled back leaves no event', () => {
  const scene = started();
  const [shard] = scene.shards;
  scene.run('SET kept v');
  const script = "redis.call('DEL', 'kept'); redis.call('SET', 'k', 'v'); redis.call('FLUSHALL')";
  expect(ask(shard, scene.connectionTo(shard), 'EVAL', script, '0')).toMatchObject({
    line: expect.stringContaining('FLUSHALL, FLUSHDB and SWAPDB are refused'),
  });
  scene.run('SET next v');
  expect(scene.lines()).toEqual(['set kept v', 'set next v']);
});

test('the streams stay in database 0 after an earlier SWAPDB', () => {
  const scene = new Scene(1, { clusterMode: false });
  scene.run('SET old v', 'SWAPDB 0 5');
  scene.declare([{}]).run('SET k v', 'SELECT 5', 'DEL old', 'SELECT 0');
  expect(scene.events().map(({ op, db }) => `${op} ${db}`)).toEqual(['start 0', 'set 0', 'del 5']);
});

test('each partition has the keys of its slots, and its own last event of a unit', () => {
  const scene = new Scene(1, { clusterMode: false }).declare([{ partitions: 2 }]);
  // The slots of a, b, c and d are 15495, 3300, 7365 and 11298.
  scene.run('MSET a 1 b 1 c 1 d 1');
  const keysOf = (key: string) =>
    eventsOf(scene.run(`XRANGE ${key} - +`)).map((event) => event.key + event.last);
  expect([keysOf(STREAM), keysOf('__changes__:c:1')]).toEqual([
    ['1', 'b0', 'd1'],
    ['1', 'a0', 'c1'],
  ]);
});

test('a backfill adds the current values in order with the writes, and ends with synced', () => {
  const scene = new Scene(2);
  scene.run('SET a 1', 'SET b 1');
  scene.declare([{ ops: ['set'] }]);
  const { epoch } = scene.status().streams[0];
  const emitted = ['a', 'b', 'none', STREAM].map((key) => scene.run(`CAPTURE EMIT c ${key}`));
  expect(emitted).toEqual([1, 1, 0, 0]);
  scene.run('SET a 2');
  expect(scene.pass(100).run(`CAPTURE SYNCED ${STREAM} ${epoch + 1}`)).toMatch(/^EPOCH/);
  expect(scene.run(`CAPTURE SYNCED ${STREAM} ${epoch}`)).toBe('OK');
  const lines = scene.lines();
  expect(lines.filter((line) => line.includes(' a '))).toEqual(['read a 1', 'set a 2']);
  expect(lines).toContain('read b 1');
  expect(lines.at(-1)).toBe('synced backfill');
});
