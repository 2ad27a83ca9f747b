/**
 * Fuzzes opening a log with damaged files. The damage is either disk corruption, or wrong data with a correct checksum,
 * as a bug would write.
 */
import { expect, test } from 'vitest';
import { scaled, SEED } from '#base/testing/seeds.ts';
import { checksum } from '#node/log/checksum.ts';
import { isDamage, LogVersionError } from '#node/log/errors.ts';
import {
  BATCH_ALIGNMENT,
  BATCH_HEADER_BYTES,
  BATCH_MAGIC,
  RECORD_HEADER_BYTES,
  viewOf,
} from '#node/log/format.ts';
import type { Log } from '#node/log/log.ts';
import { openLog } from '#node/log/open.ts';
import { SimulatedDisk } from '#node/log/testing/simulated-disk.ts';
import type { Entry } from '#protocol/log/entry.ts';
import { Dice } from '../dice.ts';
import { OPTIONS, overwrite } from './mutate.ts';

const DIRECTORY = '/log';
const ENTRIES: Entry[] = Array.from({ length: 90 }, (_, i) => ({
  index: i + 1,
  term: 1 + (i >> 5),
  kind: 2,
  payload: new Uint8Array(i % 10 === 0 ? 6000 : i).fill(i),
}));
/** Offsets in a segment's header and in a batch's header (FORMAT.md). */
const SALT_AT = 20;
const BATCH_FIELDS_END = 64;

function open(files: SimulatedDisk): Log {
  const settings = { segmentBytes: 64 * 1024, reserveBytes: 0, idleMarkMs: 0 };
  const events = { onPersisted: () => {}, onFailed: () => {} };
  return openLog({ directory: DIRECTORY, files, ...settings, ...events }).log;
}

async function closedLog(): Promise<SimulatedDisk> {
  const disk = new SimulatedDisk();
  const log = open(disk);
  for (const entry of ENTRIES) {
    const hardState = { term: entry.term, vote: 'a', commit: entry.index - 1 };
    log.persist({
      seq: entry.index,
      hardState,
      restart: null,
      truncateFrom: null,
      entries: [entry],
    });
    await new Promise(setImmediate);
  }
  await log.close();
  return disk;
}

/** Returns all entries, or null if the log is refused because it is damaged or has a newer version. */
async function entriesOf(disk: SimulatedDisk): Promise<Entry[] | null> {
  let log: Log | null = null;
  try {
    log = open(disk);
    const entries: Entry[] = [];
    while (log.firstIndex + entries.length <= log.lastIndex) {
      const [entry] = log.read(log.firstIndex + entries.length, log.lastIndex + 1, 1);
      entries.push({ ...entry, payload: Uint8Array.from(entry.payload) });
    }
    return entries;
  } catch (error) {
    if (isDamage(error) || error instanceof LogVersionError) return null;
    throw error;
  } finally {
    await log?.close();
  }
}

/** Damages the header of a batch, or of its first record, and corrects the checksum. */
function forge(dice: Dice, segment: Uint8Array): void {
  const view = viewOf(segment);
  const sectors = Array.from(
    { length: segment.length / BATCH_ALIGNMENT },
    (_, i) => i * BATCH_ALIGNMENT,
  );
  const batches = sectors.filter((at) => view.getUint32(at, true) === BATCH_MAGIC);
  if (batches.length === 0) return;
  const batch = dice.pick(batches);
  const salt = view.getUint32(SALT_AT, true);
  if (dice.chance(0.5)) {
    overwrite(dice, segment.subarray(batch + 12, batch + BATCH_FIELDS_END));
    view.setUint32(batch + 4, checksum(segment, batch + 8, batch + BATCH_FIELDS_END, salt), true);
    return;
  }
  const record = batch + BATCH_HEADER_BYTES;
  overwrite(dice, segment.subarray(record + 4, record + RECORD_HEADER_BYTES));
  const end = Math.min(
    segment.length,
    record + RECORD_HEADER_BYTES + view.getUint32(record + 8, true),
  );
  view.setUint32(record, checksum(segment, record + 4, end, salt), true);
}

const summary = (entries: readonly Entry[]): string[] =>
  entries.map(
    ({ index, term, payload }) => `${index} ${term} ${checksum(payload, 0, payload.length)}`,
  );

test(`a damaged log is refused, or has every entry (SEED=${SEED})`, OPTIONS, async () => {
  const dice = new Dice(SEED);
  const intact = await closedLog();
  const files = intact.list(DIRECTORY).filter((name) => /^(segment|state)/.test(name));
  for (let number = 0; number < scaled(300); number++) {
    const disk = intact.clone();
    const file = `${DIRECTORY}/${dice.pick(files)}`;
    const bytes = disk.bytes(file);
    const at = dice.below(bytes.length / BATCH_ALIGNMENT) * BATCH_ALIGNMENT;
    if (dice.chance(0.1)) disk.truncate(file, dice.below(bytes.length));
    // Damage only one sector. If the last batch and the mark after it are both damaged, the batch counts as torn.
    else overwrite(dice, bytes.subarray(at, at + dice.pick([32, 128, BATCH_ALIGNMENT])));
    const found = summary((await entriesOf(disk)) ?? ENTRIES);
    expect({ number, found }).toEqual({ number, found: summary(ENTRIES) });
  }
});

test(`a log with forged headers is refused, or has no gap (SEED=${SEED})`, OPTIONS, async () => {
  const dice = new Dice(SEED);
  const intact = await closedLog();
  const segments = intact.list(DIRECTORY).filter((name) => name.startsWith('segment'));
  for (let number = 0; number < scaled(300); number++) {
    const disk = intact.clone();
    forge(dice, disk.bytes(`${DIRECTORY}/${dice.pick(segments)}`));
    const indexes = ((await entriesOf(disk)) ?? []).map(({ index }) => index);
    expect({ number, indexes }).toEqual({ number, indexes: indexes.map((_, i) => indexes[0] + i) });
  }
});
