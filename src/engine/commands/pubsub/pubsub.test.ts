import { expect, test } from 'vitest';
import { OPEN_USER, type TestClient, TestHost } from '#node/session/testing/host.ts';

const message = (channel: string, text: string): string =>
  `*3\r\n$7\r\nmessage\r\n$${channel.length}\r\n${channel}\r\n$${text.length}\r\n${text}\r\n`;

function setUp(channel = 'c'): { host: TestHost; subscriber: TestClient; publisher: TestClient } {
  const host = new TestHost();
  host.durable = true;
  const subscriber = host.connect();
  subscriber.send('subscribe', channel);
  return { host, subscriber, publisher: host.connect() };
}

test('a message is delivered immediately if the publisher has no pending write', () => {
  const { subscriber, publisher } = setUp();
  expect(publisher.send('publish', 'c', 'm')).toBe(':1\r\n');
  expect(subscriber.connection.take()).toBe(message('c', 'm'));
});

test("W10: a message waits for the publisher's earlier writes and does not delay the subscriber's replies", () => {
  const { host, subscriber, publisher } = setUp();
  publisher.send('set', 'k', 'v');
  expect(publisher.send('publish', 'c', 'm')).toBe('');
  expect(subscriber.connection.take()).toBe('');
  expect(subscriber.send('ping')).toBe('*2\r\n$4\r\npong\r\n$0\r\n\r\n');
  host.commit();
  expect(publisher.connection.take()).toBe('+OK\r\n:1\r\n');
  expect(subscriber.connection.take()).toBe(message('c', 'm'));
});

test('pending messages of any length are delivered intact', () => {
  const { host, subscriber, publisher } = setUp();
  publisher.send('set', 'k', 'v');
  const texts = Array.from({ length: 300 }, (_, i) => String.fromCharCode(97 + (i % 26)).repeat(i));
  for (const text of texts) publisher.send('publish', 'c', text);
  host.commit();
  expect(subscriber.connection.take()).toBe(texts.map((text) => message('c', text)).join(''));
});

test('W10: a message published in EXEC waits for all reads and writes of the transaction, including later ones', () => {
  for (const other of [
    ['get', 'k'],
    ['set', 'new', 'v'],
  ]) {
    const { host, subscriber, publisher } = setUp();
    host.connect().send('set', 'k', 'v');
    for (const line of [['multi'], ['publish', 'c', 'm'], other, ['exec']]) publisher.send(...line);
    expect(subscriber.connection.take()).toBe('');
    host.commit();
    expect(subscriber.connection.take()).toBe(message('c', 'm'));
  }
});

test('messages published before UNSUBSCRIBE precede its confirmation, and later ones are not delivered', () => {
  const { host, subscriber, publisher } = setUp();
  publisher.send('set', 'k', 'v');
  publisher.send('publish', 'c', 'before');
  expect(subscriber.send('unsubscribe', 'c')).toBe('');
  expect(subscriber.send('get', 'nosuch')).toBe('');
  publisher.send('publish', 'c', 'after');
  host.commit();
  const confirmation = '*3\r\n$11\r\nunsubscribe\r\n$1\r\nc\r\n:0\r\n';
  expect(subscriber.connection.take()).toBe(`${message('c', 'before')}${confirmation}$-1\r\n`);
});

test('no message is delivered before the subscription is confirmed', () => {
  const { host, publisher } = setUp();
  const late = host.connect();
  late.send('set', 'k', 'v');
  expect(late.send('subscribe', 'c')).toBe('');
  publisher.send('publish', 'c', 'm');
  expect(late.connection.take()).toBe('');
  host.commit();
  expect(late.connection.take()).toMatch(/^\+OK\r\n\*3\r\n\$9\r\nsubscribe[^]*message/);
});

test('an ACL change disconnects only the subscribers that lose access to a channel', () => {
  const { host, subscriber } = setUp('news:1');
  const others = [host.connect(), host.connect(), host.connect()];
  others[0].send('psubscribe', 'news:*');
  others[1].send('psubscribe', 'new*');
  others[2].send('ssubscribe', 'old');
  host.setUsers([{ ...OPEN_USER, accessString: '~* &news:* +@all' }]);
  const states = [subscriber, ...others].map(({ connection }) => connection.state);
  expect(states).toEqual(['open', 'open', 'destroyed', 'destroyed']);
});

test('subscribers of a shard channel are unsubscribed and notified when its slot migrates', () => {
  const { host, publisher } = setUp();
  const subscriber = host.connect();
  subscriber.send('ssubscribe', 'a');
  subscriber.send('ssubscribe', 'b');
  host.serving.publisher.slotsLeft((channel) => channel[0] === 0x61);
  host.commit();
  expect(subscriber.connection.take()).toBe('*3\r\n$12\r\nsunsubscribe\r\n$1\r\na\r\n:1\r\n');
  expect(publisher.send('pubsub', 'shardchannels')).toBe('*1\r\n$1\r\nb\r\n');
});

test('CLIENT LIST shows subscription counts and filters by the pubsub type', () => {
  const { subscriber, publisher } = setUp();
  subscriber.send('psubscribe', 'a*', 'b*');
  const list = publisher.send('client', 'list', 'type', 'pubsub');
  expect(list.split('\n').filter((line) => line.startsWith('id='))).toHaveLength(1);
  expect(list).toMatch(/ flags=P db=0 sub=1 psub=2 ssub=0 /);
});

test('subscriptions over the limit are rejected, and unsubscribing frees capacity', () => {
  const { subscriber } = setUp();
  const names = Array.from({ length: 3000 }, (_, at) => `channel:${at}`);
  const refusal = /^-ERR too many subscriptions/;
  expect(subscriber.send('subscribe', ...names)).toMatch(refusal);
  for (let again = 0; again < 3; again++) {
    expect(subscriber.send('subscribe', ...names.slice(0, 1500))).not.toMatch(refusal);
    expect(subscriber.send('subscribe', ...names.slice(1500))).toMatch(refusal);
    subscriber.send('unsubscribe');
  }
});
