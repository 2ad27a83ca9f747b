/** Damages, fills and stalls the tier volumes of real members that hold more data than memory. */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import type { Options } from '#protocol/config/options.ts';
import { TIER_FILE_NAME } from '#storage/tier-file/disk-file.ts';
import { SmallDisk, whyNoSmallDisks } from './small-disk.ts';
import { TieredData } from './tiered-data.ts';
import { makeCluster, SHARD } from './trial.ts';

const MIB = 2 ** 20;
const DATA_BYTES = 100 * MIB;
const TEST = { timeout: 300_000 };
const EVENTUALLY = { timeout: 60_000, interval: 200 };
const DATA_MEMBERS = ['crash-0001-001', 'crash-0001-002'];
const hasSmallDisks = whyNoSmallDisks() === null;

// A manifest with data tiering sets this too, but it does not allow such a small member.
vi.stubEnv('UV_THREADPOOL_SIZE', '24');
afterAll(() => void vi.unstubAllEnvs());

interface Setup {
  readonly isEncrypted?: boolean;
  /** Gives each data member a tier volume of this size. */
  readonly volumeBytes?: number;
  readonly canStall?: boolean;
  readonly nodeOptions?: Partial<Options>;
}

async function start({ isEncrypted, volumeBytes, canStall, nodeOptions }: Setup = {}) {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-tier-'));
  const folderOf = (name: string): string => join(directory, 'crash', name, 'data', 'tier');
  const encryptionKeyFile = isEncrypted ? join(directory, 'key') : '';
  if (isEncrypted) writeFileSync(encryptionKeyFile, `first ${randomBytes(32).toString('hex')}`);
  const volumes = new Map(
    (volumeBytes === undefined ? [] : DATA_MEMBERS).map((name) => [
      name,
      new SmallDisk(folderOf(name), volumeBytes ?? 0, { canStall: canStall ?? false }),
    ]),
  );
  const cluster = makeCluster(directory, {
    nodeOptions: {
      maxmemory: 400 * MIB,
      maxResidentBytes: 50 * MIB,
      electionTimeoutMs: 3000,
      diskStallMs: 60_000,
      encryptionKeyFile,
      ...nodeOptions,
    },
  });
  const data = new TieredData(DATA_BYTES);
  onTestFinished(async () => {
    data.disconnect();
    await cluster.stop();
    for (const volume of volumes.values()) volume.unmount();
    rmSync(directory, { recursive: true, force: true });
  }, 60_000);
  await cluster.start();
  data.connect(cluster);
  const primary = async (): Promise<string> => (await cluster.primaryOf(SHARD)) ?? '';
  const fileOf = (name: string): string => join(folderOf(name), TIER_FILE_NAME);
  return { cluster, data, volumes, primary, fileOf };
}

test.for([false, true])(
  'a damaged or truncated tier file restarts the member, and no value is wrong or missing (encrypted: %s)',
  TEST,
  async (isEncrypted) => {
    const { cluster, data, primary, fileOf } = await start({ isEncrypted });
    await data.fill();
    const faults = [
      (path: string): void => {
        const bytes = readFileSync(path);
        for (let at = 100; at < bytes.length; at += 40_961) bytes[at] ^= 1;
        writeFileSync(path, bytes, { flag: 'r+', flush: true });
      },
      (path: string): void => truncateSync(path, 0),
    ];
    for (const fault of faults) {
      const name = await primary();
      const restarts = cluster.restartsOf(name);
      expect(statSync(fileOf(name)).size).toBeGreaterThan(DATA_BYTES / 2);
      const file = readFileSync(fileOf(name));
      const samples = [30, 40, 50, 60, 70].map((number) => data.valueOf(number).subarray(0, 32));
      expect(samples.some((sample) => file.includes(sample))).toBe(!isEncrypted);
      fault(fileOf(name));
      expect(await data.differences()).toEqual([]);
      await expect.poll(() => cluster.restartsOf(name), EVENTUALLY).toBe(restarts + 1);
      const logFile = cluster.members().find((member) => member.name === name)?.logFile ?? '';
      expect(readFileSync(logFile, 'utf8')).toContain('the tier file failed');
      await cluster.ready();
    }
  },
);

test.runIf(hasSmallDisks)(
  'a full tier volume refuses writes with a clear error, and deletes make room',
  TEST,
  async () => {
    const { cluster, data, volumes, primary } = await start({ volumeBytes: 60 * MIB });
    // The replica's tier is full a little earlier, but it must still reach the deletes in its log.
    const name = await primary();
    for (const [owner, volume] of volumes)
      if (owner !== name) volume.fill(volume.freeBytes - 8 * MIB);
    let stored = 0;
    const refusal = await (async (): Promise<void> => {
      for (; stored < data.keys; stored += 200)
        await Promise.all(Array.from({ length: 200 }, (_, i) => data.write(stored + i)));
    })().catch((error: Error) => error.message);
    expect(refusal).toMatch(/^OOM .*volume for cold values/);
    expect(stored).toBeGreaterThan(data.keys / 3);

    const kept = Math.floor(stored / 2);
    const deletions = Array.from({ length: stored - kept }, (_, i) => `key:${kept + i}`);
    const deleted = await Promise.all(deletions.map((key) => data.client.del(key)));
    expect(new Set(deleted)).toEqual(new Set([1]));
    await expect.poll(() => data.client.set('after', 'x'.repeat(5000)), EVENTUALLY).toBe('OK');
    for (let number = 0; number < kept; number += 10)
      expect(await data.client.getBuffer(`key:${number}`)).toEqual(data.valueOf(number));

    const digests = async (): Promise<number> => {
      const found = await Promise.all(DATA_MEMBERS.map((name) => cluster.digestOf(name)));
      return new Set(found.map(({ index, digest }) => `${index} ${digest}`)).size;
    };
    await expect.poll(digests, EVENTUALLY).toBe(1);
    expect(DATA_MEMBERS.map((name) => cluster.restartsOf(name))).toEqual([0, 0]);
  },
);

test.runIf(hasSmallDisks)(
  'a primary whose tier volume stalls hands over to a replica',
  TEST,
  async () => {
    const setup = { volumeBytes: 400 * MIB, canStall: true, nodeOptions: { diskStallMs: 4000 } };
    const { data, volumes, primary } = await start(setup);
    await data.fill();
    const stalled = await primary();
    const resume = volumes.get(stalled)?.stall();
    onTestFinished(() => resume?.());
    // Reads load cold values, so others have to spill. The waiting clients are redirected.
    expect(await data.differences()).toEqual([]);
    expect(await primary()).toBe(DATA_MEMBERS.find((name) => name !== stalled));
  },
);
