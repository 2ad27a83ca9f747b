/** Updates the status of ParameterGroups or SubnetGroups. The MemoryCluster controller applies them. */
import type { ConditionValue } from '#api/schema/blocks.ts';
import type { SubnetTable } from '#api/subnet-group.ts';
import { listAt } from '#kube/object.ts';
import { parsed } from '#operator/controllers/context.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import { evaluateParameterGroup, evaluateSubnetGroup } from '#control/groups/evaluate.ts';
import { planParameterGroup, planSubnetGroup } from '#control/groups/plan.ts';
import { clustersOfGroup, type GroupKind } from './references.ts';

export class GroupController {
  readonly #env: ControllerEnv;
  readonly #kind: GroupKind;
  readonly #subnets: SubnetTable;

  constructor(env: ControllerEnv, kind: GroupKind, subnets: SubnetTable) {
    this.#env = env;
    this.#kind = kind;
    this.#subnets = subnets;
  }

  async reconcile(key: string): Promise<null> {
    const { caches, applier, recorder } = this.#env;
    const kind = this.#kind;
    const object = caches[kind].get(key);
    if (object === undefined) return null;
    const observed = {
      generation: object.metadata.generation ?? 0,
      conditions: listAt(object, 'status', 'conditions') as readonly ConditionValue[],
      clusters: clustersOfGroup(caches, kind, object).map(({ metadata }) => metadata.name),
      now: new Date().toISOString(),
    };
    const { status, events } =
      kind === 'ParameterGroup'
        ? planParameterGroup(observed, evaluateParameterGroup(parsed(kind, object)))
        : planSubnetGroup(observed, evaluateSubnetGroup(parsed(kind, object), this.#subnets));
    await applier.patchStatus(object, status);
    for (const event of events) await recorder.record(object, event);
    return null;
  }
}
