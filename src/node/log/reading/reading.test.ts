/** Reads without blocking, from a real disk with both kinds of files, while the log changes. */
import { createSecretKey, randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import { nativeModule } from '#node/io/native/module.ts';
import { AVAILABLE_PATHS, HAS_NATIVE_MODULE } from '#node/io/testing/paths.ts';
import type { IoPath } from '#node/io/transport.ts';
import type { Entry } from '#protocol/log/entry.ts';
import { KeyRing, NO_KEYS } from '#node/log/cipher.ts';
import { DirectFiles } from '#node/log/direct-files.ts';
import { type Files, nodeFiles } from '#node/log/files.ts';
import { openLog } from '#node/log/open.ts';

const KEYS = new KeyRing([
  { id: 'one', fingerprint: 'one:1', secret: createSecretKey(randomBytes(32)) },
]);

function newDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-reading-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  writeFileSync(join(directory, 'probed'), 'x');
  return directory;
}

/** A temporary folder without direct I/O gets the portable files, as a member's volume would. */
function filesOf(path: IoPath, directory: string): Files {
  const probed =
    path === 'native' ? DirectFiles.probe(nativeModule(), join(directory, 'probed')) : nodeFiles;
  return probed instanceof Error ? nodeFiles : probed;
}

function open(directory: string, files: Files, keys = NO_KEYS) {
  const waiting = new Map<number, () => void>();
  let onLoaded = (): void => undefined;
  let seq = 0;
  const { log } = openLog({
    directory: join(directory, 'log'),
    files,
    keys,
    segmentBytes: 2 << 20,
    onPersisted: (done) => waiting.get(done)?.(),
    onLoaded: () => onLoaded(),
    onFailed: (error) => expect.unreachable(error.message),
  });
  onTestFinished(() => log.close());
  const persist = (entries: Entry[], truncateFrom: number | null = null): Promise<void> =>
    new Promise((resolve) => {
      const hardState = { term: entries[0].term, vote: '', commit: 0 };
      waiting.set(++seq, resolve);
      log.persist({ seq, hardState, restart: null, truncateFrom, entries });
    });
  const loaded = (): Promise<void> => new Promise((resolve) => (onLoaded = resolve));
  return { log, persist, loaded };
}

function entry(index: number, term = 1, payloadBytes = 10): Entry {
  return { index, term, kind: 2, payload: new Uint8Array(randomBytes(payloadBytes)) };
}

function expectSame(actual: readonly Entry[], expected: readonly Entry[]): void {
  const summary = ({ index, term, payload }: Entry): string =>
    `${index} ${term} ${Buffer.from(payload).toString('base64')}`;
  expect(actual.map(summary).join() === expected.map(summary).join()).toBe(true);
}

describe.each(AVAILABLE_PATHS)('with %s files', (path) => {
  test.each([
    ['plaintext', NO_KEYS],
    ['encrypted', KEYS],
  ])(`%s entries are read during appends and after reopening (SEED=${SEED})`, async (_, keys) => {
    const random = new Prng(SEED);
    const directory = newDirectory();
    const files = filesOf(path, directory);
    const { log, persist } = open(directory, files, keys);
    const all: Entry[] = [];
    for (let round = 0; round < 30; round++) {
      const from = 1 + random.below(all.length + 1);
      const durable = all.slice(from - 1);
      const added = Array.from({ length: 1 + random.below(20) }, (_one, at) => {
        const bits = round % 10 === 3 && at === 0 ? 20.5 : random.below(17);
        return entry(all.length + 1 + at, 1, Math.floor(2 ** bits) - random.below(2));
      });
      const reading = log.readRetained(from, all.length + 1, random.below(1 << 20));
      all.push(...added);
      const [read] = await Promise.all([reading, persist(added)]);
      expectSame(read, durable.slice(0, Math.max(1, read.length)));
    }
    expectSame(log.read(1, Infinity, Infinity), all);
    await log.close();
    expectSame(open(directory, nodeFiles, keys).log.read(1, Infinity, Infinity), all);
  });

  test('readIfLoaded never blocks, and never returns an entry that was truncated after its load', async () => {
    const directory = newDirectory();
    const files = { ...filesOf(path, directory) };
    const { log, persist, loaded } = open(directory, files);
    const old = [entry(1), entry(2), entry(3)];
    await persist(old);
    files.read = () => expect.unreachable('a blocking read');
    expect(log.readIfLoaded(2, 4, 1000)).toEqual([]);
    await loaded();
    expect(log.readIfLoaded(2, 4, 1000)).toEqual(old.slice(1));
    expect(log.readIfLoaded(2, 4, 1000)).toEqual([]);
    await loaded();
    const newer = [entry(2, 2), entry(3, 2)];
    await persist(newer, 2);
    expect(log.readIfLoaded(2, 4, 1000)).toEqual([]);
    await loaded();
    expect(log.readIfLoaded(2, 4, 1000)).toEqual(newer);
  });

  test('a limit with a fraction is not taken for a damaged file', async () => {
    const directory = newDirectory();
    const { log, persist } = open(directory, filesOf(path, directory));
    const entries = [entry(1), entry(2), entry(3)];
    await persist(entries);
    expect(await log.readRetained(1, 4, 0.5)).toEqual([entries[0]]);
  });

  test('a read that a truncation overtakes returns the new entries', async () => {
    const directory = newDirectory();
    const real = filesOf(path, directory);
    const gate = Promise.withResolvers<void>();
    const readAsync: Files['readAsync'] = async (...words) => {
      const count = await real.readAsync(...words);
      await gate.promise;
      return count;
    };
    const { log, persist } = open(directory, { ...real, readAsync });
    await persist([entry(1), entry(2)]);
    const reading = log.readRetained(2, 3, 1000);
    const newer = [entry(2, 2)];
    await persist(newer, 2);
    gate.resolve();
    expect(await reading).toEqual(newer);
  });
});

test.runIf(HAS_NATIVE_MODULE)('a failed append reports the system error, later', async () => {
  const directory = newDirectory();
  const files = filesOf('native', directory);
  const file = files.open(join(directory, 'probed'));
  files.close(file);
  const { promise, resolve } = Promise.withResolvers<Error | null>();
  files.append(1 << 19, files.allocate(512), 512, 0, resolve);
  expect(await promise).toMatchObject({ code: 'EBADF' });
});

test.runIf(HAS_NATIVE_MODULE)('a file that cannot be read directly fails the probe', () => {
  expect(DirectFiles.probe(nativeModule(), '/dev/null')).toMatchObject({ code: 'EINVAL' });
});
