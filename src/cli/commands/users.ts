/** `holdfast users`: prints the users of a cluster, their permissions and whether their passwords are applied. */
import { TERMINAL_STYLES } from '#cli/colors.ts';
import {
  findCluster,
  type Kube,
  KUBE_OPTIONS,
  oneCluster,
  wantsJson,
  withKube,
  writeJson,
} from '#cli/kube.ts';
import { EXIT, type Subcommand } from '#cli/subcommand.ts';
import { accessLines, accessOf } from '#cli/words/access.ts';
import { isNotFound } from '#kube/errors.ts';
import { type KubeObject, stringAt } from '#kube/object.ts';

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
      const cluster = await findCluster(kube, name);
      const aclName = stringAt(cluster, 'spec', 'aclName') || 'open-access';
      const isOpen = aclName === 'open-access';
      const access = accessOf({
        cluster,
        aclName,
        acl: isOpen ? null : await aclOf(kube, aclName),
        users: isOpen ? [] : (await kube.client.list('User', kube.namespace)).items,
      });
      if (asJson) writeJson(access);
      else process.stdout.write(`${accessLines(name, access, TERMINAL_STYLES).join('\n')}\n`);
      if (!access.inForce) process.exitCode = EXIT.failed;
    });
  },
};

async function aclOf({ client, namespace }: Kube, name: string): Promise<KubeObject | null> {
  try {
    return await client.get('ACL', namespace, name);
  } catch (error) {
    if (isNotFound(error)) return null;
    throw error;
  }
}
