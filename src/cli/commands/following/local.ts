/** The forms of `promote`, `demote` and `status` for local mode, which `--data` selects. */
import { DATA_FLAG } from '#cli/commands/local.ts';
import { EXIT_CODES, KUBE_OPTIONS, oneCluster } from '#cli/kube.ts';
import { CommandError, type Flags, type ParsedFlags, type Subcommand } from '#cli/subcommand.ts';
import { requestStore } from '#local/following/request-store.ts';
import { ManagementError } from '#management/errors.ts';
import type { Clusters } from '#management/kube.ts';

export type LocalForm = NonNullable<Subcommand['local']>;
type Run<Target> = (target: Target, name: string, options: ParsedFlags) => Promise<void> | void;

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

export function localForm(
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
