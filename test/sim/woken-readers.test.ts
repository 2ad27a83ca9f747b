/** A blocked reader on a replica or a following shard gets an entry that a later replicated change deletes. */
import { expect, test } from 'vitest';
import { SEED } from '#base/testing/seeds.ts';
import { MAX_SERVED_PER_TURN } from '#node/session/blocking/wait-queues.ts';
import { ask, pass } from './clients/ask.ts';
import type { SimConnection } from './clients/client.ts';
import { commands, Target, unitAt } from './following/target.ts';
import type { SimMember } from './parts/member.ts';
import { SimShard } from './parts/shard.ts';

const ENTRY = 'e'.repeat(100_000);
const THIEVES = ['DEL s', 'XTRIM s MAXLEN 0', 'XDEL s 1', 'FLUSHALL', 'SET s 1'];

function block(shard: SimShard, node: SimMember, count: number): SimConnection[] {
  const readers = Array.from({ length: count }, () => shard.connect(node));
  for (const reader of readers)
    reader.commands([['READONLY'], ['XREAD', 'BLOCK', '0', 'STREAMS', 's', '$']]);
  pass(shard, 10);
  return readers;
}

/** Like {@link block}, with replies that exceed client memory and stay in their sockets until {@link drain}. */
function blockSlow(shard: SimShard, node: SimMember): SimConnection[] {
  const readers = block(shard, node, 40);
  shard.ask(node, ({ host }) => {
    host.budget = { ...host.budget, clientBytes: 1_000_000 };
    host.settings.residentLimitBytes = 0;
    host.clientMemory.refresh();
  });
  for (const reader of readers) reader.onLeaving = () => (reader.bufferedBytes += ENTRY.length);
  return readers;
}

function drain(shard: SimShard, node: SimMember, readers: readonly SimConnection[]): void {
  for (let round = 0; round < readers.length; round++) {
    shard.ask(node, () => {
      for (const reader of readers) {
        reader.bufferedBytes = 0;
        reader.handler?.drained();
      }
    });
    pass(shard, 5);
  }
}

function countServed(readers: readonly SimConnection[]): number {
  return readers.filter(({ replies }) => JSON.stringify(replies).includes('"1-0"')).length;
}

function setUp(): { shard: SimShard; primary: SimMember; replica: SimMember } {
  const shard = new SimShard({ seed: SEED });
  const primary = shard.ready();
  pass(shard, 50);
  const [replica] = shard.members.filter((node) => node.kind === 'data' && node !== primary);
  return { shard, primary, replica };
}

test.for([1, 2 * MAX_SERVED_PER_TURN + 1])(
  `a replica that applies several entries at once serves %i readers between them (SEED=${SEED})`,
  (count) => {
    const { shard, primary, replica } = setUp();
    const writer = shard.connect(primary);
    for (const thief of THIEVES) {
      ask(shard, writer, 'DEL', 's');
      pass(shard, 50);
      const readers = block(shard, replica, count);
      shard.network.cut(primary.id, replica.id);
      ask(shard, writer, 'XADD', 's', '1', 'field', 'value');
      ask(shard, writer, ...thief.split(' '));
      shard.network.heal();
      pass(shard, 100);
      expect([thief, countServed(readers)]).toEqual([thief, count]);
      for (const reader of readers) reader.leave();
    }
  },
);

function overloadReplica(): ReturnType<typeof setUp> & { readers: SimConnection[] } {
  const { shard, primary, replica } = setUp();
  const readers = blockSlow(shard, replica);
  const writer = shard.connect(primary);
  ask(shard, writer, 'XADD', 's', '1', 'field', ENTRY);
  expect(ask(shard, writer, 'DEL', 's')).toBe(1);
  pass(shard, 50);
  expect(countServed(readers)).toBeLessThan(readers.length);
  return { shard, primary, replica, readers };
}

test(`a replica applies the next entry when its readers have got client memory (SEED=${SEED})`, () => {
  const { shard, replica, readers } = overloadReplica();
  drain(shard, replica, readers);
  expect(countServed(readers)).toBe(readers.length);
  expect(ask(shard, readers[0], 'EXISTS', 's')).toBe(0);
});

test(`woken readers do not delay a failover to their replica (SEED=${SEED})`, () => {
  const { shard, primary, replica } = overloadReplica();
  shard.crash(primary);
  expect(shard.world.runUntilDone(() => replica.member?.state === 'primary', 900)).toBe(true);
  expect(replica.member?.keyspace.size).toBe(0);
});

test(`a following shard serves its readers between two units (SEED=${SEED})`, () => {
  const target = new Target({ seed: SEED }).demote();
  const readers = block(target.shard, target.shard.ready(), MAX_SERVED_PER_TURN + 1);
  target.request((shard) => {
    shard.apply(unitAt(0, commands('XADD s 1 field value')));
    shard.apply(unitAt(1, commands('DEL s')));
  });
  pass(target.shard, 50);
  expect([countServed(readers), target.call('EXISTS s')]).toEqual([readers.length, 0]);
});

test(`a following shard refuses the next unit until its readers have got client memory (SEED=${SEED})`, () => {
  const target = new Target({ seed: SEED }).demote();
  const primary = target.shard.ready();
  const readers = blockSlow(target.shard, primary);
  expect(target.apply(commands(`XADD s 1 field ${ENTRY}`))).toBe('OK');
  expect(target.apply(commands('DEL s'))).toMatch(/^Busy/);
  drain(target.shard, primary, readers);
  expect([countServed(readers), target.apply(commands('DEL s'))]).toEqual([readers.length, 'OK']);
});
