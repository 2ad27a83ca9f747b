/**
 * Finds Kubernetes' reason why a member is not running: in the pod's status if it is there, otherwise in the Events of
 * the StatefulSet, the claim or the pod.
 */
import { CONTAINERS, podName } from '#api/names.ts';
import { fieldAt, listAt, numberAt, splitKey, stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import type { Warnings } from '#kube/warnings.ts';
import type { ObservedMember, PodFailure } from '#operator/controllers/memorycluster/observed.ts';
import { whyPending } from '#operator/controllers/memorycluster/storage/unbound-claims.ts';

/** A problem that clears within this time is part of a normal start. */
export const SETTLED_MS = 10_000;
/** The same limit for a scheduled pod. The first attempt to mount volumes and Secrets often fails. */
export const MOUNTED_MS = 30_000;
/** The same limit for a provisioner. One that is not installed records no Warning. */
const PROVISIONED_MS = 120_000;
/** Maximum number of failures to look up. One usually explains the others, and each costs a request. */
const MAX_LOOKUPS = 3;

/** The observed objects of one cluster. */
export interface ClusterObjects {
  /** `namespace/name`. */
  readonly cluster: string;
  readonly pods: ReadonlyMap<string, KubeObject>;
  /** Owned objects by `Kind/name`. */
  readonly live: ReadonlyMap<string, KubeObject>;
}

export class PodFailureFinder {
  readonly #warnings: Warnings;
  readonly #nowMs: () => number;
  /** When each member stopped responding or, if later, its pod was scheduled. By `namespace/cluster/member`. */
  readonly #silences = new Map<string, { readonly sinceMs: number; readonly placement: string }>();

  constructor(warnings: Warnings, nowMs: () => number = () => performance.now()) {
    this.#warnings = warnings;
    this.#nowMs = nowMs;
  }

  /** Returns the failures of the first few failing members, in the order of `members`. */
  async find(
    members: Iterable<ObservedMember>,
    objects: ClusterObjects,
  ): Promise<readonly PodFailure[]> {
    const nowMs = this.#nowMs();
    const podFailures: PodFailure[] = [];
    for (const { name, status } of members) {
      const key = `${objects.cluster}/${name}`;
      if (status !== null) {
        this.#silences.delete(key);
        continue;
      }
      const pod = objects.pods.get(podName(name));
      const node = stringAt(pod, 'spec', 'nodeName');
      const placement = node && `${node}/${stringAt(pod, 'metadata', 'uid')}`;
      const known = this.#silences.get(key);
      const sinceMs = known?.placement === placement ? known.sinceMs : nowMs;
      this.#silences.set(key, { sinceMs, placement });
      if (podFailures.length === MAX_LOOKUPS) continue;
      const podFailure =
        containerFailure(pod) ?? (await this.#ofEvents(name, pod, objects, nowMs - sinceMs));
      if (podFailure !== null) podFailures.push({ member: name, ...podFailure });
    }
    return podFailures;
  }

  /** Drops the state of a deleted cluster. */
  forget(cluster: string): void {
    for (const key of this.#silences.keys()) {
      if (key.startsWith(`${cluster}/`)) this.#silences.delete(key);
    }
  }

  async #ofEvents(
    member: string,
    pod: KubeObject | undefined,
    { cluster, live }: ClusterObjects,
    silentMs: number,
  ): Promise<Omit<PodFailure, 'member'> | null> {
    if (silentMs < SETTLED_MS) return null;
    const { namespace } = splitKey(cluster);
    if (pod === undefined) {
      if (!live.has(`StatefulSet/${member}`)) return null;
      const message = await this.#warnings.about('StatefulSet', namespace, member);
      return message === '' ? null : { reason: 'PodRefused', message };
    }
    if (stringAt(pod, 'status', 'phase') !== 'Pending') return null;
    for (const name of claimsOf(pod)) {
      const claim = live.get(`PersistentVolumeClaim/${name}`);
      if (claim === undefined || stringAt(claim, 'status', 'phase') !== 'Pending') continue;
      const { uid } = claim.metadata;
      const warning = await this.#warnings.about('PersistentVolumeClaim', namespace, name, uid);
      const message = whyPending(claim, warning, silentMs >= PROVISIONED_MS);
      if (message !== '') return { reason: 'VolumeUnavailable', message };
    }
    if (stringAt(pod, 'spec', 'nodeName') === '' || silentMs < MOUNTED_MS) return null;
    const message = await this.#warnings.about(
      'Pod',
      namespace,
      pod.metadata.name,
      pod.metadata.uid,
    );
    return message === '' ? null : { reason: 'ContainerFailing', message };
  }
}

export function claimsOf(pod: KubeObject): readonly string[] {
  return listAt(pod, 'spec', 'volumes')
    .map((volume) => stringAt(volume, 'persistentVolumeClaim', 'claimName'))
    .filter((name) => name !== '');
}

/**
 * Returns the kubelet's reason why it cannot start a container, or null. The container `own` takes precedence. An
 * injected container is reported with its name, because it can keep `own` from starting or from using the network.
 */
export function containerFailure(
  pod: KubeObject | undefined,
  own: string = CONTAINERS.member,
): Omit<PodFailure, 'member'> | null {
  const failures = ['initContainerStatuses', 'containerStatuses']
    .flatMap((field) => listAt(pod, 'status', field))
    .flatMap((container) => {
      const failure = startFailure(container);
      return failure === null ? [] : [{ name: stringAt(container, 'name'), ...failure }];
    });
  const found = failures.find(({ name }) => name === own) ?? failures.at(0);
  if (found === undefined) return null;
  const { name, reason, message } = found;
  return { reason, message: name === own ? message : `container ${name}: ${message}` };
}

function startFailure(container: unknown): Omit<PodFailure, 'member'> | null {
  const reason = stringAt(container, 'state', 'waiting', 'reason');
  const message = stringAt(container, 'state', 'waiting', 'message');
  if (/Image|Registry|Signature/.test(reason)) {
    return { reason: 'ImageUnavailable', message: message || reason };
  }
  if (reason === 'CrashLoopBackOff') {
    // The kubelet's message contains the backoff time, which keeps changing, so it is not quoted.
    const ended = fieldAt(container, 'lastState', 'terminated');
    const how = `${stringAt(ended, 'reason')}, exit code ${numberAt(ended, 'exitCode')}`;
    return { reason: 'ContainerFailing', message: `the container keeps crashing: ${how}` };
  }
  return reason.endsWith('Error')
    ? { reason: 'ContainerFailing', message: message || reason }
    : null;
}
