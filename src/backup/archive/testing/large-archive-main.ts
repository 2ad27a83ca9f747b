/**
 * Loads, audits, replays and prunes a large archive, and prints the results and the peak memory as JSON.
 * Arguments: the folder, the header that precedes the computed ranges as JSON, their number, and the times to replay.
 */
import { Archive } from '#backup/archive/archive.ts';
import { Audit } from '#backup/archive/audit.ts';
import { loadTimeline } from '#backup/archive/load.ts';
import { prune } from '#backup/archive/maintenance.ts';
import type { Manifest } from '#protocol/backup/manifest.ts';
import { listBackups } from '#backup/job/stored-backups.ts';
import { replay } from '#backup/replay/replay.ts';
import { highestNumbers, type RangeHeader } from '#backup/timeline/chain.ts';
import { expiredOf } from '#backup/timeline/retention.ts';
import { windowsOf } from '#backup/timeline/windows.ts';
import { ARCHIVE_ID, SyntheticStore } from './synthetic-store.ts';

const [path, tail, count, ...times] = process.argv.slice(2);
const store = new SyntheticStore(path, JSON.parse(tail) as RangeHeader, Number(count));
const archive = new Archive(store, ARCHIVE_ID);
const peakMiB: Record<string, number> = {};
const measure = (step: string): void => {
  peakMiB[step] = Math.round(process.resourceUsage().maxRSS / 1024);
};

measure('idle');
const timeline = await loadTimeline(archive);
const damage = await new Audit(archive, () => false).run(timeline);
measure('start');

const access = { store: { kind: 'folder', path }, encryptionKeyFile: '' } as const;
const manifests: Manifest[] = [];
for (const time of times) {
  const target = { time: Number(time), base: '', indexes: {} };
  const task = {
    ...access,
    ...ARCHIVE_ID,
    from: access,
    target,
    backup: `at-${time}`,
    memoryBytes: 0,
  };
  await replay({ ...task, task: 'replay' }, store, store, (report) => {
    if (report.type === 'backup') manifests.push(report.manifest);
  });
}
const { backups } = await listBackups(store);
measure('restore');

const { chains } = timeline;
const unreadable = { bases: [], chains: [] };
const expired = expiredOf({
  timeline,
  current: chains,
  unreadable,
  retentionMs: 1,
  nowMs: Infinity,
});
await prune(archive, expired, highestNumbers(chains));
measure('retention');

const windows = [timeline, await loadTimeline(archive)].map(windowsOf);
const { firstIndex } = store;
process.stdout.write(
  JSON.stringify({ windows, damage, manifests, backups: backups.length, firstIndex, peakMiB }),
);
