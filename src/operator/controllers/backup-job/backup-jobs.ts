/**
 * Creates, observes and deletes the Kubernetes objects of backup jobs. Every object is looked up by name, so the
 * operator can resume after a crash at any point.
 */
import { ofContainers } from '#operator/controllers/memorycluster/status/pod-failures.ts';
import { INDEX } from '#operator/controllers/context.ts';
import type { World } from '#operator/controllers/context.ts';
import { ownedBy } from '#kube/apply.ts';
import { isConflict, isNotFound } from '#kube/errors.ts';
import { stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import { Warnings } from '#kube/warnings.ts';
import { courierObjects } from '#operator/resources/backup-job.ts';
import type { CourierOrder } from '#operator/resources/backup-job.ts';
import { ANNOTATIONS, LABELS } from '#api/names.ts';
import {
  endOf,
  failureOf,
  lastReport,
  lastWords,
  percentageOf,
  podsOf,
  unscheduled,
} from './job-state.ts';
import type { CourierFacts, CourierSight, Result } from './job-state.ts';

/** A pod that is pending for longer than this is checked for a cause. */
const SETTLED_MS = 10_000;
/** Number of log lines to fetch. A long last line is stored in pieces, and each piece counts as one line. */
const TAIL_LINES = 200;

export const NOBODY: CourierSight = { facts: { state: 'absent' }, errand: '' };

export class Couriers {
  readonly #world: World;
  readonly #warnings: Warnings;

  constructor(world: World) {
    this.#world = world;
    this.#warnings = new Warnings(world.client);
  }

  async look(namespace: string, name: string): Promise<CourierSight> {
    const job = await this.#find(namespace, name);
    if (job === null || job.metadata.deletionTimestamp !== undefined) return NOBODY;
    const errand = job.metadata.annotations?.[ANNOTATIONS.specHash] ?? '';
    return { facts: await this.#judge(job, namespace, name), errand };
  }

  async #judge(job: KubeObject, namespace: string, name: string): Promise<CourierFacts> {
    const named = this.#world.caches.Pod.by(INDEX.courier, `${namespace}/${name}`);
    const pods = podsOf(job, named);
    const end = endOf(job);
    if (end === null) return this.#busy(pods);
    if (end.well) {
      const result = await this.#resultOf(pods);
      return result === null ? { state: 'speechless' } : { state: 'done', result };
    }
    const [words = end.message] = pods.map(failureOf).filter((message) => message !== '');
    return { state: 'failed', message: words, endedAt: end.at };
  }

  /** Creates the job's missing objects. Rejects with the API server's error if an object is refused. */
  async send(order: CourierOrder): Promise<void> {
    const { applier, client, secrets, log } = this.#world;
    const ours = ownedBy(order.sender.uid);
    for (const object of courierObjects(order)) {
      if (object.kind === 'Job') {
        try {
          await client.create(object, 'holdfast-operator');
          log.info({ courier: order.name, namespace: order.namespace }, 'backup job created');
        } catch (error) {
          if (!isConflict(error)) throw error;
        }
      } else {
        const { object: written } = await applier.apply(object, undefined, ours);
        if (object.kind === 'Secret') secrets.wrote(written);
      }
    }
  }

  /** Returns true if any object of the backup job `name` exists. */
  isThere(namespace: string, name: string): boolean {
    // The NetworkPolicy is created before the Job and deleted after it.
    return this.#world.caches.NetworkPolicy.get(`${namespace}/${name}`) !== undefined;
  }

  /** Deletes the objects of the backup job `name`. An object of that name that the operator did not create stays. */
  async dismiss(namespace: string, name: string): Promise<void> {
    const { client, secrets } = this.#world;
    for (const kind of ['Job', 'Secret', 'NetworkPolicy'] as const) {
      try {
        const { labels, uid } = (await client.get(kind, namespace, name)).metadata;
        if (labels?.[LABELS.courier] !== name) continue;
        await client.delete(kind, namespace, name, uid);
      } catch (error) {
        if (!isNotFound(error)) throw error;
      }
    }
    secrets.forget(namespace, name);
  }

  async #find(namespace: string, name: string): Promise<KubeObject | null> {
    try {
      return await this.#world.client.get('Job', namespace, name);
    } catch (error) {
      if (isNotFound(error)) return null;
      throw error;
    }
  }

  async #busy(pods: readonly KubeObject[]): Promise<CourierFacts> {
    const [pod, before] = pods;
    if (pod === undefined) return { state: 'busy', percentage: null, trouble: '' };
    const phase = stringAt(pod, 'status', 'phase');
    if (phase === 'Running') {
      const percentage = percentageOf(lastReport(await this.#log(pod, 1)));
      return { state: 'busy', percentage, trouble: '' };
    }
    const trouble = phase === 'Pending' ? await this.#whyItWaits(pod) : failureOf(pod);
    const earlier = before === undefined ? '' : failureOf(before);
    return { state: 'busy', percentage: null, trouble: trouble || earlier };
  }

  async #whyItWaits(pod: KubeObject): Promise<string> {
    const refused = ofContainers(pod)?.message ?? '';
    if (refused !== '') return refused;
    const sinceMs = Date.parse(pod.metadata.creationTimestamp ?? '');
    if (!(Date.now() - sinceMs >= SETTLED_MS)) return '';
    const { namespace = '', name } = pod.metadata;
    return unscheduled(pod) || (await this.#warnings.about('Pod', namespace, name));
  }

  async #resultOf(pods: readonly KubeObject[]): Promise<Result | null> {
    for (const pod of pods) {
      // Kubernetes keeps only 4 KiB of a termination message, and the manifest of a large cluster is longer.
      const report = lastReport(lastWords(pod)) ?? lastReport(await this.#log(pod, TAIL_LINES));
      if (report !== null && report.type !== 'progress' && report.type !== 'failed') return report;
    }
    return null;
  }

  /** Returns the tail of the pod's log, or '' if it cannot be read: the pod or its node may be gone. */
  async #log({ metadata }: KubeObject, lines: number): Promise<string> {
    try {
      return await this.#world.client.log(metadata.namespace ?? '', metadata.name, lines);
    } catch (error) {
      const { log } = this.#world;
      log.debug({ pod: metadata.name, error: String(error) }, 'cannot read pod log');
      return '';
    }
  }
}
