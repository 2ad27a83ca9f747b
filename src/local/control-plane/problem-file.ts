/**
 * Passes the problems in a cluster's conditions to `holdfast status`, which runs in another process. A file that
 * cannot be updated is deleted, so that it never reports health falsely.
 */
import { accessSync, constants, statSync } from 'node:fs';
import type { ConditionValue } from '#api/schema/blocks.ts';
import { errorCode, errorMessage } from '#kube/errors.ts';
import { type ClusterFiles, readJson, readText, removeFile, writeFile } from '#local/files.ts';
import { problemsOf } from '#management/model/cluster.ts';

/** `holdfast status` has more recent facts about these, from the members and the record of following. */
const CHECKED_DIRECTLY = ['MembersReachable', 'Following'];

export function readProblems({ root, problems }: ClusterFiles): readonly string[] {
  const unknown = (why: string): string[] => [`the conditions are unknown: ${why}`];
  try {
    if (isReadOnly(root)) return unknown(`${root} is read-only`);
    const messages = readJson(problems) as readonly string[] | null;
    return messages ?? unknown(`holdfast local has not written ${problems}; check its output`);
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
): string {
  const relevant = conditions.filter(({ type, status }) =>
    type === 'QuorumHealthy' ? status === 'False' : isStarted && !CHECKED_DIRECTLY.includes(type),
  );
  const messages = problemsOf(relevant).map(({ reason, message }) => `${reason}: ${message}`);
  const text = `${JSON.stringify(messages)}\n`;
  try {
    if (readText(path) !== text) writeFile(path, text);
    return '';
  } catch (error) {
    try {
      removeFile(path);
    } catch {
      // The folder is read-only or the file is unreadable, which `readProblems` detects.
    }
    return `holdfast status cannot show the conditions: ${errorMessage(error)}`;
  }
}

/** True if the owner of the folder cannot change it. The caller may be another user. */
function isReadOnly(folder: string): boolean {
  try {
    accessSync(folder, constants.W_OK);
  } catch (error) {
    if (errorCode(error) !== 'EACCES') return true;
  }
  return (statSync(folder).mode & constants.S_IWUSR) === 0;
}
