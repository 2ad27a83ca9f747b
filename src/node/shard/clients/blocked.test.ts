import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { type TestClient, TestHost } from '#node/session/testing/host.ts';

/** A host whose replicas have each stored the batches up to some number. It records which batches were queried. */
class Fixture {
  readonly host = new TestHost();
  readonly blocked = this.host.serving.blocked;
  /** For each replica, the newest batch on its disk. */
  held: number[] = [];
  asked: number[] = [];

  constructor() {
    Object.assign(this.host.node, {
      replicasHolding: (write: number) => {
        this.asked.push(write);
        return this.held.filter((batch) => batch >= write).length;
      },
    });
  }

  /** Returns a new connection whose last write is in the next batch. */
  writer(): TestClient {
    const client = this.host.connect();
    client.send('set', 'k', 'v');
    return client;
  }

  poll(held: number[]): void {
    this.held = held;
    this.asked = [];
    this.blocked.hasProgress = true;
    this.retry();
  }

  retry(): void {
    this.blocked.poll(this.host.nowMs);
    this.blocked.expire(this.host.nowMs);
  }
}

test('replica progress retries the first WAIT of each queue, and the next only if the first replied', () => {
  const fixture = new Fixture();
  const clients = Array.from({ length: 100 }, () => fixture.writer());
  const writes = clients.map(({ session }) => session.lastWrite);
  for (const client of clients.toReversed()) expect(client.send('wait', 1, 0)).toBe('');
  for (let i = 0; i < 100; i++) expect(fixture.writer().send('wait', 2 + i, 0)).toBe('');
  fixture.poll([writes[2]]);
  expect(clients.map(({ connection }) => connection.take())).toEqual([
    ...Array<string>(3).fill(':1\r\n'),
    ...Array<string>(97).fill(''),
  ]);
  expect(fixture.asked).toEqual([0, ...writes.slice(0, 4)]);
  expect(fixture.blocked.count).toBe(197);
});

test('without replica progress, only commands that have timed out are retried', () => {
  const fixture = new Fixture();
  const [slow, quick, gone, patient] = Array.from({ length: 4 }, () => fixture.writer());
  slow.send('wait', 1, 20);
  quick.send('wait', 1, 10);
  gone.send('wait', 1, 5);
  patient.send('wait', 1, 0);
  gone.session.closed();
  fixture.asked = [];
  fixture.host.nowMs += 9;
  fixture.retry();
  expect(fixture.asked).toEqual([]);
  fixture.host.nowMs += 1;
  fixture.retry();
  expect(quick.connection.take()).toBe(':0\r\n');
  expect(new Set(fixture.asked)).toEqual(new Set([quick.session.lastWrite]));
  fixture.host.nowMs += 1e9;
  fixture.retry();
  expect(slow.connection.take()).toBe(':0\r\n');
  expect([patient.connection.take(), fixture.blocked.count]).toEqual(['', 1]);
});

test('exactly the commands that can reply do, with random clients, replica progress and deadlines', () => {
  const seed = 71;
  const random = new Prng(seed);
  const fixture = new Fixture();
  const { host } = fixture;
  const waiting = new Map<TestClient, { write: number; replicas: number; untilMs: number }>();
  const writers = Array.from({ length: 60 }, () => fixture.writer());
  let held = [0, 0, 0];
  for (let step = 0; step < 1000; step++) {
    const client = writers[random.below(writers.length)];
    if (!waiting.has(client)) {
      if (random.chance(0.5)) client.send('set', 'k', 'v');
      const replicas = random.below(6);
      const timeoutMs = random.below(50);
      const reply = client.send('wait', replicas, timeoutMs);
      const write = client.session.lastWrite;
      const untilMs = timeoutMs === 0 ? Infinity : host.nowMs + timeoutMs;
      if (reply === '') waiting.set(client, { write, replicas, untilMs });
    }
    host.nowMs += random.below(3);
    if (random.chance(0.3)) {
      const newest = host.keyspace.openBatch;
      held = held.map((batch) => batch + random.below(newest - batch));
      fixture.poll(held);
    } else {
      fixture.retry();
    }
    for (const [one, { write, replicas, untilMs }] of waiting) {
      const copies = held.filter((batch) => batch >= write).length;
      const due = copies >= replicas || untilMs <= host.nowMs;
      const context = { seed, step, write, replicas, held };
      expect({ ...context, reply: one.connection.take() }).toEqual({
        ...context,
        reply: due ? `:${copies}\r\n` : '',
      });
      if (due) waiting.delete(one);
    }
    expect(fixture.blocked.count).toBe(waiting.size);
    host.turn();
  }
});
