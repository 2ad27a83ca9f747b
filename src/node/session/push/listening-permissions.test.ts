import { expect, test } from 'vitest';
import { APP_USER, OPEN_USER, TestHost } from '#node/session/testing/host.ts';

const BEFORE = '~app:* ~other:* &* +@all';
const LISTENING = [
  ['MONITOR'],
  ['SUBSCRIBE', 'a'],
  ['PSUBSCRIBE', 'a*'],
  ['CLIENT', 'TRACKING', 'ON'],
];

test.each([
  [BEFORE, []],
  ['~* &* +@all', []],
  [`${BEFORE} -monitor`, ['MONITOR']],
  ['~app:* &* +@all', ['MONITOR']],
  [`${BEFORE} -subscribe`, ['MONITOR', 'SUBSCRIBE']],
  [`${BEFORE} -@pubsub`, ['MONITOR', 'SUBSCRIBE', 'PSUBSCRIBE']],
  [`${BEFORE} -client|tracking`, ['MONITOR', 'CLIENT']],
])('changing the access string to "%s" closes the connections that ran %j', (after, closed) => {
  const host = new TestHost([OPEN_USER, { ...APP_USER, accessString: BEFORE }]);
  const clients = LISTENING.map((command) => {
    const client = host.connect();
    client.send('HELLO', 3, 'AUTH', 'app', 'secret');
    expect(client.send(...command)).not.toMatch(/^-/);
    return client;
  });
  host.setUsers([OPEN_USER, { ...APP_USER, accessString: after }]);
  const names = LISTENING.filter((_, at) => clients[at].session.ended).map(([name]) => name);
  expect(names).toEqual(closed);
});

test.each(LISTENING)(
  '%s without a login ends when the default user needs a password',
  (...command) => {
    const host = new TestHost();
    const [listener, idle] = [host.connect(), host.connect()];
    listener.send(...command);
    host.setUsers([{ ...OPEN_USER, noPassword: false, passwordSha256: APP_USER.passwordSha256 }]);
    expect([listener.session.ended, idle.session.ended]).toEqual([true, false]);
  },
);
