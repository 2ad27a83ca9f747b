/** Observes the ParameterGroup and the SubnetGroup of a cluster. A group that cannot be read fails no reconcile. */
import type { MemoryCluster } from '#api/kinds.ts';
import { isBuiltInParameterGroup } from '#api/parameter-group.ts';
import type { Parsed } from '#api/schema/parse.ts';
import { DEFAULT_SUBNET_GROUP, type SubnetTable } from '#api/subnet-group.ts';
import { errorMessage } from '#kube/errors.ts';
import type { KubeObject } from '#kube/object.ts';
import { type ControllerEnv, parsed } from '#operator/controllers/context.ts';
import { evaluateParameterGroup, evaluateSubnetGroup } from '#control/groups/evaluate.ts';
import { GROUP_FIELDS, type GroupKind } from '#operator/controllers/groups/references.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';

export async function observeGroups(
  env: ControllerEnv,
  cluster: Parsed<MemoryCluster>,
  table: SubnetTable,
): Promise<Observed['groups']> {
  if (!cluster.ok) return { parameters: null, subnets: null };
  const { parameterGroupName, subnetGroupName, topology } = cluster.value.spec;
  const usesSubnets =
    !['', DEFAULT_SUBNET_GROUP].includes(subnetGroupName) && topology.zones.length === 0;
  const read = async <T>(
    kind: GroupKind,
    evaluate: (group: KubeObject) => T,
  ): Promise<T | 'missing'> => {
    const group = await findGroup(env, kind, cluster.value);
    return group === undefined ? 'missing' : evaluate(group);
  };
  return {
    parameters: isBuiltInParameterGroup(parameterGroupName)
      ? null
      : await read('ParameterGroup', (group) =>
          evaluateParameterGroup(parsed('ParameterGroup', group)),
        ),
    subnets: usesSubnets
      ? await read('SubnetGroup', (group) =>
          evaluateSubnetGroup(parsed('SubnetGroup', group), table),
        )
      : null,
  };
}

/** Reconciles do not wait for the caches of groups, so the API server is asked before a group is reported missing. */
async function findGroup(
  { caches, client, log }: ControllerEnv,
  kind: GroupKind,
  { metadata, spec, status }: MemoryCluster,
): Promise<KubeObject | undefined> {
  const { namespace = '' } = metadata;
  const name = spec[GROUP_FIELDS[kind]];
  const cached = caches[kind].get(`${namespace}/${name}`);
  const isReported = status?.conditions.some(({ reason }) => reason === `${kind}NotFound`) === true;
  if (cached !== undefined || isReported) return cached;
  try {
    return await client.get(kind, namespace, name);
  } catch (error) {
    log.debug({ kind, namespace, name, error: errorMessage(error) }, 'cannot read the group');
    return undefined;
  }
}
