/** `holdfast demote`: makes a cluster read-only, so that its standby can be promoted without loss. */
import { KUBE_OPTIONS, oneCluster, wantsJson, withKube, writeJson } from '#cli/kube.ts';
import { confirm, CONFIRM_OPTIONS } from '#cli/operation.ts';
import type { Flags, ParsedFlags, Subcommand } from '#cli/subcommand.ts';
import { checkDemotion, requestDemotion } from '#management/following.ts';
import { findCluster, type Clusters } from '#management/kube.ts';
import { localRoleChange } from './local.ts';
import { requestAndWait } from './wait.ts';

const DEMOTE_OPTIONS = {
  to: {
    type: 'string',
    value: 'STANDBY',
    help: 'The name of the standby. It is stored in `spec.follow.archive`.',
    fallback: 'the name in that field',
  },
  'cluster-id': {
    type: 'string',
    value: 'ID',
    help: 'The ID of the standby, if several other clusters have had its name.',
    fallback: 'the ID in that field, if any',
  },
  yes: CONFIRM_OPTIONS.yes,
} as const satisfies Flags;

export const demote: Subcommand = {
  group: 'migrate',
  summary: 'Make a cluster read-only for a switchover to its standby',
  synopsis: 'demote CLUSTER [--to STANDBY] [--yes]',
  description: [
    'Start a switchover: check that the standby follows this cluster, and make this cluster read-only. Then run `promote` on the standby. No write is lost, and this cluster becomes the new standby.',
    'Both clusters need `spec.pointInTimeRecovery`. To cancel the switchover, run `promote --force` on this cluster.',
  ],
  examples: ['demote shop --to shop-west'],
  options: { ...KUBE_OPTIONS, ...DEMOTE_OPTIONS },
  local: localRoleChange('demote', DEMOTE_OPTIONS, runDemote),
  async run(options, operands) {
    const name = oneCluster('demote', operands);
    await withKube(options, (kube) => runDemote(kube, name, options));
  },
};

async function runDemote(kube: Clusters, name: string, options: ParsedFlags): Promise<void> {
  const { to, 'cluster-id': id } = options;
  const asJson = wantsJson(options);
  const cluster = await findCluster(kube, name);
  const standby = checkDemotion(cluster, {
    ...(to !== undefined && { clusterName: String(to) }),
    ...(id !== undefined && { clusterId: String(id) }),
  });
  const next = `promote its standby ${standby.clusterName}`;
  await confirm(
    `${name} will become read-only. No cluster accepts writes until you ${next}.`,
    options,
  );
  const follow = await requestAndWait(kube, () => requestDemotion(kube, cluster, standby));
  if (asJson) writeJson(follow);
  else process.stdout.write(`${name} is demoted and read-only; now ${next}\n`);
}
