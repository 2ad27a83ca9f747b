/** Tests moving a session to another member, as a replica does when it proxies a client to the primary. */
import { expect, test } from 'vitest';
import { latin1, utf8 } from '#base/bytes.ts';
import { request, TestHost } from '#node/session/testing/host.ts';
import { continueAs, profileOf } from './profile.ts';

function standaloneHost(): TestHost {
  const host = new TestHost();
  host.clusterMode = false;
  return host;
}

test('a command for the primary and all later input are forwarded once and in order', () => {
  const host = standaloneHost();
  host.serving.routeToPrimary = () => ({ kind: 'park' });
  const client = host.connect();
  const behind = 'PING\r\n*2\r\n$3\r\nGET\r\n$1\r\n';
  client.raw(utf8(`ECHO a\r\nSET k "v w"\r\n${behind}`));
  expect(client.connection.take()).toBe('$1\r\na\r\n');
  expect(client.connection.paused).toBe(true);
  client.raw(utf8('k\r\n'));
  // The retry parks the command again.
  client.session.resume();
  expect(latin1(client.session.leave())).toBe(
    `${latin1(request('SET', 'k', 'v w'))}${behind}k\r\n`,
  );
  expect(client.session.ended).toBe(true);
  expect(client.connection.state).toBe('open');
  expect(client.connection.take()).toBe('');
});

test('a client that half-closes gets the replies to its buffered commands before the connection closes', () => {
  const host = standaloneHost();
  host.serving.routeToPrimary = () => ({ kind: 'park' });
  const client = host.connect();
  client.raw(utf8('SET k v\r\nGET k\r\n'));
  client.session.endInput();
  expect(client.connection.state).toBe('open');
  host.serving.routeToPrimary = () => null;
  client.session.resume();
  expect(client.connection.take()).toBe('+OK\r\n$1\r\nv\r\n');
  expect(client.connection.state).toBe('closed');
});

test('a session continues from a profile unless its user no longer exists', () => {
  const host = standaloneHost();
  const former = host.connect();
  for (const line of ['HELLO 3 SETNAME till', 'CLIENT NO-TOUCH on', 'CLIENT SETINFO lib-name x']) {
    former.send(...line.split(' '));
  }
  former.send('client', 'reply', 'skip');
  host.nowMs += 5000;
  const profile: unknown = JSON.parse(JSON.stringify(profileOf(former.session, host.nowMs)));
  const next = standaloneHost().connect();
  expect(continueAs(next.session, profile)).toBe(true);
  expect(next.session.describe()).toMatch(/name=till age=5 .*flags=T .*resp=3 lib-name=x /);
  expect(next.send('echo', 'a')).toBe('');
  expect(next.send('echo', 'b')).toBe('$1\r\nb\r\n');
  const other = standaloneHost().connect();
  expect(continueAs(other.session, { ...(profile as object), user: 'nobody' })).toBe(false);
});
