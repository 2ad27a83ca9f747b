/** Fuzzes the RDB readers with damaged RESTORE payloads and RDB files that have a correct checksum. */
import { expect, test } from 'vitest';
import { RdbCorruptError } from '#backup/convert/rdb/corrupt-error.ts';
import { RdbReader } from '#backup/convert/rdb/reader.ts';
import { RdbFile } from '#backup/convert/testing/rdb-file.ts';
import { fromLatin1, latin1 } from '#base/bytes.ts';
import { SEED } from '#base/testing/seeds.ts';
import { Engine } from '#engine/commands/testing/engine.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { drawSamples, listpack, sealed } from '#storage/rdb/testing/forms.ts';
import { RECENT_SAMPLES } from '#storage/rdb/testing/recent-samples.ts';
import { SnapshotReader } from '#storage/snapshot/reader.ts';
import { fileOf } from '#storage/snapshot/testing/file.ts';
import { Dice } from '../dice.ts';
import { fuzz, mutated, OPTIONS } from './mutate.ts';
import { filledEngine } from './samples.ts';

const CHECKSUM_BYTES = 8;
/** Commands that read and change a restored value. Commands for other types return WRONGTYPE. */
const USES =
  `HGETALL k,HSET k f1 v,HDEL k f2,LRANGE k 0 -1,LPOP k,SMEMBERS k,SPOP k,ZRANGE k 0 -1,ZPOPMAX k,\
XINFO STREAM k FULL,XADD k * f v,XREADGROUP GROUP group other STREAMS k >,XAUTOCLAIM k group third 0 0,\
XGROUP DELCONSUMER k group consumer,XTRIM k MAXLEN 2,XADD k * f v,XINFO GROUPS k,XPENDING k g - + 9,\
XAUTOCLAIM k g other 0 0,HSET k a v,DUMP k`.split(',');

function dump(engine: Engine, key: string): Uint8Array {
  const reply = engine.call('DUMP', key);
  return fromLatin1(reply.slice(reply.indexOf('\n') + 1, -2));
}

const source = filledEngine();
const PAYLOADS = [
  ...drawSamples(new Dice(SEED)).map(({ payload }) => payload),
  ...['large-hash', 'large-list', 'large-zset', 'large-stream'].map((key) => dump(source, key)),
  ...Object.values(RECENT_SAMPLES).flatMap(({ payload }) => [payload, payload]),
  ...Array.from({ length: 10 }, () => dump(source, 'small-stream')),
];

test(`RESTORE refuses a payload, or its value replicates and loads (SEED=${SEED})`, OPTIONS, () => {
  const engine = new Engine();
  const { keyspace: replica } = new Driver('replica');
  const { keyspace: loaded } = new Driver('replica');
  let accepted = 0;
  fuzz(3000, (dice) => {
    const payload = sealed(mutated(dice, dice.pick(PAYLOADS).subarray(0, -CHECKSUM_BYTES)));
    const reply = engine.call('RESTORE', 'k', '0', payload, 'REPLACE');
    expect(reply).toMatch(/^\+OK|^-(ERR|OOM) /);
    if (reply.startsWith('-')) return;
    for (const line of USES) if (dice.chance(0.7)) engine.call(...line.split(' '));
    const { keyspace } = engine;
    replica.apply(keyspace.effects.bytes, 0, keyspace.effects.length);
    keyspace.effects.clear();
    keyspace.committed(keyspace.openBatch++);
    expect(replica.digest()).toBe(keyspace.digest());
    if (accepted++ % 4 !== 0) return;
    loaded.clear();
    new SnapshotReader(loaded).push(fileOf(keyspace));
    expect(loaded.digest()).toBe(keyspace.digest());
  });
  expect(accepted).toBeGreaterThan(100);
});

test(`a damaged RDB file is refused as corrupt, or loads (SEED=${SEED})`, OPTIONS, () => {
  const { keyspace } = new Driver('replica');
  fuzz(1000, (dice) => {
    const file = new RdbFile(dice.pick([4, 9, 12, 14, 15, 80]))
      .op(254, 0)
      .op(251, 20, 1)
      .expiry(2_000_000);
    // Key metadata in Redis: one class with one integer.
    if (dice.chance(0.1)) file.bytes(243, 1, 0, 0, 0, 0, 2, 5, 0);
    if (dice.chance(0.2)) {
      // A hash template, and a hash in each encoding that refers to it.
      file.op(242, 1, 2).string('a').string('b');
      file
        .bytes(30)
        .string('packed')
        .string(latin1(listpack(['1', 'v', '2'])));
      file.bytes(32).string('array').bytes(1).string('v').string('w');
    }
    for (let i = 0; i < 3; i++)
      file.value(`key ${i}`, { type: 0, version: 11, payload: dice.pick(PAYLOADS) });
    keyspace.clear();
    const loader = keyspace.load();
    const reader = new RdbReader({ open: () => loader, databases: 16, nowMs: 0 });
    try {
      reader.push(sealed(mutated(dice, file.end().subarray(0, -CHECKSUM_BYTES))));
      reader.end();
    } catch (error) {
      if (error instanceof RdbCorruptError) return;
      throw error;
    }
    const copy = new SnapshotReader(null);
    copy.push(fileOf(keyspace));
    expect(copy.end().digest).toBe(keyspace.digest());
  });
});
