import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import { pass, slowReader, smallHost } from '#node/session/testing/client-memory.ts';
import { request } from '#node/session/testing/host.ts';

const KIB = 1024;
const MIB = KIB * KIB;

test.each([5, 40, 300])(
  `the large requests of %i clients all run in bounded memory (SEED=${SEED})`,
  (count) => {
    const random = new Prng(SEED);
    const host = smallHost();
    const { clientMemory } = host.serving;
    const senders = Array.from({ length: count }, (_, at) => {
      const set = request('SET', 'k', new Uint8Array(random.below(200 * KIB)));
      const parts = at % 2 === 0 ? [set, set] : [request('MULTI'), set, set, request('EXEC')];
      return {
        client: host.connect(),
        rest: new Uint8Array(Buffer.concat([...parts, request('INCR', 'done')])),
      };
    });
    const quitter = host.connect();
    quitter.raw(request('SET', 'k', new Uint8Array(700 * KIB)).subarray(0, -1));
    let maxBytes = 0;
    pass(host, 100_000, () => {
      if (quitter.connection.state === 'destroyed') quitter.session.closed();
      for (const sender of senders) {
        if (sender.client.connection.paused || sender.rest.length === 0) continue;
        sender.client.raw(sender.rest.subarray(0, 16 * KIB));
        sender.rest = sender.rest.subarray(16 * KIB);
        maxBytes = Math.max(maxBytes, clientMemory.usedBytes - clientMemory.fixedBytes);
      }
    });
    expect(host.connect().send('INCR', 'done')).toBe(`:${count + 1}\r\n`);
    expect(maxBytes).toBeLessThan(2000 * KIB);
  },
);

test.each([
  ['after them', 100, 1000],
  ['among them', 50, 27_000],
])(
  '100 clients that stop within a large request delay one %s by at most a turn each',
  (_, at, withinMs) => {
    const host = smallHost();
    host.serving.budget = { ...host.serving.budget, clientBytes: 16 * MIB };
    host.serving.clientMemory.refresh();
    const set = request('SET', 'k', new Uint8Array(500 * KIB));
    const senders = Array.from({ length: 101 }, (__, index) => ({
      client: host.connect(),
      rest: index === at ? set : set.subarray(0, 400 * KIB),
    }));
    const reader = slowReader(host, 4 * MIB);
    for (const sender of senders) {
      sender.client.raw(sender.rest.subarray(0, 16 * KIB));
      sender.rest = sender.rest.subarray(16 * KIB);
    }
    pass(host, withinMs, () => {
      if (reader.connection.state === 'destroyed') reader.session.closed();
      for (const sender of senders) {
        const { connection, session } = sender.client;
        if (connection.state === 'destroyed') session.closed();
        if (connection.paused || sender.rest.length === 0) continue;
        sender.client.raw(sender.rest);
        sender.rest = new Uint8Array(0);
      }
    });
    expect(senders[at].client.connection.take()).toBe('+OK\r\n');
  },
);

test('a client that keeps sending keeps its turn beyond the timeout', () => {
  const host = smallHost();
  host.limits = { ...host.limits, queryBufferBytes: 20 * MIB };
  const [slow, other] = [host.connect(), host.connect()];
  slow.send('MULTI');
  slow.send('SET', 'k', new Uint8Array(750 * KIB));
  other.raw(request('SET', 'k', new Uint8Array(20 * KIB)).subarray(0, -1));
  for (let sent = 0; sent < 25; sent++) {
    pass(host, 200);
    slow.send('SET', 'k', new Uint8Array(sent % 5 === 0 ? 200 * KIB : 10));
  }
  expect([slow.connection.state, other.connection.paused]).toEqual(['open', true]);
});
