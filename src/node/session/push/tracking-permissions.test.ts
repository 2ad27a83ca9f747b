/** Client tracking never shows a connection the name of a key that its user may not read. */
import { expect, test } from 'vitest';
import { APP_USER, OPEN_USER, type TestClient, TestHost } from '#node/session/testing/host.ts';

const ALL_KEYS = '>2\r\n$10\r\ninvalidate\r\n_\r\n';

function start(accessString: string): { host: TestHost; app: TestClient; admin: TestClient } {
  const host = new TestHost([OPEN_USER, { ...APP_USER, accessString }]);
  host.clusterMode = false;
  const [app, admin] = [host.connect(), host.connect()];
  app.send('HELLO', 3, 'AUTH', 'app', 'secret');
  return { host, app, admin };
}

test('BCAST shows only the keys that the user may read', () => {
  const { app, admin } = start('~app:* %W~inbox:* +@all (%R~shared:* +get)');
  app.send('CLIENT', 'TRACKING', 'ON', 'BCAST');
  admin.send('SET', 'secret:1', 1);
  expect(app.connection.take()).toBe('');
  admin.send('MSET', 'app:1', 1, 'secret:2', 1, 'inbox:1', 1, 'shared:1', 1);
  expect(app.connection.take().match(/\w+:\d/g)).toEqual(['app:1', 'shared:1']);
});

test('a redirect to a user with more permissions reveals no additional keys', () => {
  const { host, app, admin } = start('~app:* +@all');
  const target = host.connect();
  target.send('HELLO', 3);
  app.send('CLIENT', 'TRACKING', 'ON', 'BCAST', 'REDIRECT', target.session.id);
  admin.send('MSET', 'app:1', 1, 'secret:1', 1);
  expect(target.connection.take().match(/\w+:\d/g)).toEqual(['app:1']);
});

test('a redirect target that may not read a key is sent an invalidation of all keys instead', () => {
  const { app, admin } = start('~app:* +@all');
  admin.send('CLIENT', 'TRACKING', 'ON', 'BCAST', 'REDIRECT', app.session.id);
  admin.send('SET', 'secret:1', 1);
  expect(app.connection.take()).toBe(ALL_KEYS);
});

test.each([[[]], [['BCAST']]])(
  'narrowing the key patterns invalidates the cache (options %j)',
  (options) => {
    const { host, app, admin } = start('~app:* ~old:* +@all');
    app.send('CLIENT', 'TRACKING', 'ON', ...options);
    app.send('GET', 'old:1');
    host.setUsers([OPEN_USER, { ...APP_USER, accessString: '~app:* +@all' }]);
    admin.send('SET', 'old:1', 1);
    expect(app.connection.take()).toBe(ALL_KEYS);
  },
);
