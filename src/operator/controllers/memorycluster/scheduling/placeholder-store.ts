/**
 * Creates placeholder pods, and remembers the API server's rejections. Before each placeholder, it submits the member's
 * next pod as a dry run, which applies LimitRanges, quotas and admission policies. Rejections are kept only in memory,
 * so a restarted operator submits the pods again.
 */
import { FIELD_MANAGER } from '#kube/apply.ts';
import type { KubeClient } from '#kube/client.ts';
import { isConflict, isForbidden, isNotFound, isRefusal } from '#kube/errors.ts';
import { pathOf } from '#kube/kinds.ts';
import { listAt } from '#kube/object.ts';
import type { PlaceholderRequest } from '#operator/controllers/memorycluster/actions.ts';
import type { PodRefusal } from '#operator/controllers/memorycluster/observed.ts';
import type { ClusterContext, Manifest } from '#control/resources/manifest.ts';
import { matchesSelector } from '#kube/label-selector.ts';
import { placeholderPod } from './placeholder-pod.ts';
import { fitsQuotaAfter, withMinimums } from './pod-resources.ts';

export const RETRY_MS = 10_000;
/** Part of the API server's message if RBAC denies the request, which says nothing about the member's pod. */
const NOT_PERMITTED = 'cannot create resource "pods"';

interface Entry extends PodRefusal {
  readonly retryAtMs: number;
}

export class PlaceholderStore {
  readonly #client: KubeClient;
  readonly #nowMs: () => number;
  /** By cluster key, and then by the name of the placeholder. */
  readonly #refusals = new Map<string, ReadonlyMap<string, Entry>>();

  constructor(client: KubeClient, nowMs: () => number = () => performance.now()) {
    this.#client = client;
    this.#nowMs = nowMs;
  }

  refusals(cluster: string): ReadonlyMap<string, PodRefusal> {
    return this.#refusals.get(cluster) ?? new Map();
  }

  /** Creates the pods one after another, so that each dry run counts the quota that the earlier ones reserve. */
  async create(context: ClusterContext, requests: readonly PlaceholderRequest[]): Promise<void> {
    const key = `${context.namespace}/${context.name}`;
    const refusals = new Map<string, Entry>();
    for (const request of requests) {
      const before = this.#refusals.get(key)?.get(request.name);
      if (before !== undefined && this.#nowMs() < before.retryAtMs) {
        refusals.set(request.name, before);
        continue;
      }
      const refusal = await this.#createOne(context, request);
      if (refusal === null) continue;
      refusals.set(request.name, { ...refusal, retryAtMs: this.#nowMs() + RETRY_MS });
    }
    this.#refusals.set(key, refusals);
  }

  forget(cluster: string): void {
    this.#refusals.delete(cluster);
  }

  async #createOne(
    context: ClusterContext,
    request: PlaceholderRequest,
  ): Promise<PodRefusal | null> {
    const rejection = await this.#submit(request.nextPod, { dryRun: 'All' });
    if (rejection.includes(NOT_PERMITTED)) return { of: 'placeholder', message: rejection };
    if (rejection !== '' && !fitsQuotaAfter(request.running, rejection)) {
      return { of: 'member', message: rejection };
    }
    const inputs = { ...request, nodeTerms: await this.#nodeTerms(request) };
    let message = await this.#submit(placeholderPod(context, inputs));
    const resources = withMinimums(request.resources, message);
    if (resources !== null) {
      message = await this.#submit(placeholderPod(context, { ...inputs, resources }));
    }
    return message === '' ? null : { of: 'placeholder', message };
  }

  /** Returns the API server's rejection, or '' if the pod is admitted or exists. */
  async #submit(pod: Manifest, query: Readonly<Record<string, string>> = {}): Promise<string> {
    try {
      await this.#client.request({
        method: 'POST',
        path: pathOf('Pod', pod.metadata.namespace),
        query: { fieldManager: FIELD_MANAGER, ...query },
        body: pod,
      });
      return '';
    } catch (error) {
      if (isConflict(error)) return await this.#restoreLabels(pod);
      if (isRefusal(error)) return error.message;
      throw error;
    }
  }

  /** A placeholder that has lost its labels is missing from the cache, but still has its name. */
  async #restoreLabels({ metadata: { namespace, name, labels } }: Manifest): Promise<string> {
    const live = await this.#client.find('Pod', namespace, name);
    if (live === undefined || matchesSelector({ matchLabels: labels }, live.metadata.labels ?? {}))
      return '';
    await this.#client.merge('Pod', namespace, name, { metadata: { labels } });
    return '';
  }

  /** Returns the volume's topology. Mounting the claim instead could attach the volume to the placeholder's node. */
  async #nodeTerms({ volume, nodeTerms }: PlaceholderRequest): Promise<readonly unknown[]> {
    if (volume === '') return nodeTerms;
    try {
      const found = await this.#client.get('PersistentVolume', '', volume);
      return listAt(found, 'spec', 'nodeAffinity', 'required', 'nodeSelectorTerms');
    } catch (error) {
      if (isForbidden(error) || isNotFound(error)) return nodeTerms;
      throw error;
    }
  }
}
