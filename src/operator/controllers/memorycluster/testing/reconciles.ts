/**
 * Simulates a cluster across reconciles, for rollout tests. Kubernetes and the members execute each plan immediately.
 */
import { LABELS } from '#api/names.ts';
import { fieldAt, listAt, stringAt } from '#kube/object.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import { templateHash } from '#operator/controllers/memorycluster/pod-template.ts';
import type { Observed, ObservedPod } from '#operator/controllers/memorycluster/observed.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import type { Plan } from '#operator/controllers/memorycluster/plan.ts';
import { memberResources } from '#operator/controllers/memorycluster/scheduling/pod-resources.ts';
import {
  changed,
  created,
  summarizeActions,
  NOW,
  serving,
  withApplied,
  withChangedClaims,
  withMember,
  withPlaceholders,
  SCHEDULED,
  type Scheduler,
} from './observations.ts';

export const [PRIMARY, REPLICA, LOG] = ['shop-0001-001', 'shop-0001-002', 'shop-0001-l01'];

/** Returns the status of a pod for which the scheduler has long found no node. */
export function unschedulable(message: string): object {
  const lastTransitionTime = '2025-12-31T00:00:00Z';
  return {
    status: {
      conditions: [{ type: 'PodScheduled', status: 'False', message, lastTransitionTime }],
    },
  };
}

export const NO_ROOM = unschedulable('0/3 nodes are available: 3 Insufficient memory.');

function isPodRemoval(action: Action): boolean {
  return action.type === 'remove-object' && action.kind === 'Pod';
}

export class SimulatedCluster {
  observed: Observed;
  now = NOW;
  scheduler: Scheduler = () => SCHEDULED;
  /** A summary of the disruptive actions so far: restarts, switchovers and claim changes. */
  readonly disruptions: string[] = [];
  readonly #spec: object;
  readonly #starting = new Set<string>();

  constructor(spec: object = {}) {
    this.#spec = spec;
    this.observed = serving({ spec });
    this.reconcile();
  }

  /** Updates the object as a user would: merges `spec` over the initial spec and sets the command annotations. */
  write(spec: object, commands: Readonly<Record<string, string>> = {}): this {
    const annotations = Object.fromEntries(
      Object.entries(commands).map(([name, value]) => [`holdfast.dev/${name}`, value]),
    );
    const { object, cluster } = created({ spec: { ...this.#spec, ...spec }, annotations });
    this.observed = { ...this.observed, object, cluster };
    return this;
  }

  setPod(member: string, pod: Partial<ObservedPod>): this {
    const observedMember = changed(this.observed, member, {});
    this.observed = withMember(this.observed, {
      ...observedMember,
      pod: observedMember.pod && { ...observedMember.pod, ...pod },
    });
    return this;
  }

  setStatus(member: string, status: Parameters<typeof changed>[2]): this {
    this.observed = withMember(this.observed, changed(this.observed, member, status));
    return this;
  }

  /**
   * Runs one reconcile. A recreated pod is unready for one reconcile. If `crashes` is true, the status is not written.
   */
  reconcile(crashes = false): Plan {
    const result = plan(this.observed, this.now);
    for (const member of this.#starting) this.setPod(member, { ready: true });
    this.#starting.clear();
    this.observed = withChangedClaims(withApplied(this.observed, result.actions), (claim) => ({
      ...claim,
      metadata: { ...claim.metadata, uid: `uid-${claim.metadata.name}` },
    }));
    this.observed = withPlaceholders(this.observed, result.actions, this.scheduler);
    for (const action of result.actions) this.#execute(action);
    this.disruptions.push(
      ...summarizeActions({
        ...result,
        actions: result.actions.filter((one) => !isPodRemoval(one)),
      }).filter((line) => /^(restart|switchover|mark|remove)/.test(line)),
    );
    if (!crashes) this.observed = { ...this.observed, previous: result.status };
    return result;
  }

  /** Runs enough reconciles to restart all members of a shard. The operator crashes in reconcile number `crashAt`. */
  settle(crashAt = -1): Plan['status'] {
    for (let at = 0; at < 16; at++) this.reconcile(at === crashAt);
    return this.reconcile().status;
  }

  #execute(action: Action): void {
    const { observed } = this;
    if (action.type === 'restart-pod') {
      const member = action.pod.slice(0, -2);
      const set = observed.live.get(`StatefulSet/${member}`);
      const [volume] = listAt(set, 'spec', 'template', 'spec', 'volumes');
      const claim = stringAt(volume, 'persistentVolumeClaim', 'claimName');
      const specHash = set === undefined ? '' : templateHash(set);
      const resources = memberResources(fieldAt(set, 'spec', 'template', 'spec'));
      this.setPod(member, { uid: `${action.uid}+`, ready: false, specHash, claim, resources });
      this.#starting.add(member);
    } else if (action.type === 'switchover') {
      const successor = action.member === PRIMARY ? REPLICA : PRIMARY;
      const followers = [action.member, LOG].map((name) => ({
        name,
        memberId: `id-${name}`,
        caughtUp: true,
        lostLog: false,
      }));
      for (const name of observed.members.keys())
        this.setStatus(name, { leader: `id-${successor}` });
      this.setStatus(action.member, { role: 'replica', lease: false, followers: [] });
      this.setStatus(successor, { role: 'primary', lease: true, followers });
    } else if (action.type === 'mark-retired') {
      this.observed = withChangedClaims(observed, (claim) => {
        const { metadata } = claim;
        const labels = { ...metadata.labels, [LABELS.retired]: action.state };
        const annotations = { ...metadata.annotations, ...action.annotations };
        return metadata.uid === action.uid
          ? { ...claim, metadata: { ...metadata, labels, annotations } }
          : claim;
      });
    } else if (action.type === 'remove-object') {
      const live = new Map(observed.live);
      live.delete(`${action.kind}/${action.name}`);
      this.observed = { ...observed, live };
    }
  }
}
