/** `holdfast users`: prints the users of a cluster, their permissions and whether their passwords are applied. */
import { TERMINAL_STYLES } from '#cli/colors.ts';
import { accessLines } from '#cli/format/access.ts';
import { KUBE_OPTIONS, oneCluster, wantsJson, withKube, writeJson } from '#cli/kube.ts';
import { EXIT, type Subcommand } from '#cli/subcommand.ts';
import { findCluster } from '#management/kube.ts';
import { readAccess } from '#management/users.ts';

export const users: Subcommand = {
  group: 'inspect',
  summary: 'List users and their permissions',
  synopsis: 'users CLUSTER',
  description: [
    'List the users in the ACL of a cluster with their permissions. The output shows whether their password Secrets exist and whether every member has applied them. The exit code is 1 if the ACL is not fully applied.',
  ],
  examples: ['users shop'],
  options: KUBE_OPTIONS,
  async run(options, operands) {
    const name = oneCluster('users', operands);
    const asJson = wantsJson(options);
    await withKube(options, async (kube) => {
      const access = await readAccess(kube, await findCluster(kube, name));
      if (asJson) writeJson(access);
      else process.stdout.write(`${accessLines(name, access, TERMINAL_STYLES).join('\n')}\n`);
      if (!access.inForce) process.exitCode = EXIT.failed;
    });
  },
};
