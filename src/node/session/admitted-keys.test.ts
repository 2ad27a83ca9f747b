import { expect, test } from 'vitest';
import { fromLatin1 } from '#base/bytes.ts';
import { CommandIndex } from '#engine/commands/command-index.ts';
import { COMMANDS } from '#engine/commands/table.ts';
import { OPEN_USER, TestHost } from './testing/host.ts';

const LIMITED = { ...OPEN_USER, name: 'app', accessString: '~app:* +@all' };
const NO_PERMISSION = '-NOPERM No permissions to access a key\r\n';

function connect(host: TestHost): (line: string) => string {
  const client = host.connect();
  return (line) => client.send(...line.split(' '));
}

/** A host without cluster mode, with a connection of the default user and one of a user limited to `app:*`. */
function standalone(commands?: CommandIndex) {
  const host = new TestHost([OPEN_USER, LIMITED], commands);
  host.clusterMode = false;
  const [admin, app] = [connect(host), connect(host)];
  expect(app('AUTH app x')).toBe('+OK\r\n');
  return { host, admin, app };
}

test('a script without declared keys in a transaction of another slot writes the real key', () => {
  const send = connect(new TestHost());
  send('RPUSH list x');
  const exec = (call: string): string => {
    send('MULTI');
    send('GET a');
    send(`EVAL return(redis.pcall(${call})) 0`);
    return send('EXEC');
  };
  expect(exec("'SET','b','x'")).toBe('*2\r\n$-1\r\n+OK\r\n');
  expect(send('GET b')).toBe('$1\r\nx\r\n');
  expect(exec("'SADD','list','m'")).toMatch(/-WRONGTYPE/);
  expect(send('DBSIZE')).toBe(':2\r\n');
});

test.each(['GEORADIUS app:k 1 1 10 km', 'GEORADIUSBYMEMBER app:k m 10 km'])(
  '%s checks the destination that it writes, which is the last one',
  (search) => {
    const { admin, app } = standalone();
    app('GEOADD app:k 1 1 m');
    admin('SET secret kept');
    for (const options of [
      'STORE app:a STORE secret',
      'STOREDIST app:a STOREDIST secret',
      'STORE app:a STOREDIST app:b STORE secret',
    ]) {
      expect(app(`${search} ${options}`)).toBe(NO_PERMISSION);
    }
    expect(admin('GET secret')).toBe('$4\r\nkept\r\n');
    admin('SELECT 1');
    admin('GEOADD app:k 1 1 m');
    expect(admin(`${search} STORE a STORE secret`)).toBe(':1\r\n');
    expect(admin(`${search} STORE storedist STOREDIST store`)).toBe(':1\r\n');
    expect(admin('EXISTS secret store a storedist')).toBe(':2\r\n');
    admin('SELECT 0');
    expect(admin('GET secret')).toBe('$4\r\nkept\r\n');
  },
);

test('a repeated STORE in another slot is refused', () => {
  const send = connect(new TestHost());
  expect(send('GEORADIUS {a}k 1 1 10 km STORE {a}x STORE b')).toMatch(/^-CROSSSLOT/);
});

test('XREADGROUP finds its keys when a group or consumer is named STREAMS', () => {
  const { admin, app } = standalone();
  for (const key of ['secret', 'app:s']) {
    admin(`XADD ${key} 1-1 f v`);
    admin(`XGROUP CREATE ${key} streams 0`);
  }
  const read = 'XREADGROUP COUNT 1 GROUP streams app:c STREAMS';
  expect(app(`${read} secret >`)).toBe(NO_PERMISSION);
  expect(app(`${read} app:s >`)).toContain('1-1');
});

test('a SORT pattern cannot read another database through the reserved prefix', () => {
  const { host, admin } = standalone();
  admin('RPUSH list k');
  admin('SELECT 1');
  admin('SET k hidden');
  const pattern = fromLatin1('\xff\x9d\x3b\xe6\x41\xc8\x72\x01*');
  expect(host.connect().send('SORT', 'list', 'ALPHA', 'GET', pattern)).toBe('*1\r\n$-1\r\n');
});

test.each([0, 1])('a command cannot touch a key that its key specs miss (database %i)', (db) => {
  const keptSpecs: Record<string, number> = { get: 0, set: 0, rename: 1, copy: 1, lmove: 1 };
  const commands = COMMANDS.map((spec) => ({
    ...spec,
    keys: spec.keys.slice(0, keptSpecs[spec.name]),
  }));
  const { host, admin } = standalone(new CommandIndex(commands));
  admin(`SELECT ${db}`);
  admin('RPUSH a x');
  admin('RPUSH b y');
  const before = host.keyspace.digest();
  for (const line of [
    'GET b',
    'SET b v',
    'RENAME a b',
    'COPY a b REPLACE',
    'LMOVE a b LEFT LEFT',
  ]) {
    const name = line.split(' ')[0].toLowerCase();
    const error = `-ERR '${name}' tried to access a key that is not among its key arguments`;
    expect(admin(line)).toBe(`${error}\r\n`);
    const words = line.replaceAll(' ', "','");
    expect(admin(`EVAL return(redis.pcall('${words}')) 0`)).toBe(`${error}\r\n`);
  }
  expect(host.keyspace.digest()).toBe(before);
});

test('a command with very many keys finds each of them, in any order', () => {
  const { host } = standalone();
  const client = host.connect();
  const keys = Array.from({ length: 5000 }, (_, i) => `k${i}`);
  client.send('MSET', ...keys.flatMap((key) => [key, 'v']));
  expect(client.send('BITOP', 'OR', 'result', ...keys)).toBe(':1\r\n');
  expect(client.send('DEL', '', ...keys)).toBe(':5000\r\n');
});

test('FLUSHALL and FLUSHDB work after SWAPDB, although the database mapping is not among their keys', () => {
  const { admin } = standalone();
  for (const flush of ['FLUSHALL', 'FLUSHDB']) {
    admin('SWAPDB 0 1');
    admin('SET k v');
    expect([admin(flush), admin('DBSIZE')]).toEqual(['+OK\r\n', ':0\r\n']);
  }
});
