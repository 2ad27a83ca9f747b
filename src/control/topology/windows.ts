/**
 * Evaluates weekly and daily time windows in UTC, such as `sun:05:00-sun:06:00` and `03:00-04:00`, in which an
 * operation may start.
 */
import { utf8 } from '#base/bytes.ts';
import { crc32c } from '#base/crc32c.ts';

const DAYS = ['mon', 'tue', 'wed', 'thu', 'fri', 'sat', 'sun'];
const DAY_MINUTES = 1440;
const WEEK_MINUTES = 7 * DAY_MINUTES;
/** The Unix epoch was on a Thursday. */
const EPOCH_MINUTES = 3 * DAY_MINUTES;

/** Returns the length of a window in minutes. The period is a day or a week, and a window may wrap around its end. */
export function windowMinutes(window: string, periodMinutes: number): number {
  const [start, end] = limitsOf(window);
  return (end - start + periodMinutes) % periodMinutes;
}

/** @param now RFC 3339 */
export function isOpen(weeklyWindow: string, now: string): boolean {
  const [start] = limitsOf(weeklyWindow);
  const minute = Math.floor(Date.parse(now) / 60_000) + EPOCH_MINUTES;
  const since = (((minute - start) % WEEK_MINUTES) + WEEK_MINUTES) % WEEK_MINUTES;
  return since < windowMinutes(weeklyWindow, WEEK_MINUTES);
}

/** Returns the next time that a weekly window opens. Both times are RFC 3339. */
export function nextOpening(weeklyWindow: string, now: string): string {
  const [start] = limitsOf(weeklyWindow);
  const minute = Math.floor(Date.parse(now) / 60_000);
  const since = (minute + EPOCH_MINUTES - start) % WEEK_MINUTES;
  return new Date((minute - since + WEEK_MINUTES) * 60_000).toISOString();
}

/**
 * Returns the default weekly window: one night hour, derived from `seed`. Most clusters get different hours, so that
 * they do not all change at once.
 */
export function windowFor(seed: string): string {
  const bytes = utf8(seed);
  const night = (crc32c(bytes, 0, bytes.length, 0) >>> 0) % (7 * 8);
  const start = Math.floor(night / 8) * DAY_MINUTES + ((22 + (night % 8)) % 24) * 60;
  return `${momentOf(start)}-${momentOf((start + 60) % WEEK_MINUTES)}`;
}

/** Like {@link windowFor}, for a daily window. */
export function dailyWindowFor(seed: string): string {
  return windowFor(seed)
    .split('-')
    .map((moment) => moment.slice(moment.indexOf(':') + 1))
    .join('-');
}

/** Returns when a daily window last opened, and whether it is still open. `now` is RFC 3339. */
export function lastOpening(
  dailyWindow: string,
  now: string,
): { readonly openedAtMs: number; readonly isOpen: boolean } {
  const [start] = limitsOf(dailyWindow);
  const minute = Math.floor(Date.parse(now) / 60_000);
  const since = (minute - start + DAY_MINUTES) % DAY_MINUTES;
  const isOpen = since < windowMinutes(dailyWindow, DAY_MINUTES);
  return { openedAtMs: (minute - since) * 60_000, isOpen };
}

function limitsOf(window: string): readonly number[] {
  return window.split('-').map((moment) => {
    const parts = moment.split(':');
    const [hours, minutes] = parts.slice(-2).map(Number);
    const day = parts.length === 3 ? DAYS.indexOf(parts[0]) : 0;
    return day * DAY_MINUTES + hours * 60 + minutes;
  });
}

function momentOf(minute: number): string {
  const hour = Math.floor((minute % DAY_MINUTES) / 60);
  return `${DAYS[Math.floor(minute / DAY_MINUTES)]}:${String(hour).padStart(2, '0')}:00`;
}
