/**
 * Passes the problems in a cluster's conditions to `holdfast status`, which runs in another process. The file exists
 * only while the cluster has such a problem.
 */
import { constants, statSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import type { ConditionValue } from '#api/schema/blocks.ts';
import { errorMessage } from '#kube/errors.ts';
import { type ClusterFiles, readJson, removeFile, writeFile } from '#local/files.ts';
import { problemsOf } from '#management/model/cluster.ts';

/** `holdfast status` has more recent facts about these, from the members and the record of following. */
const CHECKED_DIRECTLY = ['MembersReachable', 'Following'];

export function readProblems(files: ClusterFiles): readonly string[] {
  try {
    if ((statSync(files.root).mode & constants.S_IWUSR) === 0)
      return [`the conditions are unknown: ${files.root} is read-only`];
    return (readJson(files.problems) as readonly string[] | null) ?? [];
  } catch (error) {
    return [`the conditions are unknown: cannot read ${files.problems}: ${errorMessage(error)}`];
  }
}

export class ProblemFile {
  readonly #path: string;
  /** Null until the first update, because a killed process may have left the file. */
  #written: readonly string[] | null = null;

  constructor(files: ClusterFiles) {
    this.#path = files.problems;
  }

  /**
   * Returns why the file cannot be written, or ''. The cluster must still be reconciled, for example on a full disk.
   * @param isStarted false during a start, when only a lost majority is unexpected
   */
  update(conditions: readonly ConditionValue[], isStarted: boolean): string {
    const relevant = conditions.filter(({ type, status }) =>
      type === 'QuorumHealthy' ? status === 'False' : isStarted && !CHECKED_DIRECTLY.includes(type),
    );
    const messages = problemsOf(relevant).map(({ reason, message }) => `${reason}: ${message}`);
    if (isDeepStrictEqual(messages, this.#written)) return '';
    try {
      if (messages.length === 0) removeFile(this.#path);
      else writeFile(this.#path, `${JSON.stringify(messages)}\n`);
      this.#written = messages;
      return '';
    } catch (error) {
      return `holdfast status may omit problems: ${errorMessage(error)}`;
    }
  }
}
