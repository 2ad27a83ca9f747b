/** Compares Holdfast with the recorded replies, replication stream, RDB file and DUMP payloads of Redis 8.10. */
import { expect, test } from 'vitest';
import { loadRdb } from '#backup/convert/testing/rdb-file.ts';
import { fromLatin1 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import { CommandIndex } from '#engine/commands/command-index.ts';
import { admittedCommands } from '#engine/commands/table.ts';
import { Engine } from '#engine/commands/testing/engine.ts';
import { TestHost } from '#node/session/testing/host.ts';
import { StreamDecoder } from '#replicator/redis/stream-decoder.ts';
import { UnitWriter } from '#storage/following/unit.ts';
import { RDB_TYPE } from '#storage/rdb/value-types.ts';
import { SnapshotReader } from '#storage/snapshot/reader.ts';
import { fileOf } from '#storage/snapshot/testing/file.ts';
import { pass } from '../../sim/clients/ask.ts';
import { Target } from '../../sim/following/target.ts';
import { normalize } from '../compare.ts';
import { readPlain } from '../plain-reply.ts';
import { request } from '../redis-server.ts';
import { type Exchange, readRecording } from './recording.ts';

const { moves, commandInfo, stream, file, payloads, reads } = readRecording();

function send(engine: Engine, line: readonly string[]): string {
  return engine.feed(fromLatin1(request(line)));
}

function expectReplies(engine: Engine, exchanges: readonly Exchange[]): void {
  for (const [i, [line, reply]] of exchanges.entries()) {
    expect([i, line, normalize(line, send(engine, line))]).toEqual([
      i,
      line,
      normalize(line, reply),
    ]);
  }
}

function restoredPayloads(): Engine {
  const engine = new Engine([1, 2], '7.3');
  for (const [key, payload] of Object.entries(payloads)) {
    const expiry = reads.find(([line]) => line.join() === `PEXPIRETIME,${key}`)?.[1] ?? '';
    const at = String(Math.max(0, Number(expiry.slice(1))));
    expect([key, send(engine, ['RESTORE', key, at, payload, 'ABSTTL'])]).toEqual([key, '+OK\r\n']);
  }
  return engine;
}

function engineWith(snapshot: Uint8Array): Engine {
  const engine = new Engine([1, 2], '7.3');
  engine.keyspace.recording = false;
  new SnapshotReader(engine.keyspace).push(snapshot);
  engine.keyspace.recording = true;
  return engine;
}

test('LMOVEM and BLMOVEM give the same replies and lists', () => {
  const host = new TestHost(undefined, new CommandIndex(admittedCommands(false, '7.3')));
  const client = host.connect();
  const sendAndWait = (line: readonly string[]): string => {
    const reply = client.send(...line.map(fromLatin1));
    host.nowMs += 10;
    host.wake(0);
    host.turn();
    return reply + client.connection.take();
  };
  for (const [i, [line, reply]] of moves.entries())
    expect([i, line, sendAndWait(line)]).toEqual([i, line, reply]);
  const [line, reply] = commandInfo;
  expect(readPlain(sendAndWait(line))).toEqual(readPlain(reply));
});

test('RESTORE accepts each combination of packed and separate names and values', () => {
  const forms = new Set(Object.values(payloads).map((one) => String(fromLatin1(one).slice(0, 2))));
  for (const type of [RDB_TYPE.hashTemplateListpack, RDB_TYPE.hashTemplateArray])
    for (const names of [0, 1]) expect(forms).toContain(`${type},${names}`);
  const engine = restoredPayloads();
  expectReplies(engine, reads);
  expect(engine.replica().digest()).toBe(engine.keyspace.digest());
});

test(`the RDB file loads from chunks of any size, with ordinary encodings (SEED=${SEED})`, () => {
  const random = new Prng(SEED);
  const restored = restoredPayloads();
  for (const maxBytes of [1, 40, 100_000]) {
    const pieceBytes = (): number => 1 + random.below(maxBytes);
    const { driver, content } = loadRdb(fromLatin1(file), { pieceBytes });
    expect(content).toMatchObject({ version: 15, omissions: [] });
    const engine = engineWith(fileOf(driver.keyspace));
    expectReplies(engine, reads);
    for (const [key, payload] of Object.entries(payloads)) {
      if (payload.charCodeAt(0) < RDB_TYPE.hashTemplateListpack) continue;
      const line = ['OBJECT', 'ENCODING', key];
      expect([key, send(engine, line)]).toEqual([key, send(restored, line)]);
    }
  }
});

test('the primary and the replicas of a following shard apply the stream of HIMPORT, LMOVEM and BLMOVEM', () => {
  const target = new Target({ seed: 1 }).demote();
  const decoder = new StreamDecoder(0, 0, [[0, 16_383]]);
  decoder.feed(fromLatin1(stream));
  const unit = new UnitWriter();
  while (decoder.next()) {
    decoder.emit({
      add: (_, database, bytes, start, end) => unit.addCommands(database, bytes.slice(start, end)),
    });
  }
  expect([decoder.offset, target.apply(unit)]).toEqual([stream.length, 'OK']);
  pass(target.shard, 1000);
  const copies = target.shard.members.flatMap(({ member }) =>
    member?.keyspace?.size ? [member.keyspace] : [],
  );
  expect(copies.length).toBeGreaterThan(1);
  for (const keyspace of copies) expectReplies(engineWith(fileOf(keyspace)), reads);
});
