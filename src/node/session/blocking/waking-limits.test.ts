/** One write can wake any number of commands. Together, they must keep the bounds of other commands (W9). */
import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import { TestHost } from '#node/session/testing/host.ts';

const KIB = 1024;
const LIMITS = { maxBatchBytes: 16 * KIB, maxInFlightBytes: 64 * KIB, maxPendingBytes: 96 * KIB };
/** More than the framing of one effect or reply. */
const FRAMING_BYTES = 200;

type Wait = (at: number, timeoutMs: number) => (string | number)[];
const KINDS = [
  [
    'a chain of moves',
    (at, timeoutMs) => ['BLMOVE', `q${at}`, `q${at + 1}`, 'LEFT', 'LEFT', timeoutMs / 1000],
    ['RPUSH', 'q0'],
  ],
  [
    'moves within one list',
    (_, timeoutMs) => ['BRPOPLPUSH', 'q0', 'q0', timeoutMs / 1000],
    ['RPUSH', 'q0', 'x'.repeat(4 * KIB)],
  ],
  [
    'readers of a stream',
    (_, timeoutMs) => ['XREAD', 'BLOCK', timeoutMs, 'STREAMS', 'q0', '$'],
    ['XADD', 'q0', '*', 'field'],
  ],
] as const satisfies [string, Wait, string[]][];

test.for(KINDS)(`%s stay within the limits, in order (SEED=${SEED})`, ([, wait, write]) => {
  const random = new Prng(SEED);
  for (let round = 0; round < 8; round++) {
    const host = new TestHost(undefined, undefined, undefined, { ...LIMITS });
    host.clusterMode = false;
    const { serving, keyspace } = host;
    const valueBytes = 4 * KIB + random.below(100 * KIB);
    const waiters = Array.from({ length: 30 + random.below(50) }, () => host.connect());
    for (const [at, waiter] of waiters.entries()) waiter.send(...wait(at, 1));
    const most = { effects: 0, inFlight: 0, replies: 0 };
    const endUnit = serving.endUnit.bind(serving);
    serving.endUnit = (batch) => {
      const replies = waiters.reduce((sum, { session }) => sum + session.output.bytes, 0);
      most.effects = Math.max(most.effects, keyspace.effects.length);
      most.inFlight = Math.max(most.inFlight, host.member.inFlightBytes);
      most.replies = Math.max(most.replies, replies);
      endUnit(batch);
    };

    // The FLUSHALL would take the data from the commands that have not been served yet, and so would their timeout.
    const writer = host.connect();
    host.durable = true;
    let replies = writer.send(...write, 'x'.repeat(valueBytes)) + writer.send('FLUSHALL');
    host.durable = false;
    for (let turn = 0; turn < 200; turn++) {
      host.nowMs++;
      host.turn();
    }
    replies += writer.connection.take();

    expect(replies).toMatch(/^[:$][^+]*\+OK\r\n$/);
    for (const { connection } of waiters) expect(connection.take().length).toBeGreaterThan(4 * KIB);
    const oneBytes = valueBytes + 4 * KIB + FRAMING_BYTES;
    expect(most.effects).toBeLessThan(LIMITS.maxBatchBytes + oneBytes);
    expect(most.inFlight).toBeLessThanOrEqual(LIMITS.maxInFlightBytes);
    expect(most.replies).toBeLessThan(LIMITS.maxPendingBytes + oneBytes);
  }
});
