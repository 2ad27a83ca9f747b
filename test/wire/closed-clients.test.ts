/** Checks that a client that has closed its connection takes no element, and that its other commands still run. */
import { once } from 'node:events';
import { describe, expect, test } from 'vitest';
import { CommandIndex } from '#engine/commands/command-index.ts';
import { COMMANDS } from '#engine/commands/table.ts';
import { ROLES, standaloneForTests } from './standalone-cluster.ts';

const ROUNDS = 10;
const POLL = { interval: 2, timeout: 30_000 };
const LIST = ['RPUSH q job', 'LPOP q'];
const SORTED_SET = ['ZADD q 1 job', 'ZPOPMIN q'];
/** A blocking command, the command that adds a job, and the command that takes it without blocking. */
const QUEUES = [
  ['BLPOP q 0', ...LIST],
  ['BRPOP q 0', ...LIST],
  ['BLMPOP 0 1 q LEFT', ...LIST],
  ['BLMOVE q taken LEFT LEFT 0', ...LIST],
  ['BRPOPLPUSH q taken 0', ...LIST],
  ['BZPOPMIN q 0', ...SORTED_SET],
  ['BZPOPMAX q 0', ...SORTED_SET],
  ['BZMPOP 0 1 q MIN', ...SORTED_SET],
  [
    'XREADGROUP GROUP g c BLOCK 0 NOACK STREAMS s >',
    'XADD s * job 1',
    'XREADGROUP GROUP g c STREAMS s >',
  ],
];

const connectorTo = standaloneForTests();

test('the cases cover every blocking write', () => {
  const names = new CommandIndex(COMMANDS).commands
    .filter((one) => one.isBlockingWrite)
    .map(({ name }) => name.toUpperCase());
  expect(new Set(QUEUES.map(([line]) => line.split(' ')[0]))).toEqual(new Set(names));
});

describe.each(ROLES)('at the %s', (role) => {
  test.each(QUEUES)(
    '%s takes no job that is added after a close or a reset',
    async (wait, add, take) => {
      const open = await connectorTo(role);
      const producer = await open();
      const call = (line: string) => producer.call(...line.split(' '));
      const observer = await (await connectorTo('primary'))();
      const blocked = async (count: number) =>
        await expect
          .poll(() => observer.call('INFO', 'clients'), POLL)
          .toContain(`\nblocked_clients:${count}`);
      await call('XGROUP CREATE s g $ MKSTREAM');
      for (let round = 0; round < ROUNDS; round++) {
        const { socket } = await open();
        socket.write(`${wait}\r\n`);
        await blocked(1);
        if (round % 2 === 0) socket.destroy();
        else socket.resetAndDestroy();
        await call(add);
        expect(await call(take), `round ${round}`).toContain('job');
        await blocked(0);
      }
    },
  );

  test('a client that closes while its commands wait keeps its writes, and takes no job', async () => {
    const open = await connectorTo(role);
    const [busy, worker] = [await open(), await open()];
    const observer = await (await connectorTo('primary'))();
    await observer.call('DEL', 'done');
    await observer.call('RPUSH', 'q', 'job');
    const script = busy.call('EVAL', 'while true do end', 0);
    await expect.poll(() => observer.call('FUNCTION', 'KILL'), POLL).toMatch(/^-BUSY/);
    await once(worker.socket.end('SET done 1\r\nBLPOP q 0\r\nINCR done\r\n'), 'finish');
    await expect.poll(() => observer.call('CLIENT', 'LIST'), POLL).toContain('cmd=set');
    await observer.call('SCRIPT', 'KILL');
    await Promise.all([script, once(worker.socket.resume(), 'close')]);
    expect(await observer.call('INCR', 'done')).toBe(':3');
    expect(await observer.call('LPOP', 'q')).toContain('job');
  });
});
