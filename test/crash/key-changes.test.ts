/**
 * Replaces the encryption keys of real members at random. A member must always start with the keys that it reports,
 * and must soon need only those in its key file.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Prng } from '#base/prng.ts';
import { scaled, SEED } from '#base/testing/seeds.ts';
import { writeFile } from '#local/files.ts';
import { fingerprintsIn } from '#protocol/auth/key-fingerprint.ts';
import { TieredData } from './tiered-data.ts';
import { makeCluster, SHARD } from './trial.ts';

const ROUNDS = scaled(2);
const MIB = 2 ** 20;
const EVENTUALLY = { timeout: 90_000, interval: 50 };
/** Few keys and fewer IDs, so that a change is often a revert or keeps the ID. */
const LINES = ['a', 'a', 'b'].map((id, at) => `${id} ${`${at}`.repeat(64)}`);
const fingerprintOf = (line: string): string => fingerprintsIn(line)[0];

async function start(isTiered: boolean) {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-keys-'));
  const encryptionKeyFile = join(directory, 'key');
  const setKeys = (...lines: string[]): void => writeFile(encryptionKeyFile, lines.join('\n'));
  setKeys(LINES[0]);
  vi.stubEnv('UV_THREADPOOL_SIZE', '24');
  const tiering = { maxmemory: 400 * MIB, maxResidentBytes: 50 * MIB, ioPath: 'portable' } as const;
  const cluster = makeCluster(directory, {
    nodeOptions: { encryptionKeyFile, diskStallMs: 60_000, ...(isTiered && tiering) },
  });
  const data = new TieredData((isTiered ? 70 : 8) * MIB);
  onTestFinished(async () => {
    vi.unstubAllEnvs();
    data.disconnect();
    await cluster.stop();
    rmSync(directory, { recursive: true, force: true });
  }, 60_000);
  await cluster.start();
  data.connect(cluster);
  await data.fill();
  await cluster.clientOf((await cluster.primaryOf(SHARD)) ?? '').checkpoint();
  const names = cluster.members().map(({ name }) => name);
  const needed = async (): Promise<string[]> => {
    const statuses = await Promise.all(names.map((name) => cluster.statusOf(name)));
    return [...new Set(statuses.flatMap(({ neededKeys }) => neededKeys))];
  };
  const crashAndStartWith = async (...lines: string[]): Promise<void> => {
    const resumes = await Promise.all(names.map((name) => cluster.halt(name)));
    setKeys(...lines);
    for (const resume of resumes) resume();
    await cluster.ready();
  };
  return { data, setKeys, needed, crashAndStartWith };
}

test.for([false, true])(
  `members survive replaced keys and crashes (tiering: %s, SEED=${SEED})`,
  { timeout: 120_000 + ROUNDS * 120_000 },
  async (isTiered) => {
    const random = new Prng(SEED + Number(isTiered));
    const { data, setKeys, needed, crashAndStartWith } = await start(isTiered);
    let [line] = LINES;
    const replaceKey = async (): Promise<void> => {
      line = LINES[(LINES.indexOf(line) + 1 + random.below(2)) % LINES.length];
      setKeys(line);
      await expect.poll(needed, EVENTUALLY).toContain(fingerprintOf(line));
      await delay(random.below(300));
    };
    const changeKeys = async (crashes: boolean): Promise<void> => {
      await replaceKey();
      if (random.chance(0.5)) await replaceKey();
      if (crashes) {
        const reported = await needed();
        const old = LINES.filter((one) => one !== line && reported.includes(fingerprintOf(one)));
        await crashAndStartWith(line, ...old.map((one, at) => `old-${at}-${one}`));
        setKeys(line);
      }
      await expect.poll(needed, EVENTUALLY).toEqual([fingerprintOf(line)]);
    };
    for (let round = 0; round < ROUNDS; round++) {
      if (round % 2 === 0) await changeKeys(round > 0 && random.chance(0.5));
      else await data.underWrites(() => changeKeys(round === 1 || random.chance(0.5)));
      await crashAndStartWith(line);
    }
    expect(await data.differences()).toEqual([]);
  },
);
