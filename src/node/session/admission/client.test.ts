import { expect, test } from 'vitest';
import { utf8 } from '#base/bytes.ts';
import { UserTable } from '#protocol/acl/users.ts';
import {
  APP_USER,
  CLOSED_DEFAULT,
  OPEN_USER,
  slotOfText,
  TestHost,
} from '#node/session/testing/host.ts';

test('an unknown name is quoted up to a zero byte or 128 characters, as in Redis', () => {
  const client = new TestHost().connect();
  expect(client.send('no\0such', 'a\0b', 'c')).toBe(
    "-ERR unknown command 'no', with args beginning with: 'a' 'c' \r\n",
  );
  expect(client.send('object', 'a\r\n\0b')).toBe(
    "-ERR unknown subcommand 'a  '. Try OBJECT HELP.\r\n",
  );
  expect(client.send('object', 'x'.repeat(200))).toBe(
    `-ERR unknown subcommand '${'x'.repeat(128)}'. Try OBJECT HELP.\r\n`,
  );
});

test('admission checks the command name, the arity and the permissions, in that order', () => {
  const host = new TestHost([CLOSED_DEFAULT, APP_USER]);
  const client = host.connect();
  expect(client.send('nosuch', 'a', 'b')).toBe(
    "-ERR unknown command 'nosuch', with args beginning with: 'a' 'b' \r\n",
  );
  expect(client.send('client', 'nosuch')).toBe(
    "-ERR unknown subcommand 'nosuch'. Try CLIENT HELP.\r\n",
  );
  expect(client.send('get')).toBe("-ERR wrong number of arguments for 'get' command\r\n");
  expect(client.send('client')).toBe("-ERR wrong number of arguments for 'client' command\r\n");
  expect(client.send('get', 'app:1')).toBe('-NOAUTH Authentication required.\r\n');
  expect(client.send('Auth', 'app', 'wrong')).toBe(
    '-WRONGPASS invalid username-password pair or user is disabled.\r\n',
  );
  expect(client.send('auth', 'app', 'secret')).toBe('+OK\r\n');
  host.refusals.set(slotOfText('other'), { kind: 'moved', endpoint: 'x:1' });
  expect(client.send('get', 'other')).toBe('-NOPERM No permissions to access a key\r\n');
  expect(client.send('flushall')).toBe(
    "-NOPERM User app has no permissions to run the 'flushall' command\r\n",
  );
  expect(client.send('get', 'app:1')).toBe('$-1\r\n');
  expect(host.serving.aclLog.newest(9).map((e) => [e.reason, e.object, e.userName])).toEqual([
    ['command', 'flushall', 'app'],
    ['key', 'other', 'app'],
    ['auth', 'Auth', 'app'],
  ]);
});

test('a slot that is served elsewhere is answered MOVED, several slots CROSSSLOT', () => {
  const host = new TestHost();
  const client = host.connect();
  host.refusals.set(slotOfText('k'), { kind: 'moved', endpoint: 'shop-0001-002.nodes:6379' });
  host.refusals.set(slotOfText('down'), {
    kind: 'error',
    line: 'CLUSTERDOWN Hash slot not served',
  });
  expect(client.send('get', 'k')).toBe(`-MOVED ${slotOfText('k')} shop-0001-002.nodes:6379\r\n`);
  expect(client.send('get', 'down')).toBe('-CLUSTERDOWN Hash slot not served\r\n');
  expect(client.send('mget', 'k', 'other')).toBe(
    "-CROSSSLOT Keys in request don't hash to the same slot\r\n",
  );
  expect(client.send('mget', '{x}1', '{x}2')).toBe('*2\r\n$-1\r\n$-1\r\n');
});

test('a command that touches the keyspace without keys is routed as slot -1', () => {
  const host = new TestHost();
  host.refusals.set(-1, {
    kind: 'error',
    line: "READONLY You can't write against a read only replica.",
  });
  const client = host.connect();
  expect(client.send('flushall')).toBe(
    "-READONLY You can't write against a read only replica.\r\n",
  );
  expect(client.send('ping')).toBe('+PONG\r\n');
});

test('when out of memory, only commands that need memory are refused', () => {
  const host = new TestHost();
  const client = host.connect();
  client.send('set', 'k', 'v');
  // An empty keyspace would fit any limit.
  client.send('set', 'other', 'v');
  host.runOutOf('memory');
  expect(client.send('set', 'k', 'w')).toMatch(/^-OOM /);
  expect(client.send('get', 'k')).toBe('$1\r\nv\r\n');
  expect(client.send('del', 'k')).toBe(':1\r\n');
  client.send('multi');
  expect(client.send('del', 'k')).toBe('+QUEUED\r\n');
  expect(client.send('set', 'k', 'w')).toMatch(/^-OOM /);
  expect(client.send('exec')).toMatch(/^-EXECABORT/);
});

/** The only voter of a shard would catch up at once. */
function setLoaded(host: TestHost, value: boolean): void {
  Object.defineProperty(host.serving, 'loaded', { value, configurable: true });
}

test('while loading, only commands with the loading flag run; before the first settings, none do', () => {
  const host = new TestHost();
  const client = host.connect();
  setLoaded(host, false);
  expect(client.send('get', 'k')).toBe('-LOADING Redis is loading the dataset in memory\r\n');
  expect(client.send('echo', 'a')).toBe('$1\r\na\r\n');
  host.member.users = new UserTable();
  expect(client.send('auth', 'x')).toBe('-LOADING Redis is loading the dataset in memory\r\n');
});

test('a member that is catching up neither accepts nor rejects a password', () => {
  const host = new TestHost();
  const client = host.connect();
  setLoaded(host, false);
  for (const line of ['auth default x', 'auth new x', 'hello 2 setname a auth default x']) {
    expect(client.send(...line.split(' '))).toMatch(/^-LOADING /);
  }
  expect(client.send('hello', '2')).toContain('server');
  setLoaded(host, true);
  expect(client.send('auth', 'default', 'x')).toBe('+OK\r\n');
  expect(client.send('auth', 'new', 'x')).toMatch(/^-WRONGPASS /);
});

test.each([[['multi']], [['watch', 'k']], [['select', '0']]])(
  'no later command runs after a %s that arrived before the users were loaded',
  (command) => {
    const host = new TestHost();
    const { users } = host.member;
    host.member.users = new UserTable();
    const client = host.connect();
    expect(client.send(...command)).toMatch(/^-LOADING /);
    host.member.users = users;
    expect(client.send('set', 'k', 'v')).toBe('');
    expect(host.connect().send('exists', 'k')).toBe(':0\r\n');
  },
);

for (const [name, input] of [
  ['a form', 'POST / HTTP/1.1\r\nHost: x\r\n\r\nSET a 1\r\n'],
  ['a page', 'GET / HTTP/1.1\r\nhost: x\r\n\r\nSET a 1\r\n'],
  ['RESP', '*1\r\n$4\r\npost\r\nSET a 1\r\n'],
  ['a transaction', 'MULTI\r\nSET a 1\r\nPOST\r\nEXEC\r\n'],
]) {
  test(`an HTTP request from a browser closes the connection, and no later command runs: ${name}`, () => {
    for (const users of [[OPEN_USER], [CLOSED_DEFAULT]]) {
      const host = new TestHost(users);
      const client = host.connect();
      client.raw(utf8(input));
      expect(client.connection.take()).toBe('');
      expect(client.connection.state).toBe('destroyed');
      expect(host.keyspace.size).toBe(0);
      expect(host.webRequests).toEqual([client.connection.remoteAddress]);
    }
  });
}
