/**
 * Tests Pub/Sub during a failover, with client libraries that subscribe on every data member of a three-shard cluster.
 */
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { accessTo, openIoredis, openNodeRedis } from './clients.ts';
import { threeShards } from './programs.ts';

const shop = threeShards();
/** Marks the point in an inbox at which its connection closed. */
const CLOSED = 'closed';

function connect(port: number): Redis {
  const client = new Redis({ ...accessTo(shop), host: '127.0.0.1', port, retryStrategy: () => 50 });
  client.on('error', () => {});
  onTestFinished(() => client.disconnect());
  return client;
}

/** Collects received messages and lets a test wait for more. */
class Inbox {
  readonly messages: string[] = [];
  #news: () => void = () => undefined;

  readonly take = (message: string): void => {
    this.messages.push(message);
    this.#news();
  };

  async until(holds: (messages: readonly string[]) => boolean): Promise<void> {
    while (!holds(this.messages)) {
      await new Promise<void>((resolve) => {
        this.#news = resolve;
      });
    }
  }
}

/** Publishes numbers until every inbox has received one. */
async function publishUntil(
  publish: (n: number) => Promise<unknown>,
  inboxes: readonly Inbox[],
): Promise<void> {
  const before = inboxes.map(({ messages }) => messages.length);
  for (let n = 0; inboxes.some(({ messages }, at) => messages.length === before[at]); n++) {
    await publish(n).catch(() => undefined);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

test('subscribers on all members receive messages in order, before and after a failover', {
  timeout: 240_000,
}, async () => {
  const data = shop.members().filter(({ ports }) => ports.client > 0);
  expect(data).toHaveLength(6);

  const inboxes = new Map<string, Inbox>();
  for (const { name, ports } of data) {
    const inbox = new Inbox();
    const client = connect(ports.client);
    client.on('message', (_, message) => inbox.take(message));
    client.on('close', () => inbox.take(CLOSED));
    await client.subscribe('news');
    inboxes.set(name, inbox);
  }
  const ofIoredis = new Inbox();
  const cluster = openIoredis(shop);
  cluster.on('message', (_, message) => ofIoredis.take(message));
  await cluster.subscribe('news');

  const nodeRedis = await openNodeRedis(shop);
  const ofNodeRedis = new Inbox();
  const ofShardChannel = new Inbox();
  await nodeRedis.subscribe('news', ofNodeRedis.take);
  // The channel is in slot 12182, which the third shard owns.
  await nodeRedis.sSubscribe('foo', ofShardChannel.take);

  const publisher = connect(data[0].ports.client);
  const sent = Array.from({ length: 200 }, (_, n) => `first ${n}`);
  await Promise.all(sent.map((message) => publisher.publish('news', message)));
  for (const inbox of [...inboxes.values(), ofIoredis, ofNodeRedis]) {
    await inbox.until(({ length }) => length >= sent.length);
    expect(inbox.messages).toEqual(sent);
  }
  await nodeRedis.sPublish('foo', 'of a shard');
  // Replicas also serve the shard channels of their shard.
  const answers = await Promise.all(
    data.map(async ({ shard, ports }) => {
      const published = connect(ports.client).call('SPUBLISH', 'foo', 'by any');
      return [
        shard,
        await published.then(
          () => 'published',
          (error: Error) => error.message.slice(0, 11),
        ),
      ];
    }),
  );
  const moved = ['0001', '0001', '0002', '0002'].map((shard) => [shard, 'MOVED 12182']);
  expect(answers).toEqual([...moved, ['0003', 'published'], ['0003', 'published']]);
  await ofShardChannel.until(({ length }) => length > 2);
  expect(ofShardChannel.messages).toEqual(['of a shard', 'by any', 'by any']);

  const lost = (await shop.primaryOf('0003')) ?? '';
  shop.kill(lost, 'SIGKILL');
  const later = Array.from({ length: 200 }, (_, n) => `later ${n}`);
  for (const message of later) await publisher.publish('news', message);
  inboxes.delete(lost);
  for (const inbox of inboxes.values()) {
    // The killed member may have taken messages with it, so every subscriber is disconnected.
    await inbox.until((messages) => messages.includes(CLOSED));
    const count = inbox.messages.indexOf(CLOSED);
    expect(inbox.messages.slice(0, count)).toEqual([...sent, ...later].slice(0, count));
  }
  const all = [...inboxes.values(), ofIoredis, ofNodeRedis];
  await publishUntil((n) => publisher.publish('news', `${n}`), all);
  await publishUntil((n) => nodeRedis.sPublish('foo', `${n}`), [ofShardChannel]);
});
