import { expect, test } from 'vitest';
import { CommandIndex } from '#engine/commands/command-index.ts';
import { admittedCommands } from '#engine/commands/table.ts';
import { TestHost } from '#node/session/testing/host.ts';

const COMMANDS = new CommandIndex(admittedCommands(false, '7.3'));
const OK = '+OK\r\n';
const INVALID = /^-ERR invalid vector in .*requires 2 finite FLOAT32 elements/;
const floats = (...values: number[]) => new Uint8Array(Float32Array.from(values).buffer);

function start() {
  const host = new TestHost(undefined, COMMANDS);
  const client = host.connect();
  const send = (line: string, ...more: Uint8Array[]) => {
    const early = client.send(...line.split(' '), ...more);
    while (client.session.blocked) host.turn();
    client.session.resume();
    return early + client.connection.take();
  };
  const create = (head: string, dimensions = 2) =>
    expect(
      send(`FT.CREATE ${head} VECTOR FLAT 6 TYPE FLOAT32 DIM ${dimensions} DISTANCE_METRIC L2`),
    ).toBe(OK);
  send('JSON.SET doc:old $ {"v":[1],"n":0}');
  create('hashes PREFIX 1 doc: SCHEMA v');
  create('json ON JSON PREFIX 1 doc: SCHEMA $.v AS v');
  return { send, create };
}

test.each(['HSET doc:1 n 1 v', 'HMSET doc:1 v', 'HSETNX doc:1 v', 'HSETEX doc:1 FIELDS 1 v'])(
  '%s refuses a malformed vector and changes nothing',
  (command) => {
    const { send } = start();
    const values = [floats(1), floats(1, 2, 3), floats(1, NaN), floats(-Infinity, 1)];
    for (const value of [...values, new Uint8Array(9)]) {
      expect(send(command, value)).toMatch(INVALID);
    }
    expect(send('EXISTS doc:1')).toBe(':0\r\n');
    expect(send(command, floats(3.4e38, -3.4e38))).toMatch(/^[:+]/);
  },
);

test.each([
  'JSON.SET doc:1 $ {"v":[1]}',
  'JSON.SET doc:1 $.v [1,1e39]',
  'JSON.SET doc:1 $.v[0] "1"',
  'JSON.MERGE doc:1 $ {"v":"text"}',
  'JSON.MSET doc:1 $.n 1 doc:1 $.v [1,2,3]',
])('%s is refused and changes nothing', (command) => {
  const { send } = start();
  expect(send('JSON.SET doc:1 $ {"v":[1,2]}')).toBe(OK);
  expect(send(command)).toMatch(INVALID);
  expect(send('JSON.GET doc:1')).toContain('{"v":[1,2]}');
});

test('empty vectors, other keys and documents with an older fault stay writable', () => {
  const { send } = start();
  expect(send('HSET doc:1 v', floats())).toBe(':1\r\n');
  expect(send('HSET other v text')).toBe(':1\r\n');
  expect(send('JSON.SET doc:2 $ {"v":[]}')).toBe(OK);
  expect(send('JSON.SET doc:2 $.v null')).toBe(OK);
  expect(send('JSON.SET doc:old $.n 1')).toBe(OK);
});

test('a field with indexes of two sizes accepts both', () => {
  const { send, create } = start();
  create('larger PREFIX 1 doc: SCHEMA v', 3);
  expect(send('HSET doc:1 v', floats(1, 2))).toBe(':1\r\n');
  expect(send('HSET doc:2 v', floats(1, 2, 3))).toBe(':1\r\n');
  expect(send('HSET doc:3 v', floats(1))).toContain('not 1');
});
