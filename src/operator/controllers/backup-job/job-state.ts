/** What has become of a courier, from its Job, its pods and its words. Pure. */
import type { Report } from '#backup/catalog/task.ts';
import { fieldAt, isRecord, listAt, numberAt, stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';

/** A report that ends a task well. */
export type Result = Exclude<Report, { readonly type: 'progress' | 'failed' }>;

export type CourierFacts =
  | { readonly state: 'absent' }
  | {
      readonly state: 'busy';
      /** null: not known (yet). */
      readonly percentage: number | null;
      /** Why it does not start, or what its last try ended with; '' when all is well. */
      readonly trouble: string;
    }
  | { readonly state: 'done'; readonly result: Result }
  /** It has ended well, and its last word is gone with its pod. */
  | { readonly state: 'speechless' }
  | {
      readonly state: 'failed';
      /** In its own words where it had any. */
      readonly message: string;
      /** RFC 3339. */
      readonly endedAt: string;
    };

export interface CourierSight {
  readonly facts: CourierFacts;
  /** By `errandHash`, what it was told; '' when there is none. */
  readonly errand: string;
}

/** How a Job ended; null while it goes on. */
export function endOf(
  job: KubeObject,
): { readonly well: boolean; readonly message: string; readonly at: string } | null {
  for (const condition of listAt(job, 'status', 'conditions')) {
    const type = stringAt(condition, 'type');
    if (stringAt(condition, 'status') !== 'True') continue;
    if (type !== 'Complete' && type !== 'Failed') continue;
    const message = stringAt(condition, 'message');
    const at = stringAt(condition, 'lastTransitionTime');
    return { well: type === 'Complete', message, at };
  }
  return null;
}

/** The pods of `job` among those that bear its name, the newest first. */
export function podsOf(job: KubeObject, named: readonly KubeObject[]): readonly KubeObject[] {
  return named
    .filter((pod) => pod.metadata.ownerReferences?.some(({ uid }) => uid === job.metadata.uid))
    .toSorted((one, other) => (createdAt(one) > createdAt(other) ? -1 : 1));
}

function createdAt({ metadata }: KubeObject): string {
  return `${metadata.creationTimestamp ?? ''} ${metadata.name}`;
}

/** The last whole report in what a courier has written; null when there is none. */
export function lastReport(text: string): Report | null {
  for (const line of text.split('\n').toReversed()) {
    if (!line.startsWith('{')) continue;
    try {
      const report: unknown = JSON.parse(line);
      if (isRecord(report) && typeof report['type'] === 'string') return report as Report;
    } catch {
      // The beginning of a long line may be cut off, or its end not be there yet.
    }
  }
  return null;
}

export function percentageOf(report: Report | null): number | null {
  if (report?.type !== 'progress' || report.totalBytes <= 0) return null;
  return Math.min(100, Math.floor((100 * report.doneBytes) / report.totalBytes));
}

/** What the container of an ended pod left behind. */
export function lastWords(pod: KubeObject): string {
  return stringAt(terminated(pod), 'message');
}

/** How the container of `pod` failed; '' when it did not. */
export function failureOf(pod: KubeObject): string {
  const ended = terminated(pod);
  if (ended === undefined) return stringAt(pod, 'status', 'message');
  if (numberAt(ended, 'exitCode') === 0) return '';
  const words = lastWords(pod);
  const report = lastReport(words);
  if (report?.type === 'failed') return report.message;
  const how = `it ended with ${stringAt(ended, 'reason')}, exit code ${numberAt(ended, 'exitCode')}`;
  const [last = ''] = words.trim().split('\n').slice(-1);
  return last === '' ? how : `${how}: ${last}`;
}

function terminated(pod: KubeObject): unknown {
  const [container] = listAt(pod, 'status', 'containerStatuses');
  return fieldAt(container, 'state', 'terminated');
}

/** Why a pod that waits is not scheduled; '' when it is. */
export function unscheduled(pod: KubeObject): string {
  const condition = listAt(pod, 'status', 'conditions').find(
    (candidate) => stringAt(candidate, 'type') === 'PodScheduled',
  );
  return stringAt(condition, 'status') === 'False' ? stringAt(condition, 'message') : '';
}
