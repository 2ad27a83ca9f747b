/**
 * Observes one companion of all clusters. A reconcile waits only briefly for it and otherwise uses the result
 * of the previous request, so that an unreachable companion cannot delay the operator's work after a failover.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Companion, companionName, CONTAINERS } from '#api/names.ts';
import { errorMessage, isNotFound } from '#kube/errors.ts';
import { listAt, splitKey, stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import { Warnings } from '#kube/warnings.ts';
import { hasEnded, unscheduled } from '#operator/controllers/backup-job/job-state.ts';
import { INDEX } from '#operator/controllers/context.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import { containerFailure } from '#operator/controllers/memorycluster/status/pod-failures.ts';

const WAIT_MS = 100;
/** A companion that responds again within this time has only restarted. */
const RESTART_MS = 45_000;
/** The interval for reading the objects that are not watched. */
const REREAD_MS = 20_000;

export interface ObservedCompanion<Status> {
  readonly status: Status | null;
  readonly hasPod: boolean;
  /** Why the companion does not respond; '' if it does, or may still be starting. */
  readonly problem: string;
}

/** The state that is kept between the reconciles of one cluster. */
interface Polling<Status> {
  status: Status | null;
  error: string;
  isPending: boolean;
  /** When the companion last responded, or was not expected to. */
  seenMs: number;
  readonly objects: Map<string, { readonly object: KubeObject | null; readonly readMs: number }>;
}

/** Returns the pod of a cluster's companion, unless it is terminating or has ended. */
export function companionPod(
  { caches }: ControllerEnv,
  companion: Companion,
  key: string,
): KubeObject | undefined {
  return caches.Pod.by(INDEX[companion], key).find(
    (pod) => pod.metadata.deletionTimestamp === undefined && !hasEnded(pod),
  );
}

export class CompanionObserver<Status extends { readonly clusterId: string }> {
  readonly #env: ControllerEnv;
  readonly #companion: Companion;
  readonly #requestStatus: (host: string) => Promise<Status>;
  readonly #warnings: Warnings;
  readonly #nowMs: () => number;
  readonly #clusters = new Map<string, Polling<Status>>();

  constructor(
    env: ControllerEnv,
    companion: Companion,
    requestStatus: (host: string) => Promise<Status>,
    nowMs: () => number,
  ) {
    this.#env = env;
    this.#companion = companion;
    this.#requestStatus = requestStatus;
    this.#warnings = new Warnings(env.client, nowMs);
    this.#nowMs = nowMs;
  }

  /** @param isDeployed true if the companion is expected to run */
  async observe(
    key: string,
    clusterId: string | undefined,
    isDeployed: boolean,
  ): Promise<ObservedCompanion<Status>> {
    const polling = this.#pollingOf(key);
    if (!isDeployed) polling.seenMs = this.#nowMs();
    const pod = companionPod(this.#env, this.#companion, key);
    const host = stringAt(pod, 'status', 'podIP');
    if (host === '') polling.status = null;
    else if (!polling.isPending) await Promise.race([this.#poll(polling, host), sleep(WAIT_MS)]);
    const own = polling.status?.clusterId === clusterId ? polling.status : null;
    return {
      status: own,
      hasPod: pod !== undefined,
      problem: own === null ? await this.#whySilent(key, pod) : '',
    };
  }

  forget(key: string): void {
    this.#clusters.delete(key);
  }

  #pollingOf(key: string): Polling<Status> {
    const polling = this.#clusters.get(key) ?? {
      status: null,
      error: '',
      isPending: false,
      seenMs: this.#nowMs(),
      objects: new Map(),
    };
    this.#clusters.set(key, polling);
    return polling;
  }

  async #poll(polling: Polling<Status>, host: string): Promise<void> {
    polling.isPending = true;
    try {
      polling.status = await this.#requestStatus(host);
      polling.seenMs = this.#nowMs();
    } catch (error) {
      polling.status = null;
      polling.error = errorMessage(error);
    } finally {
      polling.isPending = false;
    }
  }

  async #whySilent(key: string, pod: KubeObject | undefined): Promise<string> {
    const failure = containerFailure(pod, CONTAINERS[this.#companion]);
    if (failure !== null) return failure.message;
    const { seenMs, error } = this.#pollingOf(key);
    if (this.#nowMs() - seenMs < RESTART_MS) return '';
    if (pod === undefined) return this.#whyNoPod(key);
    const { name, namespace = '' } = pod.metadata;
    if (stringAt(pod, 'status', 'phase') !== 'Pending')
      return `pod ${name} does not respond: ${error}`;
    const why = unscheduled(pod) || (await this.#warnings.about('Pod', namespace, name));
    return why || `pod ${name} has not started`;
  }

  async #whyNoPod(key: string): Promise<string> {
    const name = companionName(splitKey(key).name, this.#companion);
    // The Deployment is only an explanation, and the operator may lack the permission to read it.
    const deployment = await this.read(key, 'Deployment', name).catch(() => null);
    const failure = listAt(deployment, 'status', 'conditions').find(
      (condition) => stringAt(condition, 'type') === 'ReplicaFailure',
    );
    return stringAt(failure, 'message') || `Deployment ${name} has no pod`;
  }

  /** Reads an object that is not watched, at most every 20 seconds. */
  async read(
    key: string,
    kind: 'Deployment' | 'PersistentVolumeClaim',
    name: string,
  ): Promise<KubeObject | null> {
    const { objects } = this.#pollingOf(key);
    const kept = objects.get(`${kind}/${name}`);
    const readMs = this.#nowMs();
    if (kept !== undefined && readMs - kept.readMs < REREAD_MS) return kept.object;
    let object: KubeObject | null = null;
    try {
      object = await this.#env.client.get(kind, splitKey(key).namespace, name);
    } catch (error) {
      if (!isNotFound(error)) throw error;
    }
    objects.set(`${kind}/${name}`, { object, readMs });
    return object;
  }
}
