import { expect, test } from 'vitest';
import { Engine } from '#engine/commands/testing/engine.ts';
import { request, TestHost } from '#node/session/testing/host.ts';
import { MemoryTierFile } from '#storage/keyspace/testing/memory-file.ts';

const bulkOf = (reply: string): string =>
  reply.slice(reply.indexOf('\n', reply.indexOf('$')) + 1, -2);
const hexOf = (reply: string): string => Buffer.from(bulkOf(reply), 'latin1').toString('hex');
const items = (count: number): string[] => Array.from({ length: count }, (_, i) => `item ${i}`);

const sharedHost = new TestHost();

/** Runs the commands, which `;` separates, and returns the last reply with spaces for its line ends. */
function lastReply(lines: string, host = sharedHost): string {
  const client = host.connect();
  client.send('DEL', 'k');
  const replies = lines.split('; ').map((line) => client.send(...line.split(' ')));
  return replies[replies.length - 1].replaceAll('\r\n', ' ').trim();
}

test("a filter has the bytes of the example in Redis' manual for BF.SCANDUMP", () => {
  const engine = new Engine();
  engine.call('BF.RESERVE', 'bf', '0.1', '10');
  engine.call('BF.ADD', 'bf', 'item1');
  expect(hexOf(engine.call('BF.SCANDUMP', 'bf', '0'))).toBe(
    '0100000000000000010000000500000002000000' +
      '080000000000000040000000000000000100000000000000' +
      '9a9999999999a93f4af7d49edef01840050000000a0000000000000000',
  );
  expect(engine.call('BF.SCANDUMP', 'bf', '1')).toBe('*2\r\n:9\r\n$8\r\n\x01\b\0\x80\0\x04 \0\r\n');
  expect(engine.call('BF.SCANDUMP', 'bf', '9')).toBe('*2\r\n:0\r\n$0\r\n\r\n');
});

test.each([
  ['BF.ADD k a; TYPE k', '+MBbloom--'],
  ['BF.ADD k a; BF.MADD k a b', '*2 :0 :1'],
  ['HELLO 3; BF.ADD k a; BF.MEXISTS k a b', '*2 #t #f'],
  [
    'BF.ADD k a; BF.INFO k',
    '*10 +Capacity :100 +Size :240 +Number of filters :1 +Number of items inserted :1 +Expansion rate :2',
  ],
  ['BF.INSERT k CAPACITY 1 EXPANSION 3 ITEMS a b; BF.INFO k capacity', '*1 :4'],
  ['HELLO 3; BF.RESERVE k 0.1 9 EXPANSION 0; BF.INFO k EXPANSION', '%1 +Expansion rate _'],
  ['BF.INSERT k CAPACITY 1 NONSCALING ITEMS a b c', '*2 :1 -ERR non scaling filter is full'],
  ['BF.INSERT k NOCREATE ITEMS a', '-ERR not found'],
  ['BF.INSERT k CAPACITY 5 ITEMS', "-ERR wrong number of arguments for 'bf.insert' command"],
  ['BF.INSERT k SEED x ITEMS a', '-Unknown argument received'],
  ['BF.ADD k a; BF.RESERVE k 0.1 1', '-ERR item exists'],
  ['BF.RESERVE k 1 1', '-ERR error rate must be in the range (0.000000, 1.000000)'],
  ['BF.RESERVE k 0.1 0', '-ERR capacity must be in the range [1, 1073741824]'],
  ['BF.RESERVE k 0.1 1 NONSCALING EXPANSION 2', '-Nonscaling filters cannot expand'],
  ['BF.RESERVE k 0.1 1 EXPANSION', '-ERR no expansion'],
  ['BF.RESERVE k 0.1 1 OTHER', '-ERR syntax error'],
  ['BF.RESERVE k 1e-9 1073741824', /^-ERR Bloom filter would exceed/],
  ['BF.RESERVE k 5e-324 1', /^-ERR Bloom filter would exceed/],
  ['BF.INSERT k ERROR 1e-323 CAPACITY 1 ITEMS a b c d e f g h', /-ERR Bloom filter would exceed/],
  ['BF.CARD k', ':0'],
  ['SET k v; BF.EXISTS k a', ':0'],
  ['SET k v; BF.CARD k', /^-WRONGTYPE/],
  ['SET k v; BF.ADD k a', /^-WRONGTYPE/],
  ['BF.LOADCHUNK k 1 x', '-ERR received bad data'],
  ['BF.ADD k a; BF.LOADCHUNK k 146 x', '-ERR invalid offset - no link found'],
  ['BF.ADD k a; BF.LOADCHUNK k 146 xy', '-ERR invalid chunk - Too big for current filter'],
  ['CF.ADD k a', /unknown command.*no cuckoo filters/],
  ['MODULE LIST', /name \$2 bf/],
  ['ACL CAT bloom', /^\*10 /],
])('%s', (lines, expected) => {
  const reply = lastReply(lines);
  expect(expected instanceof RegExp && expected.test(reply) ? expected : reply).toBe(expected);
});

test('only a change raises an event', () => {
  const host = new TestHost();
  const events: string[] = [];
  host.keyspace.events.classes = -1;
  host.keyspace.events.listener = (event) => events.push(event);
  lastReply('BF.MADD k a b; BF.ADD k a', host);
  expect(events).toEqual(['new', 'bloom.reserve', 'bloom.add']);
});

test('a large reservation takes no memory, and additions stop at maxmemory', () => {
  const host = new TestHost();
  const client = host.connect();
  expect(client.send('BF.RESERVE', 'k', '0.01', 500_000_000)).toBe('+OK\r\n');
  expect(host.keyspace.memoryBytes).toBeLessThan(10_000);
  expect(client.send('DUMP', 'k')).toMatch(/^-ERR/);
  Object.assign(host.node.settings, { maxmemoryBytes: 1 << 20, residentLimitBytes: 1 << 20 });
  host.limits = { ...host.limits, overshootBytes: 0 };
  expect(client.send('BF.RESERVE', 'other', '0.01', 1_000_000)).toMatch(/^-OOM/);
  expect(client.send('BF.MADD', 'k', ...items(1000))).toMatch(/^\*\d{3}\r\n(:1\r\n)+-OOM/);
  expect(host.keyspace.memoryBytes).toBeLessThan(1.1 * (1 << 20));
});

test('a replicated command fails as a whole if one item cannot be added', () => {
  const engine = new Engine();
  engine.keyspace.isReplicating = true;
  expect(engine.feed(request(...'BF.INSERT k CAPACITY 1 NONSCALING ITEMS a b'.split(' ')))).toBe(
    '-ERR non scaling filter is full\r\n',
  );
});

test('an addition logs 18 bytes in a series, and a known item logs nothing', () => {
  const engine = new Engine();
  const { keyspace } = engine;
  engine.call('BF.RESERVE', 'key', '0.0001', '1000');
  const loggedBytes = (...words: string[]): number => {
    keyspace.effects.clear();
    keyspace.setCompactEffects(true);
    engine.call(...words);
    return keyspace.effects.length;
  };
  expect(loggedBytes('BF.ADD', 'key', 'x'.repeat(1000))).toBe(19 + 'key'.length);
  expect(loggedBytes('BF.ADD', 'key', 'x'.repeat(1000))).toBe(0);
  expect(loggedBytes('BF.MADD', 'key', ...items(100))).toBe(100 * 18 + 11);
});

test.each([
  ['can all spill', 0, /^\+OK/],
  ['can partly spill', 12_000, /^-OOM .* needs \d+ bytes/],
])(
  'a full tiered member whose values %s answers a large BF.RESERVE',
  (_, smallValues, expected) => {
    const residentBytes = 4 << 20;
    const host = new TestHost(undefined, undefined, { file: new MemoryTierFile(), residentBytes });
    Object.assign(host.serving.settings, {
      maxmemoryBytes: 64 << 20,
      residentLimitBytes: residentBytes,
    });
    host.limits = { ...host.limits, overshootBytes: 256 << 10 };
    const client = host.connect();
    for (let i = 0; i < smallValues; i++) client.send('SET', `{a}${i}`, 'x'.repeat(100));
    for (let i = 0; i < 600; i++) client.send('SET', i, 'x'.repeat(10_000));
    for (let i = 0; i < 100; i++) host.turn();
    // The filters take 1.9 MiB and 5.7 MiB.
    expect(client.send('BF.RESERVE', 'small', 0.001, 1_000_000)).toMatch(expected);
    expect(client.send('BF.RESERVE', 'large', 0.001, 3_000_000)).toMatch(/^-OOM/);
  },
);
