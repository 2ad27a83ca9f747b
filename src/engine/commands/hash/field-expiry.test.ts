import { expect, test } from 'vitest';
import { CommandIndex } from '#engine/commands/command-index.ts';
import { admittedCommands } from '#engine/commands/table.ts';
import { Keyspace } from '#storage/keyspace/keyspace.ts';
import { OPEN_USER, type TestClient, TestHost } from '#node/session/testing/host.ts';

const index = new CommandIndex(admittedCommands(true, '7.3'));

function start(): { host: TestHost; client: TestClient; call: (line: string) => string } {
  const host = new TestHost([OPEN_USER], index);
  const client = host.connect();
  return { host, client, call: (line) => client.send(...line.split(' ')) };
}

/** Returns the elements of an integer array reply, separated by spaces. */
function integers(reply: string): string {
  return reply.split('\r\n').slice(1, -1).join(' ');
}

test('the HEXPIRE family applies times and conditions and returns a code for each field', () => {
  const { host, call } = start();
  call('HSET h a 1 b 2 c 3');
  expect(integers(call('HEXPIRE h 100 FIELDS 3 a b none'))).toBe(':1 :1 :-2');
  expect(integers(call('HTTL h FIELDS 4 a b c none'))).toBe(':100 :100 :-1 :-2');
  expect(integers(call('HPEXPIRETIME h FIELDS 1 a'))).toBe(`:${host.nowMs + 100_000}`);
  expect(integers(call('HEXPIRE h 50 GT FIELDS 2 a c'))).toBe(':0 :0');
  expect(integers(call('HEXPIRE h 50 LT FIELDS 2 a c'))).toBe(':1 :1');
  expect(integers(call('HPEXPIRE h 10 NX FIELDS 1 a'))).toBe(':0');
  expect(integers(call('HPEXPIRE h 10 XX FIELDS 1 a'))).toBe(':1');
  expect(integers(call('HPTTL h FIELDS 1 a'))).toBe(':10');
  expect(integers(call('HPERSIST h FIELDS 3 a a none'))).toBe(':1 :-1 :-2');
  expect(integers(call('HEXPIREAT h 1 FIELDS 1 a'))).toBe(':2');
  expect(call('HGETALL h')).toBe('*4\r\n$1\r\nb\r\n$1\r\n2\r\n$1\r\nc\r\n$1\r\n3\r\n');
  expect(integers(call('HEXPIRE none 1 FIELDS 1 a'))).toBe(':-2');
  expect(integers(call('HPEXPIRE h 0 FIELDS 2 b c'))).toBe(':2 :2');
  expect(call('EXISTS h')).toBe(':0\r\n');
  call('HSET h a 1');
  for (const [line, error] of [
    ['HEXPIRE h 1 FIELD 1 a', 'Mandatory argument FIELDS is missing or not at the right position'],
    ['HEXPIRE h 1 FIELDS 2 a', 'The `numfields` parameter must match the number of arguments'],
    ['HEXPIRE h 1 FIELDS 0 a', 'Parameter `numFields` should be greater than 0'],
    ['HTTL h FIELDS x a', 'Number of fields must be a positive integer'],
    ['HEXPIRE h -1 FIELDS 1 a', 'invalid expire time, must be >= 0'],
    ['HPEXPIREAT h 70368744177664 FIELDS 1 a', "invalid expire time in 'hpexpireat' command"],
    ['HSETEX h EX 1 KEEPTTL FIELDS 1 a 1', 'Only one of EX, PX, EXAT, PXAT or KEEPTTL'],
  ]) {
    expect(call(line)).toMatch(`-ERR ${error}`);
  }
});

test('setting a field removes its expiry, and incrementing it keeps the expiry', () => {
  const { call } = start();
  const ttl = (): string => integers(call('HTTL h FIELDS 1 f'));
  call('HSETEX h EX 100 FIELDS 2 f 1 g 1');
  call('HINCRBY h f 2');
  call('HINCRBYFLOAT h f 0.5');
  expect(ttl()).toBe(':100');
  expect(call('HSETEX h FXX KEEPTTL FIELDS 1 f 7')).toBe(':1\r\n');
  expect(ttl()).toBe(':100');
  expect(call('HSETEX h FNX FIELDS 2 new 1 f 7')).toBe(':0\r\n');
  expect(call('HGETEX h PX 5000 FIELDS 2 f none')).toBe('*2\r\n$1\r\n7\r\n$-1\r\n');
  expect(ttl()).toBe(':5');
  call('HGETEX h PERSIST FIELDS 1 f');
  expect(ttl()).toBe(':-1');
  call('HEXPIRE h 100 FIELDS 1 f');
  expect(call('HSET h f 8')).toBe(':0\r\n');
  expect(ttl()).toBe(':-1');
  expect(call('HGETDEL h FIELDS 3 f f g')).toBe('*3\r\n$1\r\n8\r\n$-1\r\n$1\r\n1\r\n');
  expect(call('EXISTS h')).toBe(':0\r\n');
});

test('an expired field is hidden from every command and is later deleted', () => {
  const { host, call } = start();
  call('HSET h a 1 b 2');
  call('HPEXPIRE h 10 FIELDS 1 a');
  host.nowMs += 11;
  host.keyspace.nowMs = host.nowMs;
  expect(call('HLEN h')).toBe(':1\r\n');
  expect(call('HGETALL h')).toBe('*2\r\n$1\r\nb\r\n$1\r\n2\r\n');
  expect(call('HKEYS h')).toBe('*1\r\n$1\r\nb\r\n');
  expect(call('HSCAN h 0')).toBe('*2\r\n$1\r\n0\r\n*2\r\n$1\r\nb\r\n$1\r\n2\r\n');
  expect(call('HRANDFIELD h 5')).toBe('*1\r\n$1\r\nb\r\n');
  expect(call('HGET h a')).toBe('$-1\r\n');
  expect(call('HEXISTS h a')).toBe(':0\r\n');
  expect(call('HDEL h a')).toBe(':0\r\n');
  expect(call('HINCRBY h a 5')).toBe(':5\r\n');
  expect(integers(call('HTTL h FIELDS 1 a'))).toBe(':-1');
  call('HPEXPIRE h 10 FIELDS 2 a b');
  call('COPY h {h}c');
  host.nowMs += 11;
  host.keyspace.nowMs = host.nowMs;
  host.keyspace.beginCommand();
  while (host.keyspace.expireSlice(100) > 0);
  expect(call('DBSIZE')).toBe(':0\r\n');
});

test('W8: the primary logs the deletion of expired fields, and a replica hides them until it applies that', () => {
  const { host, call } = start();
  const { keyspace } = host;
  const replica = new Keyspace({ hashSeed: [3, 4] });
  replica.role = 'replica';
  replica.recording = false;
  const follow = (): void => {
    const effects = keyspace.effects.copy();
    keyspace.effects.clear();
    replica.apply(effects, 0, effects.length);
  };
  const sizeThere = (): number => {
    const key = new Uint8Array([0x68]);
    return replica.find(key, 0, 1) === 'hash' ? replica.hashes.size : 0;
  };
  host.durable = true;
  keyspace.effects.clear();
  for (let i = 0; i < 300; i++) call(`HSET h f${i} v`);
  call('HPEXPIRE h 10 FIELDS 3 f1 f2 f299');
  follow();
  expect(sizeThere()).toBe(300);
  for (const one of [keyspace, replica]) one.nowMs = host.nowMs + 11;
  expect(sizeThere()).toBe(297);
  expect(replica.digest()).toBe(keyspace.digest());
  const before = keyspace.digest();
  keyspace.beginCommand();
  while (keyspace.expireSlice(100) > 0);
  expect(keyspace.digest()).not.toBe(before);
  follow();
  expect(sizeThere()).toBe(297);
  expect(replica.digest()).toBe(keyspace.digest());
});

test.for([
  'HEXPIREAT h 0 FIELDS 1 a',
  'HPEXPIREAT h 0 LT FIELDS 1 a',
  'HGETEX h EXAT 0 FIELDS 1 a',
  'HSETEX h PXAT 0 FIELDS 1 a 1',
])('an expiry time of 0 deletes the field instead of making it persistent: %s', (line) => {
  const { call } = start();
  call('HSETEX h EX 100 FIELDS 2 a 1 b 2');
  call(line);
  expect(integers(call('HTTL h FIELDS 2 a b'))).toBe(':-2 :100');
});

test('as in Valkey, HSETEX accepts conditions on the key, and XX combines with GT or LT', () => {
  const { call } = start();
  expect(call('HSETEX h XX FIELDS 1 a 1')).toBe(':0\r\n');
  expect(call('HSETEX h NX EX 100 FIELDS 1 a 1')).toBe(':1\r\n');
  expect(call('HSETEX h NX FIELDS 1 b 1')).toBe(':0\r\n');
  expect(call('HSETEX h XX FNX FIELDS 1 b 1')).toBe(':1\r\n');
  expect(call('HSETEX h NX XX FIELDS 1 b 1')).toBe('-ERR unknown argument: XX\r\n');
  expect(integers(call('HEXPIRE h 50 XX LT FIELDS 2 a b'))).toBe(':1 :0');
  expect(integers(call('HEXPIRE h 40 GT XX FIELDS 2 a b'))).toBe(':0 :0');
  expect(call('HEXPIRE h 40 GT LT FIELDS 1 a')).toMatch(/^-ERR /);
});

test('one expiry step logs a long key only a few times, and later steps expire the rest', () => {
  const { host, call } = start();
  const key = 'k'.repeat(100_000);
  for (let i = 0; i < 50; i++) {
    call(`HSET ${key} f${i} v`);
    call(`HPEXPIRE ${key} 10 FIELDS 1 f${i}`);
  }
  const { keyspace } = host;
  keyspace.nowMs += 100;
  for (let steps = 0; keyspace.size > 0; steps++) {
    expect(steps).toBeLessThan(50);
    keyspace.effects.clear();
    keyspace.expireSlice(1);
    expect(keyspace.effects.length).toBeLessThan(400_000);
  }
});

test('HSETEX on a new key can be undone', () => {
  const { host, call } = start();
  host.durable = true;
  const before = host.keyspace.openBatch - 1;
  call('HSETEX h EX 100 FIELDS 2 a 1 b 2');
  expect(host.keyspace.size).toBe(1);
  expect(host.keyspace.undo(before)).toBe(true);
  expect(host.keyspace.size).toBe(0);
});
