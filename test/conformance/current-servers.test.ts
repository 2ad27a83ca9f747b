/**
 * Checks what survives the transfer of data between Holdfast and Redis 7.2, Redis 8.8 and Valkey 9.1, as DUMP payloads
 * in both directions and as the RDB files that the servers and their tools write.
 */
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { Resharder } from '#backup/convert/reshard.ts';
import { RdbFile } from '#backup/convert/testing/rdb-file.ts';
import { openContent } from '#backup/job/restore-source.ts';
import { FolderStore } from '#backup/store/folder.ts';
import { ByteWriter, fromLatin1, latin1 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { engineOf } from '#engine/commands/server/version.ts';
import { Engine } from '#engine/commands/testing/engine.ts';
import { readFunctionPayload, writeFunctionPayload } from '#storage/rdb/function-payload.ts';
import { isPayload } from '#storage/rdb/payload.ts';
import { drawSamples } from '#storage/rdb/testing/forms.ts';
import { RECENT_SAMPLES } from '#storage/rdb/testing/recent-samples.ts';
import { SnapshotReader } from '#storage/snapshot/reader.ts';
import { normalize } from './compare.ts';
import { type CondaServerName, hasServer, oracleProgram } from './oracles.ts';
import {
  RedisConnection,
  type RedisServer,
  request,
  startRedis,
  startStandalone,
} from './redis-server.ts';
import { bulkContent } from './reply-parser.ts';

type Line = readonly string[];
type Call = (line: Line) => Promise<string>;

const OK = '+OK\r\n';
const LATER = '4000000000123';
const LIBRARY = "#!lua name=mylib\nredis.register_function('one', function() return 1 end)";
/** A listpack entry with a string of this length has 16,383 bytes, for which the servers write different suffixes. */
const BOUNDARY_BYTES = 16_378;

const names = (count: number): string[] => Array.from({ length: count }, (_, i) => `m${i}`);
const words = (text: string): Line[] => text.split(/,\s*/).map((line) => line.split(' '));

const COMMON: Line[] = [
  ...words(`SET number 12, SET text ${'ab'.repeat(100)} PXAT ${LATER}, RPUSH list a 1 -70000, SADD integers 1 2 300000,
    SADD set a 1, ZADD zset 1.5 a -inf b, HSET hash f v n 1, PEXPIREAT hash ${LATER},
    XGROUP CREATE empty g $ MKSTREAM`),
  ['RPUSH', 'long-list', ...names(3000), 'x'.repeat(20_000)],
  ['SADD', 'large-set', ...names(600)],
  ['ZADD', 'large-zset', ...names(600).flatMap((name, i) => [String(i / 4), name])],
  ['HSET', 'large-hash', ...names(1200)],
  ...names(250).map((name, i) => ['XADD', 'stream', `${i + 1}-1`, i % 9 ? 'f' : name, name]),
  ...words(`XGROUP CREATE stream g 0, XGROUP CREATE stream late 100-1 ENTRIESREAD 100,
    XREADGROUP GROUP g one COUNT 9 STREAMS stream >, XREADGROUP GROUP g 2 COUNT 3 STREAMS stream >,
    XGROUP CREATECONSUMER stream g idle, XACK stream g 2-1, XCLAIM stream g 2 0 3-1 RETRYCOUNT 7, XDEL stream 4-1 250-1`),
];
const EXPIRING: Line[] = [
  ['HSET', 'timed', 'm0', 'x'.repeat(64), 'm2', '2', 'm4', ''],
  ['HSET', 'large-timed', ...names(1200)],
  ...words(`HPEXPIREAT timed ${LATER} FIELDS 1 m0, HPEXPIREAT timed 3900000000000 FIELDS 1 m4,
    HPEXPIREAT large-timed ${LATER} FIELDS 2 m0 m2, HPEXPIREAT large-timed 3900000000000 FIELDS 1 m4,
    PEXPIREAT timed ${LATER}`),
];

/** Returns an engine with all commands. */
function holdfast(server: CondaServerName): { engine: Engine; call: Call } {
  const engine = new Engine([1, 2], '7.3');
  engine.engine = engineOf(server === 'valkey-9.1' ? 'valkey' : 'redis', '7.3');
  engine.keyspace.nowMs = Date.now();
  return { engine, call: (line) => Promise.resolve(engine.feed(fromLatin1(request(line)))) };
}

/** Returns the replies that describe a key. The times at which consumers were last seen are not preserved. */
async function contentOf(call: Call, key: string): Promise<string[]> {
  const type = (await call(['TYPE', key])).slice(1, -2);
  const reads: Record<string, string> = {
    string: 'GET k',
    list: 'LRANGE k 0 -1',
    set: 'SMEMBERS k',
    zset: 'ZRANGE k 0 -1 WITHSCORES',
    hash: key.endsWith('timed') ? 'HGETALL k, HPEXPIRETIME k FIELDS 4 m0 m2 m4 m6' : 'HGETALL k',
    stream: 'XINFO STREAM k FULL COUNT 0',
  };
  // Valkey has no compact encoding for a hash with expiring fields.
  const encoding = key === 'timed' ? '' : ', OBJECT ENCODING k';
  const replies = [key];
  for (const form of words(`${reads[type]}, PEXPIRETIME k${encoding}`)) {
    const line = form.map((word) => (word === 'k' ? key : word));
    const reply = await call(line);
    if (line[0].endsWith('TIME')) replies.push(reply);
    else if (type === 'stream') replies.push(withoutLocalFields(reply));
    else replies.push(JSON.stringify(normalize(line, reply)));
  }
  return replies;
}

/** Removes the fields that depend on the server, and the array lengths that count them. */
function withoutLocalFields(reply: string): string {
  const local =
    /\$\d+\r\n(radix-tree-\w+|\w+-time|idmp-\w+|[pi]ids-\w+|nacked-count)\r\n:-?\d+\r\n/g;
  return reply.replaceAll(local, '').replaceAll(/\*\d+\r\n/g, '');
}

async function copy(from: Call, to: Call, key: string): Promise<void> {
  const payload = bulkContent(await from(['DUMP', key])) ?? '';
  const at = String(Math.max(0, Number((await from(['PEXPIRETIME', key])).slice(1))));
  expect([key, await to(['RESTORE', key, at, payload, 'ABSTTL', 'REPLACE'])]).toEqual([key, OK]);
}

/** Restores a file into the engine as a restore job does. Returns the descriptions of the skipped data. */
async function restoreFile(
  folder: string,
  name: string,
  { keyspace }: Engine,
): Promise<readonly string[]> {
  const wanted = { manifest: name, expiry: 'keep', nowMs: keyspace.nowMs } as const;
  const content = await openContent(new FolderStore(folder), wanted);
  keyspace.recording = false;
  const reader = new SnapshotReader(keyspace);
  const emit = (bytes: Uint8Array): void => reader.push(bytes);
  const shard = { clusterId: 'id', name: '0001', slots: [[0, 16383]] as const, voters: [], emit };
  const resharder = new Resharder([shard], content.heads);
  await content.streamInto(resharder, () => Promise.resolve());
  resharder.finish();
  reader.end();
  keyspace.recording = true;
  return content.leftOut;
}

for (const name of ['redis-7.2', 'redis-8.8', 'valkey-9.1'] as const) {
  describe.skipIf(!hasServer(name))(`transfers with ${name}`, { timeout: 60_000 }, () => {
    const lines = name === 'redis-7.2' ? COMMON : [...COMMON, ...EXPIRING];
    const keys = new Set(
      lines.filter(([command]) => /^(SET|RPUSH|.ADD|HSET)$/.test(command)).map(([, key]) => key),
    ).add('empty');
    let folder: string;
    let server: RedisServer;
    let connection: RedisConnection;
    const real: Call = (line) => connection.call(...line);

    async function fill(call: Call, all = lines): Promise<void> {
      await real(['FLUSHALL']);
      for (const line of all) expect(await call(line)).not.toMatch(/^-/);
    }

    async function expectSame(call: Call, all: Iterable<string> = keys): Promise<void> {
      for (const key of all) expect(await contentOf(call, key)).toEqual(await contentOf(real, key));
    }

    function cli(...options: string[]): Buffer {
      const program = join(dirname(oracleProgram(name)), 'redis-cli');
      const address = ['-h', '127.0.0.1', '-p', String(server.port)];
      return execFileSync(program, [...address, ...options], { cwd: folder, stdio: 'pipe' });
    }

    beforeAll(async () => {
      folder = fs.mkdtempSync(join(tmpdir(), 'holdfast-files-'));
      const options = {
        dir: folder,
        'repl-diskless-sync-delay': 0,
        'sanitize-dump-payload': 'yes',
      };
      server = await startStandalone(name, options);
      connection = await RedisConnection.open(server.port);
      await real(['FUNCTION', 'LOAD', LIBRARY]);
    });

    afterAll(async () => {
      connection.close();
      await server.stop();
      fs.rmSync(folder, { recursive: true });
    });

    test('its payloads restore to the same values, times, groups and encodings', async () => {
      const { engine, call } = holdfast(name);
      await fill(real, [...lines, ['XADD', 'boundary', '1-1', 'f', 'x'.repeat(BOUNDARY_BYTES)]]);
      for (const key of [...keys, 'boundary']) await copy(real, call, key);
      await expectSame(call, [...keys, 'boundary']);
      expect(engine.replica().digest()).toBe(engine.keyspace.digest());
    });

    test('it restores the payloads of Holdfast to the same values', async () => {
      const { call } = holdfast(name);
      await fill(call);
      for (const key of keys) await copy(call, real, key);
      await expectSame(call);
    });

    test('it rejects a payload of Holdfast on which it could crash', async () => {
      const { call } = holdfast(name);
      await fill(call, [['XADD', 'boundary', '1-1', 'f', 'x'.repeat(BOUNDARY_BYTES)]]);
      const payload = bulkContent(await call(['DUMP', 'boundary'])) ?? '';
      expect(await real(['RESTORE', 'new', '0', payload])).toMatch(/^-ERR DUMP payload version/);
      expect(await call(['RESTORE', 'new', '0', payload])).toBe(OK);
    });

    test('function payloads restore in both directions', async () => {
      const theirs = fromLatin1(bulkContent(await real(['FUNCTION', 'DUMP'])) ?? '');
      const sources = readFunctionPayload(theirs, 0, theirs.length);
      expect([isPayload(theirs, 0, theirs.length), sources]).toEqual([true, [fromLatin1(LIBRARY)]]);
      const ours = new ByteWriter();
      writeFunctionPayload(ours, [fromLatin1(LIBRARY)]);
      expect(await real(['FUNCTION', 'RESTORE', latin1(ours.copy()), 'FLUSH'])).toBe(OK);
      expect(await real(['FCALL', 'one', '0'])).toBe(':1\r\n');
    });

    test('the files of SAVE and redis-cli restore to the same values', async () => {
      await fill(real);
      await real(['SAVE']);
      const saved = holdfast(name);
      expect(await restoreFile(folder, 'dump.rdb', saved.engine)).toEqual([]);
      await expectSame(saved.call);
      // Valkey 9.1 sends RDB version 11 to redis-cli, and fails if a hash has expiring fields.
      const sent = [...keys].filter((key) => name !== 'valkey-9.1' || !key.endsWith('timed'));
      for (const key of keys.difference(new Set(sent))) await real(['DEL', key]);
      cli('--rdb', 'fetched.rdb');
      await real(['CONFIG', 'SET', 'rdbcompression', 'no']);
      fs.writeFileSync(join(folder, 'piped.rdb'), cli('--rdb', '-'));
      for (const file of ['fetched.rdb', 'piped.rdb']) {
        const { engine, call } = holdfast(name);
        expect(await restoreFile(folder, file, engine)).toEqual([]);
        expect(engine.keyspace.size).toBe(sent.length);
        await expectSame(call, sent);
      }
      cli('--functions-rdb', 'functions.rdb');
      const { engine } = holdfast(name);
      await restoreFile(folder, 'functions.rdb', engine);
      expect([engine.keyspace.size, ...engine.keyspace.libraries.all.keys()]).toEqual([0, 'mylib']);
    });

    test('the file of a cluster node without a checksum is restored', async () => {
      const options = { dir: folder, dbfilename: 'node.rdb', rdbchecksum: 'no' };
      const node = await startRedis(name, options);
      onTestFinished(() => node.stop());
      const client = await RedisConnection.open(node.port);
      await client.pipeline([...lines, ['SAVE']]);
      const { engine, call } = holdfast(name);
      await restoreFile(folder, 'node.rdb', engine);
      for (const key of keys) {
        expect(await contentOf(call, key)).toEqual(
          await contentOf((line) => client.call(...line), key),
        );
      }
    });

    test.each([1, 2, 3, 4, 5])(
      'a file of RDB version %i loads as it does there',
      async (version) => {
        const samples = drawSamples(new Prng(version)).filter((sample) => sample.version <= 6);
        // The first key has expired. The second expires in 2037, in seconds.
        const file = new RdbFile(version).op(254, 0).bytes(253, 1, 0, 0, 0).set('past', 'v');
        file.bytes(253, 0, 0, 0, 0x7f);
        for (const sample of samples) file.value(`type-${sample.type}`, sample);
        const bytes = file.bytes(2).string('no-members').bytes(0).end();
        fs.writeFileSync(join(folder, 'dump.rdb'), version < 5 ? bytes.subarray(0, -8) : bytes);
        expect(await real(['DEBUG', 'RELOAD', 'NOSAVE'])).toBe(OK);
        const { engine, call } = holdfast(name);
        expect(await restoreFile(folder, 'dump.rdb', engine)).toEqual([]);
        for (const key of samples.map(({ type }) => `type-${type}`)) {
          // A server keeps a compact encoding from the file even if its elements are too long for it.
          const [ours, theirs] = [await contentOf(call, key), await contentOf(real, key)];
          expect(ours.slice(0, -1)).toEqual(theirs.slice(0, -1));
        }
        for (const key of ['past', 'no-members'])
          expect(await call(['EXISTS', key])).toBe(':0\r\n');
      },
    );

    if (name !== 'redis-8.8') return;

    test('the recorded samples are valid payloads', async () => {
      for (const [key, { version, payload }] of Object.entries(RECENT_SAMPLES)) {
        if (version > 14) continue;
        expect([key, await real(['RESTORE', key, '0', latin1(payload)])]).toEqual([key, OK]);
      }
    });

    test('entries that XNACK released stay pending and can be claimed at once', async () => {
      const released = words(`XNACK stream g FAIL IDS 1 1-1, XNACK stream g SILENT IDS 1 5-1,
        XNACK stream g FATAL IDS 1 6-1, XADD stream IDMP producer 1 * f v`);
      await fill(real, [...lines, ...released]);
      await real(['SAVE']);
      const [fromPayload, fromFile] = [holdfast(name), holdfast(name)];
      await copy(real, fromPayload.call, 'stream');
      expect(await restoreFile(folder, 'dump.rdb', fromFile.engine)).toEqual([
        expect.stringMatching(/XADD IDMP \(key "stream"\)/),
      ]);
      const reads =
        words(`XRANGE stream - +, XPENDING stream g, XPENDING stream g IDLE 3600000 - + 9,
        XINFO GROUPS stream, XAUTOCLAIM stream g other 3600000 0 JUSTID`);
      const theirs = await connection.pipeline(reads);
      expect(theirs[4]).toMatch(/1-1\r\n.*\r\n5-1\r\n.*\r\n6-1/);
      for (const { call } of [fromPayload, fromFile]) {
        for (const [i, line] of reads.entries()) expect(await call(line)).toBe(theirs[i]);
      }
    });

    test('an array is refused with its key, and a vector set is reported', async () => {
      await fill(real, words('SET k v, VADD vectors VALUES 2 1 2 element, SAVE'));
      const { engine, call } = holdfast(name);
      expect(await restoreFile(folder, 'dump.rdb', engine)).toEqual([
        '1 keys of the module type vectorset',
      ]);
      await fill(real, words('ARSET readings 0 a, SAVE'));
      await expect(restoreFile(folder, 'dump.rdb', engine)).rejects.toThrow(
        /"readings" in database 0 holds a Redis array.*delete such keys/,
      );
      const payload = bulkContent(await real(['DUMP', 'readings'])) ?? '';
      expect(await call(['RESTORE', 'readings', '0', payload])).toMatch(
        /^-ERR Bad data format: .* a Redis array/,
      );
    });
  });
}
