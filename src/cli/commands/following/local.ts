/** The forms of `promote` and `demote` for local mode. */
import { type LocalForm, localForm, type Run } from '#cli/commands/local-form.ts';
import type { Flags } from '#cli/subcommand.ts';
import { requestStore } from '#local/following/request-store.ts';
import type { Clusters } from '#management/kube.ts';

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
