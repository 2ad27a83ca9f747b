/** Writes the status of ParameterGroups and SubnetGroups with the operator's planners. */
import type { ParameterGroup, SubnetGroup } from '#api/kinds.ts';
import { evaluateParameterGroup, evaluateSubnetGroup } from '#control/groups/evaluate.ts';
import { type ObservedGroup, planParameterGroup, planSubnetGroup } from '#control/groups/plan.ts';
import { announce, type PlaneContext } from './context.ts';
import { type FileStore, timestamp } from './file-store.ts';

/** The zone of every subnet. */
const ZONE = 'local';

export function reconcileGroups(context: PlaneContext): void {
  const { store } = context;
  for (const group of store.resources('ParameterGroup')) {
    const evaluation = evaluateParameterGroup({ ok: true, value: group });
    const { status, events } = planParameterGroup(
      observe(store, group, 'parameterGroupName'),
      evaluation,
    );
    store.writeStatus(group, status);
    for (const event of events) announce(context, group, event);
  }
  for (const group of store.resources('SubnetGroup')) {
    const table = Object.fromEntries(group.spec.subnetIds.map((id) => [id, ZONE]));
    const evaluation = evaluateSubnetGroup({ ok: true, value: group }, table);
    const { status, events } = planSubnetGroup(
      observe(store, group, 'subnetGroupName'),
      evaluation,
    );
    store.writeStatus(group, status);
    const note = 'subnets have no effect in local mode';
    for (const event of events) announce(context, group, { ...event, note });
  }
}

function observe(
  store: FileStore,
  { metadata, status }: ParameterGroup | SubnetGroup,
  field: 'parameterGroupName' | 'subnetGroupName',
): ObservedGroup {
  const using = store
    .resources('MemoryCluster')
    .filter(({ spec }) => spec[field] === metadata.name);
  return {
    generation: metadata.generation ?? 1,
    conditions: status?.conditions ?? [],
    clusters: using.map((cluster) => cluster.metadata.name),
    now: timestamp(),
  };
}
