/** Builds the form of a subcommand for local mode, which `--data` selects. */
import { EXIT_CODES, KUBE_OPTIONS, oneCluster } from '#cli/kube.ts';
import { CommandError, type Flags, type ParsedFlags, type Subcommand } from '#cli/subcommand.ts';
import { ManagementError } from '#management/errors.ts';
import { DATA_FLAG } from './local.ts';

export type LocalForm = NonNullable<Subcommand['local']>;
export type Run<Target> = (
  target: Target,
  name: string,
  options: ParsedFlags,
) => Promise<void> | void;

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
