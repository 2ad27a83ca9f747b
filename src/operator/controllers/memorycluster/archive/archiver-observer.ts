/**
 * Observes the archivers of all clusters. A reconcile waits only briefly for an archiver and otherwise uses the result
 * of the previous request, so that an unreachable archiver cannot delay the operator's work after a failover.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { MemoryCluster } from '#api/kinds.ts';
import { archiverName, CONTAINERS, METRICS_PORT } from '#api/names.ts';
import { archiveSettings } from '#api/point-in-time.ts';
import type { ArchiverStatus } from '#backup/catalog/archiver.ts';
import { errorMessage, isNotFound } from '#kube/errors.ts';
import { listAt, splitKey, stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import { Warnings } from '#kube/warnings.ts';
import { hasEnded, unscheduled } from '#operator/controllers/backup-job/job-state.ts';
import { INDEX } from '#operator/controllers/context.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import type { ObservedArchiver } from '#operator/controllers/memorycluster/observed.ts';
import { containerFailure } from '#operator/controllers/memorycluster/status/pod-failures.ts';
import { requestStatus } from './status-request.ts';

const WAIT_MS = 100;
/** An archiver that responds again within this time has only restarted. */
const RESTART_MS = 45_000;
/** The interval for reading the objects that are not watched. */
const REREAD_MS = 20_000;

/** The state that is kept between the reconciles of one cluster. */
interface Polling {
  status: ArchiverStatus | null;
  error: string;
  isPending: boolean;
  /** When the archiver last responded, or was not expected to. */
  seenMs: number;
  readonly objects: Map<string, { readonly object: KubeObject | null; readonly readMs: number }>;
}

/** Returns the pod of a cluster's archiver, unless it is terminating or has ended. */
export function archiverPod({ caches }: ControllerEnv, key: string): KubeObject | undefined {
  return caches.Pod.by(INDEX.archiver, key).find(
    (pod) => pod.metadata.deletionTimestamp === undefined && !hasEnded(pod),
  );
}

export class ArchiverObserver {
  readonly #env: ControllerEnv;
  readonly #warnings: Warnings;
  readonly #port: number;
  readonly #nowMs: () => number;
  readonly #clusters = new Map<string, Polling>();

  constructor(env: ControllerEnv, port = METRICS_PORT, nowMs = (): number => performance.now()) {
    this.#env = env;
    this.#warnings = new Warnings(env.client, nowMs);
    this.#port = port;
    this.#nowMs = nowMs;
  }

  /**
   * Returns null if archiving is off.
   * @param isDeployed true if the operator has created the archiver's objects
   */
  async observe(
    key: string,
    { spec, status }: MemoryCluster,
    isDeployed: boolean,
  ): Promise<ObservedArchiver | null> {
    if (archiveSettings(spec) === null) {
      this.forget(key);
      return null;
    }
    const polling = this.#pollingOf(key);
    if (!isDeployed) polling.seenMs = this.#nowMs();
    const pod = archiverPod(this.#env, key);
    const host = stringAt(pod, 'status', 'podIP');
    if (host === '') polling.status = null;
    else if (!polling.isPending) await Promise.race([this.#poll(polling, host), sleep(WAIT_MS)]);
    const own = polling.status?.clusterId === status?.clusterId ? polling.status : null;
    return {
      status: own,
      hasPod: pod !== undefined,
      problem: own === null ? await this.#whySilent(key, pod) : '',
      claimProblem: await this.#claimProblem(key, spec.backups.volumeClaim?.name),
    };
  }

  forget(key: string): void {
    this.#clusters.delete(key);
  }

  #pollingOf(key: string): Polling {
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

  async #poll(polling: Polling, host: string): Promise<void> {
    polling.isPending = true;
    try {
      polling.status = await requestStatus(host, this.#port);
      polling.seenMs = this.#nowMs();
    } catch (error) {
      polling.status = null;
      polling.error = errorMessage(error);
    } finally {
      polling.isPending = false;
    }
  }

  async #whySilent(key: string, pod: KubeObject | undefined): Promise<string> {
    const failure = containerFailure(pod, CONTAINERS.archiver);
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
    const name = archiverName(splitKey(key).name);
    // The Deployment is only an explanation, and the operator may lack the permission to read it.
    const deployment = await this.#read(key, 'Deployment', name).catch(() => null);
    const failure = listAt(deployment, 'status', 'conditions').find(
      (condition) => stringAt(condition, 'type') === 'ReplicaFailure',
    );
    return stringAt(failure, 'message') || `Deployment ${name} has no pod`;
  }

  async #claimProblem(key: string, name: string | undefined): Promise<string> {
    if (name === undefined) return '';
    const claim = await this.#read(key, 'PersistentVolumeClaim', name);
    if (claim === null) return `claim ${name} does not exist`;
    const modes = listAt(claim, 'spec', 'accessModes').map(String);
    return modes.includes('ReadWriteMany') ? '' : `claim ${name} is ${modes.join(' and ')}`;
  }

  async #read(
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
