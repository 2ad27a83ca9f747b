/** The forms of `promote`, `demote` and `status` for local mode, which `--data` selects. */
import { DATA_FLAG } from '#cli/commands/local.ts';
import { followLines } from '#cli/format/following.ts';
import { captureLines } from '#cli/format/tree.ts';
import { EXIT_CODES, KUBE_OPTIONS, oneCluster, wantsJson, writeJson } from '#cli/kube.ts';
import {
  CommandError,
  EXIT,
  type Flags,
  type ParsedFlags,
  type Subcommand,
} from '#cli/subcommand.ts';
import { readCaptures } from '#local/control-plane/member-metrics.ts';
import { isRunning, readFollowRecord } from '#local/following/record.ts';
import { findClusterFiles, requestStore } from '#local/following/request-store.ts';
import { ManagementError } from '#management/errors.ts';
import type { Clusters } from '#management/kube.ts';
import { followView } from '#management/model/following.ts';

type LocalForm = NonNullable<Subcommand['local']>;
type Run<Target> = (target: Target, name: string, options: ParsedFlags) => Promise<void> | void;

const HEALTHY_REASONS = ['Replicating', 'Demoted', 'Promoted'];

export function localRoleChange(
  command: 'promote' | 'demote',
  flags: Flags,
  run: Run<Clusters>,
): LocalForm {
  const description = `With \`--data\`, ${command} a cluster that \`holdfast local\` is running.`;
  return localForm(command, description, flags, (directory, name, options) =>
    run(requestStore(directory, name), name, options),
  );
}

export const localStatus: LocalForm = localForm(
  'status',
  'With `--data`, show the change capture backlog of a local cluster, and how it follows its source: the preflight findings, the progress and the lag.',
  {},
  printStatus,
);

async function printStatus(directory: string, name: string, options: ParsedFlags): Promise<void> {
  const files = findClusterFiles(directory, name);
  const captures = await readCaptures(files);
  const record = readFollowRecord(files);
  const { status, condition } = record;
  const follow = condition && status && followView({ metadata: {}, status: { follow: status } });
  if (!follow && captures === null)
    throw new CommandError(
      `${name} does not follow another database and has no change capture`,
      EXIT.unknown,
    );
  const running = isRunning(record) || captures?.running === true;
  // The captures of a following cluster start at its promotion.
  const closed = follow && condition.reason !== 'Promoted' ? 0 : (captures?.closedStreams ?? 0);
  const healthy =
    running && closed === 0 && (!follow || HEALTHY_REASONS.includes(condition.reason));
  const stopped = follow ? 'not running; this is its last state' : 'not running';
  const lines = [
    `${name}: ${running ? (condition?.message ?? 'running') : stopped}`,
    ...(follow ? followLines(follow, Date.now()) : []),
    ...(captures ? captureLines(captures.view) : []),
    ...(running && closed > 0 ? [`capture streams that are not open: ${closed}`] : []),
  ];
  if (wantsJson(options))
    writeJson({ name, running, healthy, condition, follow, changeCaptures: captures?.view });
  else process.stdout.write(`${lines.join('\n  ')}\n`);
  if (!healthy) process.exitCode = EXIT.failed;
}

function localForm(
  command: string,
  description: string,
  flags: Flags,
  run: Run<string>,
): LocalForm {
  const data = { ...DATA_FLAG, fallback: 'use Kubernetes' };
  return {
    minOperands: Number.POSITIVE_INFINITY,
    form: {
      synopsis: `${command} CLUSTER --data DIR`,
      description: [description],
      examples: [`${command} shop --data .data`],
      options: { data, output: KUBE_OPTIONS.output, ...flags },
      async run(options, operands) {
        try {
          await run(String(options['data']), oneCluster(command, operands), options);
        } catch (error) {
          if (!(error instanceof ManagementError)) throw error;
          throw new CommandError(error.message, EXIT_CODES[error.code]);
        }
      },
    },
  };
}
