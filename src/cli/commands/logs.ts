/** `holdfast logs`: prints the logs of a cluster's members, merged by time. */
import { TERMINAL_STYLES } from '#cli/colors.ts';
import { logText } from '#cli/format/log.ts';
import { KUBE_OPTIONS, wantsJson, withKube } from '#cli/kube.ts';
import { printableLog } from '#cli/printable-log.ts';
import { EXIT, type ParsedFlags, type Subcommand, UsageError } from '#cli/subcommand.ts';
import { untilInterrupted } from '#cli/terminal.ts';
import { findCluster, type Kube } from '#management/kube.ts';
import { chosenPods, followLogs, type Pods, readLogs } from '#management/logs.ts';
import type { LogLine } from '#management/model/log.ts';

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
      if (options['follow'] === true) {
        await follow(kube, pods, lines, write);
        return;
      }
      const recent = await readLogs(kube, pods, lines);
      for (const line of recent.hidden) process.stderr.write(`${line}\n`);
      if (recent.hidden.length === pods.size && pods.size > 0) process.exitCode = EXIT.unknown;
      for (const line of recent.lines) write(line);
    });
  },
};

function linesOf({ tail }: ParsedFlags): number {
  const lines = tail === undefined ? DEFAULT_LINES : Number(tail);
  if (Number.isInteger(lines) && lines >= 0) return lines;
  throw new UsageError(`invalid --tail ${String(tail)}: expected a non-negative integer`);
}

async function follow(
  kube: Kube,
  pods: Pods,
  tail: number,
  onLine: (line: LogLine) => void,
): Promise<void> {
  const abort = new AbortController();
  void untilInterrupted().then(() => abort.abort());
  await followLogs(kube, pods, {
    tail,
    signal: abort.signal,
    onLine,
    onError: (message) => void process.stderr.write(`${message}\n`),
  });
}
