/**
 * Decides when automatic Snapshots are due: in a daily window, or by the cron expression `snapshotSchedule`, which
 * takes precedence. No state is stored; the existing Snapshots show which runs have happened. Pure.
 */
import { Cron, CronPattern } from 'croner';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { errorMessage } from '#kube/errors.ts';
import { dailyWindowFor, lastOpening } from '#control/topology/windows.ts';

/** Each Snapshot is an object in the API server and in the operator's cache, and each backup reads all manifests. */
export const MAX_RETAINED = 1500;
const MODE = '5-part';
const HOUR_MS = 3_600_000;

export type ScheduleFields = Pick<
  MemoryClusterSpec,
  'snapshotSchedule' | 'snapshotTimeZone' | 'snapshotRetentionLimit'
>;

/** One scheduled backup, with all its attempts. */
export interface Run {
  readonly dueMs: number;
  /** Identifies the run in the names of its Snapshots. */
  readonly stamp: string;
}

export interface Schedule {
  /** Completes the phrase "will be taken". */
  readonly description: string;
  /** Returns the run that may start now, or null. */
  currentRun(nowMs: number): Run | null;
  /** Returns true if a whole run was missed after the Snapshot that was created at `lastMs`. */
  isOverdue(lastMs: number, nowMs: number): boolean;
}

/** @param spec an accepted spec */
export function scheduleOf(
  spec: MemoryClusterSpec,
  cluster: { readonly uid: string; readonly createdMs: number },
): Schedule {
  return spec.snapshotSchedule === ''
    ? windowSchedule(spec.snapshotWindow || dailyWindowFor(cluster.uid))
    : cronSchedule(spec, cluster.createdMs);
}

function windowSchedule(window: string): Schedule {
  return {
    description: `in the window ${window}`,
    currentRun(nowMs) {
      const { openedAtMs, isOpen } = lastOpening(window, new Date(nowMs).toISOString());
      return isOpen ? { dueMs: openedAtMs, stamp: stampOf(openedAtMs).slice(0, 8) } : null;
    },
    isOverdue: (lastMs, nowMs) => nowMs - lastMs > 48 * HOUR_MS,
  };
}

/** The latest run stays due until the next one, so a missed run is made up once. */
function cronSchedule(fields: ScheduleFields, createdMs: number): Schedule {
  const cron = cronOf(fields);
  return {
    description: `on the schedule ${fields.snapshotSchedule} (${fields.snapshotTimeZone || 'UTC'})`,
    currentRun(nowMs) {
      // The search excludes the second in which it starts.
      const dueMs = cron
        .previousRuns(1, new Date(nowMs - (nowMs % 1000) + 1000))
        .at(0)
        ?.getTime();
      if (dueMs === undefined || dueMs > nowMs || dueMs < createdMs) return null;
      return { dueMs, stamp: stampOf(dueMs) };
    },
    isOverdue(lastMs, nowMs) {
      const secondMs = cron.nextRuns(2, new Date(lastMs)).at(1)?.getTime() ?? Infinity;
      // A frequent schedule skips runs while a backup is in progress.
      return nowMs > secondMs + HOUR_MS;
    },
  };
}

/** Without a callback, the object starts no timer. */
function cronOf({ snapshotSchedule, snapshotTimeZone }: ScheduleFields): Cron {
  return new Cron(snapshotSchedule, { mode: MODE, timezone: snapshotTimeZone || 'UTC' });
}

/** Formats a time in UTC, such as `20260110-0315`. */
function stampOf(ms: number): string {
  return new Date(ms).toISOString().slice(0, 16).replaceAll(/[-:]/g, '').replace('T', '-');
}

/** Returns why the schedule cannot be used, or '' if it can or none is set. */
export function scheduleError(fields: ScheduleFields): string {
  const { snapshotSchedule, snapshotTimeZone, snapshotRetentionLimit: days } = fields;
  if (snapshotSchedule === '') return '';
  const subject = `snapshotSchedule ${JSON.stringify(snapshotSchedule)}`;
  if (snapshotSchedule.includes('TZ='))
    return `${subject} must not name a time zone: set snapshotTimeZone`;
  if (!/^(@[a-z]+|\S+(\s+\S+){4})$/.test(snapshotSchedule.trim())) {
    return `${subject} must have five fields (minute, hour, day of month, month, day of week) or be a macro such as @hourly`;
  }
  if (!isTimeZone(snapshotTimeZone)) {
    return `snapshotTimeZone ${snapshotTimeZone} is unknown: use an IANA name such as Europe/Berlin`;
  }
  try {
    const { minute, hour } = new CronPattern(snapshotSchedule, undefined, { mode: MODE });
    if (cronOf(fields).nextRun(new Date(0)) === null) return `${subject} matches no date`;
    const daily = minute.filter(Boolean).length * hour.filter(Boolean).length;
    if (daily * days <= MAX_RETAINED) return '';
    return `${subject} runs ${daily} times a day, which exceeds ${MAX_RETAINED} snapshots in ${days} days: run it less often or lower snapshotRetentionLimit`;
  } catch (error) {
    return `${subject} is invalid: ${errorMessage(error).replace('CronPattern: ', '')}`;
  }
}

function isTimeZone(name: string): boolean {
  try {
    new Date(0).toLocaleString('en', { timeZone: name || 'UTC' });
    return true;
  } catch {
    return false;
  }
}
