/** Compares with Redis 7.2 which commands each kind of script may call, and how scripts affect other clients. */
import { expect, test } from 'vitest';
import { EVERY_COMMAND, libraryOf, livePair } from './live-pair.ts';
import type { RedisConnection } from './redis-server.ts';

const onBoth = livePair('redis-7.2');
const CALL = 'return redis.pcall(unpack(ARGV))';
const FLAGS = ['', 'no-writes', 'allow-oom', 'allow-stale', 'no-writes,allow-stale', 'no-cluster'];

/** Every way to run `body`, as a command without its ARGV, and the commands that load the functions. */
function kindsOf(body: string, flagSets = FLAGS): { loads: string[][]; calls: string[][] } {
  const scripts = [body, ...flagSets.map((flags) => `#!lua flags=${flags}\n${body}`)];
  return {
    loads: flagSets.map((flags, at) => ['FUNCTION', 'LOAD', libraryOf(`f${at}`, flags, body)]),
    calls: ['', '_RO'].flatMap((suffix) => [
      ...scripts.map((text) => [`EVAL${suffix}`, text, '0']),
      ...flagSets.map((_, at) => [`FCALL${suffix}`, `f${at}`, '0']),
    ]),
  };
}

/** Reduces a reply to the rule that refused the script or its command. */
function refusalIn(reply: string): string {
  return (
    /^-(OOM .*|ERR .*(from script|read-only scripts|_ro command).*)/.exec(reply)?.[1] ?? 'allowed'
  );
}

test('each kind of script may call the same commands', async () => {
  const { loads, calls } = kindsOf(CALL);
  const refusals = await onBoth(async ({ admin }) => {
    await admin.pipeline(loads);
    const seen: Record<string, string> = {};
    for (const call of calls) {
      const replies = await admin.pipeline(EVERY_COMMAND.map((words) => [...call, ...words]));
      for (const [at, words] of EVERY_COMMAND.entries()) {
        seen[`${call[0]} ${call[1].replace(CALL, '').trim()}: ${words.join(' ')}`] = refusalIn(
          replies[at],
        );
      }
    }
    return seen;
  });
  for (const line of ['publish 1 1', 'spublish 1 1', 'pfcount 1']) {
    expect(refusals[`EVAL_RO : ${line}`]).toMatch('read-only scripts');
    expect(refusals[`EVAL : ${line}`]).toBe('allowed');
  }
}, 60_000);

test('above maxmemory, the same scripts start, and one that has written may continue', async () => {
  const { loads, calls } = kindsOf(
    `if ARGV[1] == 'del' then redis.call('DEL', 'none') end return redis.pcall(ARGV[2], 'k', '1')`,
  );
  const lines = calls.flatMap((call) =>
    ['- EXISTS', '- SET', 'del SET', '- PUBLISH'].map((rest) => [...call, ...rest.split(' ')]),
  );
  const refusals = await onBoth(async ({ admin }) => {
    await admin.pipeline([...loads, ['CONFIG', 'SET', 'maxmemory', '1']]);
    const replies = await admin.pipeline(lines);
    return lines.map(
      (words, at) =>
        `${words.join(' ').replace(/if .* '1'\)/, '')}: ${refusalIn(replies[at].replace(/ script: .*/, ''))}`,
    );
  });
  expect(refusals[1]).toMatch(/- SET: OOM/);
  expect(refusals[2]).toMatch(/del SET: allowed/);
});

test('blocking commands do not block a script', async () => {
  const lines = [
    'BLPOP q 0',
    'BRPOP q 0',
    'BLMOVE q to LEFT LEFT 0',
    'BRPOPLPUSH q to 0',
    'BLMPOP 0 1 q LEFT',
    'BZPOPMIN q 0',
    'BZPOPMAX q 0',
    'BZMPOP 0 1 q MIN',
    'XREAD BLOCK 0 STREAMS s $',
    'XREADGROUP GROUP g c BLOCK 0 STREAMS s >',
    'XREAD STREAMS s $',
    'WAIT 1 0',
    'WAITAOF 0 1 0',
  ];
  const replies = await onBoth(async ({ admin }) => {
    await admin.call('XGROUP', 'CREATE', 's', 'g', '0', 'MKSTREAM');
    const all = await admin.pipeline(lines.map((line) => ['EVAL', CALL, '0', ...line.split(' ')]));
    return lines.map((line, at) => `${line}: ${all[at]}`);
  });
  expect(replies[0]).toBe('BLPOP q 0: $-1\r\n');
});

test.each([
  "redis.call('RPUSH', 'q', 'a', 'b') return redis.call('LLEN', 'q')",
  "redis.call('RPUSH', 'q', 'a') return redis.call('LPOP', 'q')",
  "redis.call('RPUSH', 'q', 'a') redis.call('DEL', 'q') return redis.call('ZADD', 'z', 1, 'm')",
  "redis.call('RPUSH', 'q', 'a') return redis.call('INCR', 'q')",
  "redis.call('RPUSH', 'other', 'a') return redis.call('RENAME', 'other', 'q')",
  "redis.call('SELECT', 1) return redis.call('RPUSH', 'q', 'a')",
  "redis.call('SELECT', 1) redis.call('RPUSH', 'q', 'a') return redis.call('MOVE', 'q', 0)",
  "redis.call('SELECT', 1) redis.call('RPUSH', 'q', 'a') return redis.call('SWAPDB', 0, 1)",
])('blocked clients are served after the end of: %s', async (script) => {
  await onBoth(async (side) => {
    const blocked: Promise<string>[] = [];
    for (const line of ['BLPOP q 0', 'BRPOP q 0', 'BZPOPMIN z 0']) {
      blocked.push((await side.connect()).call(...line.split(' ')));
      await side.untilBlocked(blocked.length);
    }
    const reply = await side.admin.call('EVAL', script, '0');
    const left = await side.info('blocked_clients');
    await side.admin.pipeline([
      ['RPUSH', 'q', 'x', 'y'],
      ['ZADD', 'z', '2', 'n'],
    ]);
    return [reply, left, await Promise.all(blocked)];
  });
});

test.each(['', 'NOLOOP', 'OPTIN', 'OPTOUT', 'BCAST', 'BCAST NOLOOP'])(
  'CLIENT TRACKING ON %s sends the same invalidations for scripts',
  async (options) => {
    const { loads, calls } = kindsOf(`redis.call('GET', 'first') ${CALL}`, ['no-writes']);
    const pushes = await onBoth(async (side) => {
      await side.admin.pipeline(loads);
      const [client, listener] = [await side.connect(), await side.connect()];
      const id = (await listener.call('CLIENT', 'ID')).slice(1, -2);
      await listener.call('SUBSCRIBE', '__redis__:invalidate');
      await client.call(...`CLIENT TRACKING ON REDIRECT ${id} ${options}`.trim().split(' '));
      const seen: string[] = [];
      /** Sends commands, and records the invalidations that arrive before a later message on the same channel. */
      const send = async (
        step: string,
        from: RedisConnection,
        ...commands: string[][]
      ): Promise<void> => {
        const { promise, resolve } = Promise.withResolvers<void>();
        listener.onPush = (push) =>
          push.includes('marker') ? resolve() : seen.push(`${step}: ${push}`);
        await from.pipeline(commands);
        await side.admin.call('PUBLISH', '__redis__:invalidate', 'marker');
        await promise;
      };
      for (const [name, text] of calls) {
        const step = `${name} ${text.split('\n')[0]}`;
        const caching = options.startsWith('OPT')
          ? [['CLIENT', 'CACHING', options === 'OPTIN' ? 'YES' : 'NO']]
          : [];
        for (const before of [[], caching]) {
          await send(step, client, ...before, [name, text, '1', 'declared', 'GET', 'read']);
          for (const key of ['declared', 'read']) {
            await send(`${step}, other client writes ${key}`, side.admin, [
              'EVAL',
              CALL,
              '0',
              'SET',
              key,
              'v',
            ]);
          }
        }
        await send(
          `${step}, own write`,
          client,
          ['GET', 'own'],
          [name, text, '0', 'SET', 'own', 'v'],
        );
      }
      return seen;
    });
    expect(pushes.join('')).toContain('invalidate');
  },
);
