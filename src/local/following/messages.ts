/** Selects the changes of a following cluster that local mode prints. */
import type { FollowRecord } from './record.ts';

type Reported = Pick<FollowRecord, 'status' | 'condition'>;

const PROGRESS_STEP = 10;

export function followMessages(before: Reported, after: Reported): readonly string[] {
  const known = new Set(linesOf(before).map(([key]) => key));
  return linesOf(after).flatMap(([key, line]) => (known.has(key) ? [] : [line]));
}

/** Messages contain changing numbers, so each line has a key that decides whether it is new. */
function linesOf({ status, condition }: Reported): (readonly [key: string, line: string])[] {
  if (condition === null) return [];
  const { findings = [], progressPercentage = 0 } = status ?? {};
  const { reason, message } = condition;
  const lines = (reason === 'Promoted' ? [] : findings).map((finding): [string, string] => [
    finding.code,
    `preflight ${finding.severity}: ${finding.message}`,
  ]);
  const summary =
    reason === 'PreflightFailed' ? 'the preflight check has failed and is repeated' : message;
  lines.push([reason, `${summary} [${reason}]`]);
  const step = Math.floor(progressPercentage / PROGRESS_STEP);
  if (step > 0) lines.push([String(step), `${progressPercentage}% of the source is copied`]);
  return lines;
}
