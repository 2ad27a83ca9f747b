/**
 * Fills disks under load (rule W7). At the soft limit, members refuse writes and still serve reads. With no free space
 * at all, a member stops appending but does not exit. Writes resume when space is freed, and no data is lost.
 */
import { get, type IncomingMessage } from 'node:http';
import { text as readText } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { until } from '#base/testing/eventually.ts';
import { Prng } from '#base/prng.ts';
import type { LocalMember } from '#local/cluster.ts';
import { type FaultOptions, type FaultReport } from './freeze.ts';
import { SmallDisk } from './small-disk.ts';
import { readyPrimary, trial, type Trial } from './trial.ts';

const MIB = 1024 * 1024;
/** Large enough to hold the log of all rounds without truncation. */
const DISK_BYTES = 256 * MIB;
const SEGMENT_BYTES = MIB;
const RESERVE_BYTES = 8 * MIB;
const SEEN_WITHIN_MS = 30_000;
const MEMBERS = ['crash-0001-001', 'crash-0001-002', 'crash-0001-l01'];

type Full =
  /** All disks are filled into their reserve. Writes are refused, but deletes are not. */
  | 'all-soft'
  /** The primary's disk is completely full. A switchover follows, and a majority continues. */
  | 'primary-hard'
  /** The disk of one other member is completely full. A majority continues. */
  | 'other-hard'
  /** All disks are completely full. */
  | 'all-hard';
const KINDS: readonly Full[] = ['all-soft', 'other-hard', 'all-hard', 'primary-hard'];

export async function fillDisks(options: FaultOptions): Promise<FaultReport> {
  const random = new Prng(options.seed);
  const disks = new Map<string, SmallDisk>();
  const setting = {
    seed: options.seed,
    commandTimeoutMs: 2000,
    nodeOptions: { segmentBytes: SEGMENT_BYTES, diskReserveBytes: RESERVE_BYTES },
    prepare: (dataOf: (name: string) => string) => {
      for (const name of MEMBERS) disks.set(name, new SmallDisk(dataOf(name), DISK_BYTES));
    },
    stopped: () => {
      for (const disk of disks.values()) disk.unmount();
    },
  };
  const { result, ...outcome } = await trial(setting, async (trialled) => {
    const lines: string[] = [];
    for (let round = 0; round < options.rounds; round++) {
      await delay(200 + random.below(300));
      const lastsMs = options.lastsMs + random.below(options.lastsMs);
      lines.push(await fillOnce(trialled, disks, KINDS[round % KINDS.length], lastsMs));
    }
    return lines;
  });
  return { lines: result, ...outcome };
}

async function fillOnce(
  { cluster, load, ledger }: Trial,
  disks: ReadonlyMap<string, SmallDisk>,
  kind: Full,
  lastsMs: number,
): Promise<string> {
  const primary = await readyPrimary(cluster);
  const names = cluster.members().map(({ name }) => name);
  const chosen = names.filter((name) => {
    if (kind === 'primary-hard') return name === primary;
    return kind !== 'other-hard' || name === names.find((other) => other !== primary);
  });
  const hasMajority = kind === 'other-hard' || kind === 'primary-hard';
  const refusedBefore = refusals(load);
  for (const name of chosen) {
    disks.get(name)?.fill(kind === 'all-soft' ? RESERVE_BYTES / 2 : 0);
  }
  const members = cluster.members().filter(({ name }) => chosen.includes(name));
  await until(
    async () => (await Promise.all(members.map(freeSpaceOf))).every((bytes) => bytes === 0),
    `${kind}: members report no free space`,
    20,
    SEEN_WITHIN_MS,
  );
  if (!hasMajority) {
    await until(
      () => refusals(load) > refusedBefore,
      `${kind}: a write is refused`,
      20,
      SEEN_WITHIN_MS,
    );
  }
  // Writes that were already in flight may still be accepted.
  await load.turn();
  const readsBefore = ledger.reads;
  const writesBefore = ledger.acknowledgedWrites;
  await delay(lastsMs);
  await until(() => ledger.reads > readsBefore, `${kind}: a read is answered`, 20, SEEN_WITHIN_MS);
  if (hasMajority) {
    await until(
      () => ledger.acknowledgedWrites > writesBefore,
      `${kind}: a write is accepted`,
      20,
      SEEN_WITHIN_MS,
    );
  }
  const refused = refusals(load) - refusedBefore;
  const reads = ledger.reads - readsBefore;
  const writes = ledger.acknowledgedWrites - writesBefore;
  if (kind === 'all-soft' && writes > 0) ledger.violations.push(`${kind}: ${writes} writes`);
  for (const name of chosen) disks.get(name)?.free();
  const freedAtMs = performance.now();
  // Wait for a write that needs space. `Load.nextWrite` would also count deletes.
  const writesThen = ledger.acknowledgedWrites;
  await until(
    () => ledger.acknowledgedWrites > writesThen,
    `${kind}: a write is accepted after space is freed`,
    20,
    SEEN_WITHIN_MS,
  );
  const backMs = Math.round(performance.now() - freedAtMs);
  await cluster.ready();
  for (const name of names) {
    if (cluster.restartsOf(name) > 0) ledger.violations.push(`${kind}: ${name} exited`);
  }
  return (
    `${kind} (${chosen.join(', ')}) for ${Math.round(lastsMs)} ms: ${writes} writes and ${reads} reads went on, ` +
    `${refused} writes refused; ${backMs} ms after there was space again one was taken`
  );
}

/** Counts the writes that were refused for lack of space. */
function refusals(load: Trial['load']): number {
  return load.errors.reduce((sum, [text, count]) => sum + (text.startsWith('OOM') ? count : 0), 0);
}

/** Returns the member's last measurement of the bytes that its log can grow before writes are refused. */
async function freeSpaceOf({ ports }: LocalMember): Promise<number> {
  // Filling a disk blocks this process, so it would not notice that a keep-alive connection was closed. `fetch` would
  // reuse the connection of local mode's liveness probe.
  const answer = await new Promise<IncomingMessage>((resolve, reject) => {
    get(`http://127.0.0.1:${ports.metrics}/metrics`, { agent: false }, resolve).on('error', reject);
  });
  return Number(/^holdfast_log_room_bytes\{.*\} (\d+)$/m.exec(await readText(answer))?.[1]);
}
