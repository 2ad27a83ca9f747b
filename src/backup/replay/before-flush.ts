/** Resolves `beforeFlush`. It refuses if the flush that the user means may be missing from the archive. */
import { findLastFlush, type LastFlush } from '#backup/history/last-flush.ts';
import { BackupJobError } from '#backup/job/errors.ts';
import { coveragesOf, windowsOf } from '#backup/timeline/windows.ts';
import { type CurrentArchive, openChains, whyIncomplete } from './archive-end.ts';
import { formatTime } from './choice.ts';

/** @param isOneHistory true if the timeline has only the base that the user has chosen. */
export async function findFlush(
  current: CurrentArchive,
  isOneHistory: boolean,
): Promise<LastFlush> {
  const { archive, timeline } = current.opened;
  const searched = isOneHistory ? coveragesOf(timeline)[0].chains : timeline.chains;
  const { bases } = timeline;
  const flush = await findLastFlush(searched.map((chain) => ({ archive, chain, bases })));
  const windows = windowsOf(timeline);
  const window = windows.find(({ fromMs, toMs }) => fromMs <= flush.timeMs && flush.timeMs <= toMs);
  // The planner refuses a time outside the windows.
  if (window === undefined) return flush;
  const refuse = (fault: string, end: string): BackupJobError => {
    const fix = `restore to ${formatTime(flush.timeMs - 1)} (before the archived flush) or ${formatTime(window.toMs)} (${end})`;
    return new BackupJobError('Ambiguous', `${fault}: ${fix}`);
  };
  const replayable = coveragesOf(timeline).flatMap(({ chains }) => chains);
  const open = isOneHistory ? [] : openChains(timeline);
  if (window !== windows.at(-1) || open.some((chain) => !replayable.includes(chain))) {
    throw refuse(
      'a gap follows the last archived flush, and may contain a later flush',
      'before the gap',
    );
  }
  // A standby logs a flush of its source as the removal of slots, which the search does not find.
  const changes = searched.flatMap(({ tail }) => tail?.following?.changes ?? []);
  if (changes.some(({ isFollowing, timeMs }) => isFollowing && timeMs > flush.timeMs)) {
    throw refuse(
      'the cluster became a standby after its last flush, and may have received a later flush',
      'the end of the archive',
    );
  }
  const fault = isOneHistory ? '' : whyIncomplete(current);
  if (fault !== '')
    throw refuse(`${fault}, so it may lack a later flush`, 'the end of the archive');
  return flush;
}
