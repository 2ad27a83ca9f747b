/** Implements the platform with the Kubernetes API. Every request uses the caller's own credentials. */
import type { Duplex } from 'node:stream';
import { caConfigMapName, CONTAINERS, podName } from '#api/names.ts';
import { type KubeClient, PATCH } from '#kube/client.ts';
import { type KindName, pathOf } from '#kube/kinds.ts';
import type { ChosenCluster } from '#kube/kubeconfig.ts';
import { type KubeObject, numberAt, stringAt } from '#kube/object.ts';
import { ForwardedStream } from '#kube/port-forward.ts';
import { listEvents } from '#management/events.ts';
import type { Kube } from '#management/kube.ts';
import { openMemberStream } from '#management/connection/member-stream.ts';
import { listMemberPods, metricsText } from '#management/members.ts';
import type { Denials, NamedObject } from '#management/model/permissions.ts';
import { podView } from '#management/model/pods.ts';
import type { HistoryQuery, HistoryReport } from '#management/model/recovery/history.ts';
import { inspectOperator } from '#management/operator.ts';
import type { Infrastructure, Platform } from '#management/platform.ts';
import { AccessReviews } from './access-reviews.ts';
import { searchHistory } from './history.ts';

const NAMESPACES_INTERVAL_MS = 60_000;
const DEFAULT_PORT = 6379;
/** Without strict validation, the API server drops a misspelled field silently. */
const DRY_RUN = { dryRun: 'All', fieldValidation: 'Strict' };

export class KubernetesPlatform implements Platform {
  readonly kind = 'kubernetes';
  readonly fieldManager = 'holdfast-console';
  readonly defaultBackups = null;
  readonly store: KubeClient;
  readonly context: string;
  readonly defaultNamespace: string;
  readonly #kube: Kube;
  readonly #config: ChosenCluster['config'];
  readonly #reviews: AccessReviews;
  #namespaces: readonly string[] = [];
  #namespacesDueMs = 0;

  constructor(kube: Kube, config: ChosenCluster['config']) {
    this.store = kube.client;
    this.context = config.getCurrentContext();
    this.defaultNamespace = kube.namespace;
    this.#kube = kube;
    this.#config = config;
    this.#reviews = new AccessReviews(kube.client);
  }

  dryRunCreate(object: KubeObject): Promise<KubeObject> {
    const path = pathOf(object.kind as KindName, object.metadata.namespace);
    return this.store.request({ method: 'POST', path, query: DRY_RUN, body: object });
  }

  dryRunMerge(kind: KindName, namespace: string, name: string, body: object): Promise<KubeObject> {
    const path = pathOf(kind, namespace, name);
    return this.store.request({
      method: 'PATCH',
      path,
      query: DRY_RUN,
      contentType: PATCH.merge,
      body,
    });
  }

  namespaces(): readonly string[] {
    if (Date.now() >= this.#namespacesDueMs) {
      this.#namespacesDueMs = Date.now() + NAMESPACES_INTERVAL_MS;
      void this.#findNamespaces();
    }
    return [...new Set([this.defaultNamespace, ...this.#namespaces])].sort();
  }

  denials(namespace: string, object?: NamedObject): Promise<Denials> {
    return this.#reviews.denials(namespace, object);
  }

  async infrastructure(cluster: KubeObject): Promise<Infrastructure> {
    const { name, namespace = '' } = cluster.metadata;
    const hidden: string[] = [];
    const [found, operator] = await Promise.all([
      listMemberPods(this.#kube, namespace, name, hidden),
      inspectOperator(this.#kube, cluster),
    ]);
    const pods = found && new Map([...found].map(([member, pod]) => [member, podView(pod)]));
    return { pods, operator, hidden };
  }

  events(namespace: string): Promise<readonly KubeObject[]> {
    return listEvents(this.store, namespace);
  }

  metrics({ metadata: { namespace = '' } }: KubeObject, member: string): Promise<string> {
    return metricsText(this.#kube, { namespace, name: podName(member) });
  }

  log({ metadata }: KubeObject, member: string, lines: number): Promise<string> {
    return this.store.log(metadata.namespace ?? '', podName(member), CONTAINERS.member, lines);
  }

  history(cluster: KubeObject, query: HistoryQuery, signal: AbortSignal): Promise<HistoryReport> {
    const { namespace = '' } = cluster.metadata;
    return searchHistory({ ...this.#kube, namespace }, cluster, query, signal);
  }

  caFile(): string {
    return '/ca/ca.crt';
  }

  connect(cluster: KubeObject, member: string): Promise<Duplex> {
    const { name, namespace = '' } = cluster.metadata;
    const port = numberAt(cluster, 'spec', 'port') || DEFAULT_PORT;
    return openMemberStream(cluster, member, {
      open: () => new ForwardedStream(this.#config, namespace, podName(member), port),
      readCa: async () =>
        stringAt(
          await this.store.get('ConfigMap', namespace, caConfigMapName(name)),
          'data',
          'ca.crt',
        ),
    });
  }

  /** A caller that may not list namespaces gets those that have clusters, or only its default namespace. */
  async #findNamespaces(): Promise<void> {
    const { items } = await this.store
      .list('Namespace', '')
      .catch(() => this.store.list('MemoryCluster', ''))
      .catch(() => ({ items: [] }));
    this.#namespaces = items.map(({ metadata }) => metadata.namespace ?? metadata.name);
  }
}
