/** Compares with Redis 7.2 how time passes in scripts, transactions and pipelines. */
import { expect, test } from 'vitest';
import { libraryOf, livePair } from './live-pair.ts';

const onBoth = livePair('redis-7.2');
const SLEEP = ['DEBUG', 'SLEEP', '0.02'];
/** Lua code that runs long enough for Holdfast to pause the script. */
const SPIN = 'for i = 1, 1e7 do end';
const TIME = "redis.call('TIME')";

/** Returns the microseconds of each reply of TIME within `reply`. */
function timesIn(reply: string): number[] {
  const times = reply.matchAll(/\$10\r\n(\d+)\r\n\$\d\r\n(\d+)\r\n/g);
  return [...times].map(([, seconds, micros]) => Number(seconds) * 1e6 + Number(micros));
}

test('TIME is constant in a transaction, a script and a function, and advances after them', async () => {
  const body = `local first = ${TIME} ${SPIN} return {first, ${TIME}}`;
  const steps = await onBoth(async ({ admin }) => {
    await admin.call('FUNCTION', 'LOAD', libraryOf('f', '', body));
    const replies = await admin.pipeline([
      ['MULTI'],
      ['TIME'],
      SLEEP,
      ['EVAL', `return ${TIME}`, '0'],
      ['TIME'],
      ['EXEC'],
      ['EVAL', body, '0'],
      ['FCALL', 'f', '0'],
      ['TIME'],
    ]);
    const times = timesIn(replies.join(''));
    return times.slice(1).map((time, at) => Math.sign(time - times[at]));
  });
  expect(steps).toEqual([0, 0, 1, 0, 1, 0, 1]);
});

test('TIME has microsecond precision and never goes back in a pipeline', async () => {
  const seen = await onBoth(async ({ admin }) => {
    const script = ['EVAL', `for i = 1, 1000 do end return ${TIME}`, '0'];
    const commands = Array.from({ length: 300 }, (_, at) => (at % 3 === 0 ? ['TIME'] : script));
    const fromMs = Date.now();
    const times = timesIn((await admin.pipeline(commands)).join(''));
    const ofScripts = times.filter((_, at) => at % 3 !== 0);
    return {
      isCurrent: times[0] >= fromMs * 1000 && times[299] < (Date.now() + 1) * 1000,
      isSorted: times.every((time, at) => at === 0 || time >= times[at - 1]),
      // Rate limiters use the time as a unique member of a sorted set.
      distinct: new Set(ofScripts).size,
      isPrecise: new Set(ofScripts.map((time) => time % 1000)).size > 20,
    };
  });
  expect(seen).toEqual({ isCurrent: true, isSorted: true, distinct: 200, isPrecise: true });
});

test('in a script, TIME is the clock by which keys expire, and no key expires', async () => {
  const script = `redis.call('SET', 'k', 'v', 'PX', 1) ${SPIN} local time = ${TIME}
    local ms = time[1] * 1000 + math.floor(time[2] / 1000)
    return {redis.call('PEXPIRETIME', 'k') - ms, redis.call('PTTL', 'k'), redis.call('GET', 'k')}`;
  const replies = await onBoth(({ admin }) =>
    admin.pipeline([
      ['EVAL', script, '0'],
      ['GET', 'k'],
    ]),
  );
  expect(replies).toEqual(['*3\r\n:1\r\n:1\r\n$1\r\nv\r\n', '$-1\r\n']);
});

test('a key expires during a slow command for the next command of the same pipeline', async () => {
  const set = ['SET', 'k', 'v', 'PX', '5'];
  const replies = await onBoth(({ admin }) =>
    admin.pipeline([
      set,
      SLEEP,
      ['GET', 'k'],
      ['MULTI'],
      set,
      SLEEP,
      ['GET', 'k'],
      ['EXEC'],
      ['GET', 'k'],
    ]),
  );
  expect([replies[2], replies[8]]).toEqual(['$-1\r\n', '$-1\r\n']);
  expect(replies[7]).toContain('$1\r\nv');
});

const BLOCKING = [
  ['BLPOP q 0', 'RPUSH q @'],
  ['BRPOP q 0', 'RPUSH q @'],
  ['BLMOVE q to LEFT LEFT 0', 'RPUSH q @'],
  ['BRPOPLPUSH q to 0', 'RPUSH q @'],
  ['BLMPOP 0 1 q LEFT', 'RPUSH q @'],
  ['BZPOPMIN q 0', 'ZADD q 1 @'],
  ['BZPOPMAX q 0', 'ZADD q 1 @'],
  ['BZMPOP 0 1 q MIN', 'ZADD q 1 @'],
  ['XREAD BLOCK 0 STREAMS q 0', 'XADD q 1-1 f @'],
  ['XREADGROUP GROUP g c BLOCK 0 STREAMS q >', 'XADD q 1-1 f @'],
];

test.each(BLOCKING)(
  '%s gets nothing from a key that expired during the EXEC or script that wrote it',
  async (blocking, adding) => {
    const add = (value: string): string[] => adding.replace('@', value).split(' ');
    const expire = ['PEXPIRE', 'q', '1'];
    const script = `redis.call(unpack(ARGV)) redis.call('PEXPIRE', 'q', 1) for i = 1, 2e6 do end`;
    for (const commands of [
      [['MULTI'], add('old'), expire, SLEEP, ['EXEC']],
      [['EVAL', script, '0', ...add('old')]],
    ]) {
      const reply = await onBoth(async (side) => {
        if (blocking.includes('GROUP'))
          await side.admin.call('XGROUP', 'CREATE', 'q', 'g', '0', 'MKSTREAM');
        const blocked = (await side.connect()).call(...blocking.split(' '));
        await side.untilBlocked(1);
        await side.admin.pipeline([...commands, add('new')]);
        return await blocked;
      });
      expect(reply).toMatch(blocking.includes('GROUP') ? /^-NOGROUP/ : /new/);
    }
  },
);

test('BLMOVE replaces a destination of another type that expired during the EXEC that woke it', async () => {
  const reply = await onBoth(async (side) => {
    const blocked = (await side.connect()).call('BLMOVE', 'q', 'to', 'LEFT', 'LEFT', '0');
    await side.untilBlocked(1);
    await side.admin.pipeline([
      ['MULTI'],
      ['SET', 'to', 'v', 'PX', '1'],
      ['RPUSH', 'q', 'a'],
      SLEEP,
      ['EXEC'],
    ]);
    return [await blocked, await side.admin.call('PTTL', 'to')];
  });
  expect(reply).toEqual(['$1\r\na\r\n', ':-1\r\n']);
});

test('XREADGROUP is unblocked when its stream expires', async () => {
  const reply = await onBoth(async (side) => {
    await side.admin.call('XGROUP', 'CREATE', 'q', 'g', '0', 'MKSTREAM');
    const blocked = (await side.connect()).call(
      ...'XREADGROUP GROUP g c BLOCK 0 STREAMS q >'.split(' '),
    );
    await side.untilBlocked(1);
    await side.admin.call('PEXPIRE', 'q', '10');
    return await blocked;
  });
  expect(reply).toMatch(/^-NOGROUP/);
});
