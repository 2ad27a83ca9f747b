/**
 * Passes the problems in a cluster's conditions, and its changes in progress, to `holdfast status`, which runs in
 * another process. A file that cannot be updated is deleted or expires, so that it does not report health falsely.
 */
import { constants, statSync, utimesSync } from 'node:fs';
import type { ConditionValue } from '#api/schema/blocks.ts';
import { errorMessage } from '#kube/errors.ts';
import { type ClusterFiles, readJson, readText, removeFile, writeFile } from '#local/files.ts';
import { problemsOf } from '#management/model/cluster.ts';

/** `holdfast status` has more recent facts about these, from the members and the record of following. */
const CHECKED_DIRECTLY = ['MembersReachable', 'Following'];
/** Every reconcile renews the modification time. */
const MAX_AGE_MS = 30_000;

export interface ProblemReport {
  readonly problems: readonly string[];
  /** Work during which the cluster keeps serving, and the reasons why it waits. */
  readonly changes: readonly string[];
}

export function readProblems({ root, problems }: ClusterFiles): ProblemReport {
  const unknown = (why: string): ProblemReport => ({
    problems: [`the conditions are unknown: ${why}`],
    changes: [],
  });
  try {
    if ((statSync(root).mode & constants.S_IWUSR) === 0) return unknown(`${root} is read-only`);
    const report = readJson(problems) as ProblemReport | null;
    if (report?.problems !== undefined && Date.now() - statSync(problems).mtimeMs < MAX_AGE_MS)
      return report;
    return unknown(`holdfast local is not updating ${problems}; check its output`);
  } catch (error) {
    return unknown(`cannot read ${problems}: ${errorMessage(error)}`);
  }
}

/**
 * Returns why the file cannot be written, or ''. The cluster must still be reconciled, for example on a full disk.
 * @param isStarted false during a start, when only a lost majority is unexpected
 */
export function writeProblems(
  { problems: path }: ClusterFiles,
  conditions: readonly ConditionValue[],
  isStarted: boolean,
  changes: readonly string[],
): string {
  const relevant = conditions.filter(({ type, status }) =>
    type === 'QuorumHealthy' ? status === 'False' : isStarted && !CHECKED_DIRECTLY.includes(type),
  );
  const problems = problemsOf(relevant).map(({ reason, message }) => `${reason}: ${message}`);
  const text = `${JSON.stringify({ problems, changes } satisfies ProblemReport)}\n`;
  try {
    if (readText(path) === text) utimesSync(path, new Date(), new Date());
    else writeFile(path, text);
    return '';
  } catch (error) {
    try {
      removeFile(path);
    } catch {
      // The file expires instead.
    }
    return `holdfast status cannot show the conditions: ${errorMessage(error)}`;
  }
}
