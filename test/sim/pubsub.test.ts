/** Tests that a subscriber that stays connected gets every message, whichever member it uses. */
import { expect, test } from 'vitest';
import { ask, pass } from './clients/ask.ts';
import type { SimConnection } from './clients/client.ts';
import type { SimMember } from './parts/member.ts';
import { OPEN_ACCESS, SimShard } from './parts/shard.ts';

function setUp(parameters = {}) {
  const shard = new SimShard({ seed: 1 });
  // Peer links keep the order of their frames.
  shard.network.delayMs = [0.5, 0.5];
  const primary = shard.ready(5000, { ...OPEN_ACCESS, parameters });
  pass(shard, 100);
  const [replica] = shard.members.filter((node) => node.kind === 'data' && node !== primary);
  const subscriber = (node: SimMember, ...command: string[]): SimConnection => {
    const connection = shard.connect(node);
    ask(shard, connection, ...command);
    return connection;
  };
  return { shard, primary, replica, subscriber, client: shard.connect(primary) };
}

function payloadsOf({ replies }: SimConnection): unknown[] {
  return replies.slice(1).map((reply) => (reply as unknown[]).at(-1));
}

test('a message that is too large to relay disconnects only the remote subscribers of its channel', () => {
  const { shard, primary, replica, subscriber, client } = setUp();
  const connections = [
    subscriber(replica, 'SUBSCRIBE', 'news'),
    subscriber(replica, 'PSUBSCRIBE', 'n*'),
    subscriber(replica, 'SUBSCRIBE', 'other'),
    subscriber(replica, 'SSUBSCRIBE', 'news'),
    subscriber(primary, 'SUBSCRIBE', 'news'),
  ];
  shard.ask(primary, ({ host }) => {
    Object.defineProperty(host.relays, 'maxBytes', { get: () => 1000, set: () => {} });
  });
  expect(ask(shard, client, 'PUBLISH', 'news', 'x'.repeat(2000))).toBe(1);
  ask(shard, client, 'PUBLISH', 'other', 'small');
  pass(shard, 10);
  expect(connections.map((one) => one.closedByMember)).toEqual([true, true, false, false, false]);
  expect(payloadsOf(connections[2])).toEqual(['small']);
  expect(replica.member?.host.relays.disconnected).toBe(2);
});

test('a subscriber is disconnected only after the messages that precede a dropped one', () => {
  const { shard, primary, replica, subscriber, client } = setUp();
  const connection = subscriber(replica, 'SUBSCRIBE', 'news');
  shard.ask(primary, ({ host }) => {
    Object.defineProperty(host.relays, 'maxBytes', { get: () => 1000, set: () => {} });
  });
  for (const { disk } of shard.members) disk.stuck = true;
  client.commands([
    ['SET', 'k', 'v'],
    ['PUBLISH', 'news', 'first'],
    ['PUBLISH', 'news', 'x'.repeat(2000)],
  ]);
  pass(shard, 50);
  expect(connection.closedByMember).toBe(false);
  for (const { disk } of shard.members) disk.stuck = false;
  pass(shard, 200);
  expect(connection.closedByMember).toBe(true);
});

test('a step-down disconnects the subscribers whose messages it discards', () => {
  const { shard, primary, replica, subscriber, client } = setUp();
  const connections = [primary, replica].flatMap((node) => [
    subscriber(node, 'SUBSCRIBE', 'news'),
    subscriber(node, 'SUBSCRIBE', 'other'),
  ]);
  for (const { id } of shard.members) shard.network.cut(id, primary.id);
  client.commands([
    ['SET', 'k', 'v'],
    ['PUBLISH', 'news', 'written'],
  ]);
  pass(shard, 2000);
  expect(primary.member?.state).toBe('replica');
  expect(connections.map((one) => one.closedByMember)).toEqual([true, false, true, false]);
});

test('keyspace notifications reach the subscribers of all data members, also after a switchover', () => {
  const { shard, primary, replica, subscriber, client } = setUp({ 'notify-keyspace-events': 'EA' });
  const connections = [primary, replica].map((node) => subscriber(node, 'PSUBSCRIBE', '__key*'));
  ask(shard, client, 'SET', 'before', '1');
  pass(shard, 10);
  shard.ask(primary, (member) => {
    const { configIndex, term } = member.raft;
    void member.switchover({ configIndex, term, target: replica.id, timeoutMs: 1000 });
  });
  pass(shard, 500);
  expect(ask(shard, shard.connect(replica), 'SET', 'after', '1')).toBe('OK');
  pass(shard, 10);
  for (const connection of connections) expect(payloadsOf(connection)).toEqual(['before', 'after']);
});
