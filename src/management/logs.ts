/** Reads and follows the logs of a cluster's members, merged by time. */
import { CONTAINERS } from '#api/names.ts';
import { errorMessage } from '#kube/errors.ts';
import { pathOf } from '#kube/kinds.ts';
import type { KubeObject } from '#kube/object.ts';
import { logLine, type LogLine, merged } from '#management/model/log.ts';
import { ManagementError } from './errors.ts';
import { describeKubeError, type Kube, tryRead } from './kube.ts';
import { listMemberPods } from './members.ts';

/** Pods by member name. */
export type Pods = ReadonlyMap<string, KubeObject>;

/** Returns the pods of `members`, or of all members if it is empty. */
export async function chosenPods(
  kube: Kube,
  cluster: string,
  members: readonly string[],
): Promise<Pods> {
  const hidden: string[] = [];
  const pods = await listMemberPods(kube, kube.namespace, cluster, hidden);
  if (pods === null) throw new ManagementError('unavailable', hidden.join('; '));
  const unknown = members.find((member) => !pods.has(member));
  if (unknown !== undefined) {
    throw new ManagementError(
      'invalid-argument',
      `${cluster} has no pod for member ${unknown}; members with pods: ${[...pods.keys()].join(', ')}`,
    );
  }
  return members.length === 0
    ? pods
    : new Map([...pods].filter(([member]) => members.includes(member)));
}

/** Reads the last `lines` lines of each pod. `hidden` has one entry for each log that could not be read. */
export async function readLogs(
  kube: Kube,
  pods: Pods,
  lines: number,
): Promise<{ readonly lines: readonly LogLine[]; readonly hidden: readonly string[] }> {
  const hidden: string[] = [];
  const found = await Promise.all(
    [...pods].map(async ([member, { metadata }]) => {
      const text = await tryRead(member, hidden, () =>
        kube.client.log(kube.namespace, metadata.name, CONTAINERS.member, lines),
      );
      return linesIn(text ?? '', member);
    }),
  );
  return { lines: merged(found), hidden };
}

export function linesIn(text: string, member: string): readonly LogLine[] {
  const lines: LogLine[] = [];
  for (const line of text.split('\n')) {
    if (line !== '') lines.push(logLine(line, member, lines.at(-1)?.time ?? ''));
  }
  return lines;
}

/** Lines from different members arrive slightly out of order, so they are buffered for this long and sorted. */
const SORTED_WITHIN_MS = 300;
const RETRY_MS = 2000;
/** The longest possible timer. An idle member may log nothing, so silence is not an error. */
const MAX_TIMER_MS = 2 ** 31 - 1;

export interface FollowOptions {
  /** The number of recent lines to start with, for each member. */
  readonly tail: number;
  readonly signal: AbortSignal;
  readonly onLine: (line: LogLine) => void;
  /** Receives each new error of a member's log stream. The stream is retried. */
  readonly onError: (message: string) => void;
}

/** Streams the logs of the pods until `signal` aborts. */
export async function followLogs(
  kube: Kube,
  pods: Pods,
  { tail, signal, onLine, onError }: FollowOptions,
): Promise<void> {
  let waiting: LogLine[] = [];
  const flush = (): void => {
    for (const line of merged([waiting])) onLine(line);
    waiting = [];
  };
  const timer = setInterval(flush, SORTED_WITHIN_MS);
  const listen = async (member: string, pod: string): Promise<void> => {
    let last = '';
    let lastError = '';
    let from: Record<string, string> = { tailLines: String(tail) };
    while (!signal.aborted) {
      const known = last;
      try {
        await kube.client.stream({
          path: pathOf('Pod', kube.namespace, pod, 'log'),
          query: { container: CONTAINERS.member, follow: 'true', ...from },
          silenceMs: MAX_TIMER_MS,
          signal,
          onLine: (text) => {
            const line = logLine(text, member, last);
            // `sinceTime` has a resolution of one second, so a reconnect repeats some lines.
            if (known !== '' && line.time <= known) return;
            last = line.time;
            waiting.push(line);
          },
        });
      } catch (error) {
        if (signal.aborted) return;
        const message = `${member}: ${describeKubeError(error, 'the API server') ?? errorMessage(error)}`;
        if (message !== lastError) onError(message);
        lastError = message;
      }
      // The pod may be restarting. Its new container starts with an empty log.
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
      if (last !== '') from = { sinceTime: last };
    }
  };
  const listening = [...pods].map(([member, { metadata }]) => listen(member, metadata.name));
  if (!signal.aborted)
    await new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }));
  clearInterval(timer);
  flush();
  await Promise.race([Promise.all(listening), new Promise((resolve) => setTimeout(resolve, 100))]);
}
