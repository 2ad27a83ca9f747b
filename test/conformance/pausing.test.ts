/** Compares with Redis 7.2 which commands CLIENT PAUSE holds, and how it reports the clients that it holds. */
import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { EVERY_COMMAND, libraryOf, livePair, type Side } from './live-pair.ts';

const onBoth = livePair('redis-7.2');
const PAUSE_WRITES = ['CLIENT', 'PAUSE', '60000', 'WRITE'];
const sha1 = (text: string): string => createHash('sha1').update(text).digest('hex');

/**
 * Sends the last command of each sequence during a write pause, on its own connection, and the earlier ones before the
 * pause. Returns the sequences that are held.
 */
async function heldOf(side: Side, sequences: readonly string[][][]): Promise<string[]> {
  const clients = await Promise.all(sequences.map(() => side.connect()));
  await Promise.all(clients.map((client, at) => client.pipeline(sequences[at].slice(0, -1))));
  await side.admin.call(...PAUSE_WRITES);
  const waiting = new Set(sequences);
  for (const [at, sequence] of sequences.entries()) {
    clients[at].call(...sequence[sequence.length - 1]).then(
      () => waiting.delete(sequence),
      () => undefined,
    );
  }
  const unaccounted = async (): Promise<number> =>
    (await side.info('blocked_clients')) - waiting.size;
  await expect.poll(unaccounted, { timeout: 10_000 }).toBe(0);
  return [...waiting].map((sequence) => sequence.flat().join(' '));
}

test('a write pause holds the same commands, even when MULTI would only queue them', async () => {
  const held = await onBoth((side) =>
    heldOf(
      side,
      EVERY_COMMAND.map((words) => [['MULTI'], words]),
    ),
  );
  const examples = ['set 1 1', 'publish 1 1', 'spublish 1 1', 'pfcount 1', 'function flush'];
  expect(held).toEqual(expect.arrayContaining(examples.map((line) => `MULTI ${line}`)));
  expect(held).not.toContain('MULTI get 1');
});

test('the flags of a script or function decide whether a write pause holds it, alone or in EXEC', async () => {
  const scripts = [
    '',
    '#!lua\n',
    '#!lua flags=no-writes\n',
    '#!lua flags=allow-oom\n',
    '#!bad\n',
  ].map((line) => `${line}return 1`);
  const calls = ['', '_RO'].flatMap((suffix) => [
    ...scripts.map((text) => [`EVAL${suffix}`, text, '0']),
    ...scripts.map((text) => [`EVALSHA${suffix}`, sha1(text), '0']),
    ...['reads', 'writes', 'missing'].map((name) => [`FCALL${suffix}`, name, '0']),
  ]);
  calls.push(['PUBLISH', 'c', 'm'], ['PFCOUNT', 'k'], ['GET', 'k'], ['SCRIPT', 'LOAD', 'return 2']);
  const held = await onBoth(async (side) => {
    await side.admin.pipeline([
      ...scripts.map((text) => ['SCRIPT', 'LOAD', text]),
      ['FUNCTION', 'LOAD', libraryOf('reads', 'no-writes', 'return 1')],
      ['FUNCTION', 'LOAD', libraryOf('writes', '', 'return 1')],
    ]);
    return await heldOf(
      side,
      calls.flatMap((words) => [[words], [['MULTI'], words, ['EXEC']]]),
    );
  });
  expect(held).toContain('FCALL writes 0');
  expect(held.filter((line) => /no-writes|reads/.test(line))).toEqual([]);
});

test('a held client is reported as blocked and runs its pipeline after the pause', async () => {
  const seen = await onBoth(async (side) => {
    const { admin } = side;
    const client = await side.connect();
    const id = (await client.call('CLIENT', 'ID')).slice(1, -2);
    await admin.call(...PAUSE_WRITES);
    const replies = client.pipeline([
      ['INCR', 'k'],
      ['GET', 'k'],
    ]);
    await side.untilBlocked(1);
    const line = async () =>
      (await admin.call('CLIENT', 'LIST', 'ID', id)).match(/(flags|cmd)=\S+/g);
    const during = [await line(), await side.info('clients_in_timeout_table')];
    await admin.call('CLIENT', 'UNPAUSE');
    return [during, await replies, await line(), await side.info('blocked_clients')];
  });
  expect(seen[0]).toEqual([['flags=b', 'cmd=incr'], 0]);
});

test('held commands run in their order of arrival, except those of clients that have disconnected', async () => {
  const list = await onBoth(async (side) => {
    await side.admin.call(...PAUSE_WRITES);
    const clients = [await side.connect(), await side.connect(), await side.connect()];
    const replies: Promise<string>[] = [];
    for (const [at, client] of clients.entries()) {
      replies.push(client.call('APPEND', 'k', String(at)).catch(() => 'closed'));
      await side.untilBlocked(at + 1);
    }
    clients[1].close();
    await side.untilBlocked(2);
    await side.admin.call('CLIENT', 'UNPAUSE');
    await Promise.all(replies);
    return await side.admin.call('GET', 'k');
  });
  expect(list).toBe('$2\r\n02\r\n');
});

test('during a pause, an expired key is invisible but is not deleted', async () => {
  const seen = await onBoth(async (side) => {
    const { admin } = side;
    await admin.pipeline([
      ['MULTI'],
      ['SET', 'k', 'v', 'PX', '1'],
      PAUSE_WRITES,
      ['EXEC'],
      ['DEBUG', 'SLEEP', '0.01'],
    ]);
    const reads = await admin.pipeline([
      ['GET', 'k'],
      ['TTL', 'k'],
      ['KEYS', '*'],
      ['SCAN', '0'],
      ['EVAL_RO', "return redis.call('EXISTS', 'k')", '0'],
      ['DBSIZE'],
    ]);
    const during = await side.info('expired_keys');
    await admin.call('RANDOMKEY');
    await admin.call('CLIENT', 'UNPAUSE');
    return [reads, during, await admin.call('APPEND', 'k', 'w'), await side.info('expired_keys')];
  });
  expect(seen.slice(1)).toEqual([0, ':1\r\n', 1]);
});

test('a full pause also holds commands that touch no key', async () => {
  const commands = [
    ['PING'],
    ['INFO'],
    ['TIME'],
    ['MULTI'],
    ['SUBSCRIBE', 'c'],
    ['CLIENT', 'LIST'],
    ['SCRIPT', 'EXISTS', 'x'],
  ];
  const waited = await onBoth(async (side) => {
    const clients = await Promise.all(commands.map(() => side.connect()));
    const fromMs = performance.now();
    await side.admin.call('CLIENT', 'PAUSE', '300');
    const isLate = async (words: string[], at: number): Promise<boolean> => {
      await clients[at].call(...words);
      return performance.now() - fromMs > 295;
    };
    return await Promise.all(commands.map(isLate));
  });
  expect(waited).toEqual(commands.map(() => true));
});
