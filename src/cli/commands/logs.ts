/** `holdfast logs`: prints the logs of a cluster's members, merged by time. */
import { TERMINAL_STYLES } from '#cli/colors.ts';
import {
  describeKubeError,
  findCluster,
  type Kube,
  KUBE_OPTIONS,
  tryRead,
  wantsJson,
  withKube,
} from '#cli/kube.ts';
import { listMemberPods } from '#cli/members.ts';
import { printableLog } from '#cli/printable-log.ts';
import {
  CommandError,
  EXIT,
  type ParsedFlags,
  type Subcommand,
  UsageError,
} from '#cli/subcommand.ts';
import { untilInterrupted } from '#cli/terminal.ts';
import { type LogLine, logLine, logText, merged } from '#cli/words/log.ts';
import { errorMessage } from '#kube/errors.ts';
import { pathOf } from '#kube/kinds.ts';
import type { KubeObject } from '#kube/object.ts';

const DEFAULT_LINES = 100;

export const logs: Subcommand = {
  group: 'inspect',
  summary: 'Print the logs of all members, merged by time',
  synopsis: 'logs CLUSTER [MEMBER…] [--tail N] [--follow]',
  description: [
    'Print the logs of all members, or of the named members, merged by time. With `-o json`, print the original lines, one JSON object per line.',
  ],
  examples: ['logs shop', 'logs shop shop-0001-001 --follow'],
  options: {
    ...KUBE_OPTIONS,
    tail: {
      type: 'string',
      value: 'N',
      help: 'The number of recent lines to print for each member.',
      fallback: String(DEFAULT_LINES),
    },
    follow: {
      type: 'boolean',
      short: 'f',
      help: 'Keep printing new lines until you press Ctrl-C.',
    },
  },
  async run(options, operands) {
    const [name, ...members] = operands;
    if (name === undefined) throw new UsageError('logs requires a cluster name');
    const lines = linesOf(options);
    const asJson = wantsJson(options);
    const write = (received: LogLine): void => {
      const line = printableLog(received);
      process.stdout.write(`${asJson ? line.raw : logText(line, TERMINAL_STYLES)}\n`);
    };
    await withKube(options, async (kube) => {
      await findCluster(kube, name);
      const pods = await chosenPods(kube, name, members);
      if (options['follow'] === true) await follow(kube, pods, lines, write);
      else for (const line of await past(kube, pods, lines)) write(line);
    });
  },
};

function linesOf({ tail }: ParsedFlags): number {
  const lines = tail === undefined ? DEFAULT_LINES : Number(tail);
  if (Number.isInteger(lines) && lines >= 0) return lines;
  throw new UsageError(`--tail ${String(tail)} must be a non-negative integer`);
}

type Pods = ReadonlyMap<string, KubeObject>;

async function chosenPods(kube: Kube, cluster: string, members: readonly string[]): Promise<Pods> {
  const hidden: string[] = [];
  const pods = await listMemberPods(kube, kube.namespace, cluster, hidden);
  if (pods === null) throw new CommandError(hidden.join('; '), EXIT.unknown);
  const unknown = members.find((member) => !pods.has(member));
  if (unknown !== undefined) {
    throw new UsageError(
      `${cluster} has no pod for member ${unknown}; members with pods: ${[...pods.keys()].join(', ')}`,
    );
  }
  return members.length === 0
    ? pods
    : new Map([...pods].filter(([member]) => members.includes(member)));
}

async function past(kube: Kube, pods: Pods, lines: number): Promise<readonly LogLine[]> {
  const hidden: string[] = [];
  const found = await Promise.all(
    [...pods].map(async ([member, { metadata }]) => {
      const text = await tryRead(member, hidden, () =>
        kube.client.log(kube.namespace, metadata.name, lines),
      );
      return linesIn(text ?? '', member);
    }),
  );
  for (const line of hidden) process.stderr.write(`${line}\n`);
  if (hidden.length === pods.size && pods.size > 0) process.exitCode = EXIT.unknown;
  return merged(found);
}

function linesIn(text: string, member: string): readonly LogLine[] {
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

async function follow(
  kube: Kube,
  pods: Pods,
  lines: number,
  write: (line: LogLine) => void,
): Promise<void> {
  const interrupted = untilInterrupted();
  const abort = new AbortController();
  let waiting: LogLine[] = [];
  const timer = setInterval(() => {
    const sorted = merged([waiting]);
    waiting = [];
    sorted.forEach(write);
  }, SORTED_WITHIN_MS);
  const listen = async (member: string, pod: string): Promise<void> => {
    let last = '';
    let lastError = '';
    let from: Record<string, string> = { tailLines: String(lines) };
    while (!abort.signal.aborted) {
      const known = last;
      try {
        await kube.client.stream({
          path: pathOf('Pod', kube.namespace, pod, 'log'),
          query: { follow: 'true', ...from },
          silenceMs: MAX_TIMER_MS,
          signal: abort.signal,
          onLine: (text) => {
            const line = logLine(text, member, last);
            // `sinceTime` has a resolution of one second, so a reconnect repeats some lines.
            if (known !== '' && line.time <= known) return;
            last = line.time;
            waiting.push(line);
          },
        });
      } catch (error) {
        if (abort.signal.aborted) return;
        const text = `${member}: ${describeKubeError(error, 'the API server') ?? errorMessage(error)}\n`;
        if (text !== lastError) process.stderr.write(text);
        lastError = text;
      }
      // The pod may be restarting. Its new container starts with an empty log.
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
      if (last !== '') from = { sinceTime: last };
    }
  };
  const listening = [...pods].map(([member, { metadata }]) => listen(member, metadata.name));
  await interrupted;
  abort.abort();
  clearInterval(timer);
  merged([waiting]).forEach(write);
  await Promise.race([Promise.all(listening), new Promise((resolve) => setTimeout(resolve, 100))]);
}
