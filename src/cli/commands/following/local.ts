/** The forms of `promote`, `demote` and `status` for local mode, which `--data` selects. */
import { DATA_FLAG } from '#cli/commands/local.ts';
import { followLines } from '#cli/format/following.ts';
import { EXIT_CODES, KUBE_OPTIONS, oneCluster, wantsJson, writeJson } from '#cli/kube.ts';
import {
  CommandError,
  EXIT,
  type Flags,
  type ParsedFlags,
  type Subcommand,
} from '#cli/subcommand.ts';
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
  'With `--data`, show how a local cluster follows its source: the preflight findings, the progress and the lag.',
  {},
  printStatus,
);

function printStatus(directory: string, name: string, options: ParsedFlags): void {
  const record = readFollowRecord(findClusterFiles(directory, name));
  const { status, condition } = record;
  const follow = status && followView({ metadata: {}, status: { follow: status } });
  if (!follow || condition === null)
    throw new CommandError(`${name} does not follow another database`, EXIT.unknown);
  const running = isRunning(record);
  const healthy = running && HEALTHY_REASONS.includes(condition.reason);
  const headline = `${name}: ${running ? condition.message : 'not running; this is its last state'}`;
  if (wantsJson(options)) writeJson({ name, running, healthy, condition, follow });
  else process.stdout.write(`${[headline, ...followLines(follow, Date.now())].join('\n  ')}\n`);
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
