/** Serves the operator's requests and watches from the store. Watches can lag, and admission can refuse a kind. */
import { PATCH, type RequestInput, type StreamInput } from '#kube/client.ts';
import { ApiError } from '#kube/errors.ts';
import { KINDS } from '#kube/kinds.ts';
import { matchesSelector } from '#kube/label-selector.ts';
import { fieldAt, type KubeObject, numberAt, stringAt } from '#kube/object.ts';
import { conditionOf, whyPodRefused } from './pods.ts';
import { isDeleted, merged, type Store } from './store.ts';

const KIND_OF = new Map(Object.values(KINDS).map(({ plural, kind }) => [plural, kind]));
const PATH =
  /^\/(?:api|apis\/[^/]+)\/[^/]+(?:\/namespaces\/[^/]+(?=\/))?\/([^/]+)\/?([^/]*)\/?(.*)$/;

interface Watch {
  readonly kind: string;
  readonly input: StreamInput;
  readonly events: { type: string; object: KubeObject }[];
}

export class ApiServer {
  /** By kind, the number of ticks for which its watches deliver nothing. */
  readonly lags = new Map<string, number>();
  /** A quota refuses new objects of a kind, and a webhook refuses all writes. */
  readonly refusals = new Map<string, 'quota' | 'webhook'>();
  watches: Watch[] = [];
  readonly #store: Store;

  constructor(store: Store) {
    this.#store = store;
    store.listeners.add((before, after) => {
      for (const { kind, input, events } of this.watches) {
        if (after?.kind === kind && isSelected(after, input.query))
          events.push({ type: 'MODIFIED', object: after });
        else if (before?.kind === kind && isSelected(before, input.query))
          events.push({ type: 'DELETED', object: before });
      }
    });
  }

  watch(input: StreamInput): void {
    const { kind } = route(input.path);
    this.watches.push({ kind, input, events: [] });
  }

  /** Delivers only the last event of each object, so the operator misses intermediate states. */
  deliver(): void {
    for (const { kind, input, events } of this.watches) {
      if (events.length === 0 || this.lags.has(kind)) continue;
      const last = new Map(events.splice(0).map((event) => [event.object.metadata.name, event]));
      for (const event of last.values()) input.onLine(JSON.stringify(event));
    }
  }

  handle({ method, path, query = {}, body, contentType }: RequestInput): unknown {
    const store = this.#store;
    const { kind, name, subresource } = route(path);
    if (kind === '' || path.includes('cert-manager'))
      throw new ApiError(404, 'NotFound', 'no such resource');
    if (method === 'GET') {
      if (name !== '') return store.require(kind, name);
      const items = store.list(kind).filter((object) => isSelected(object, query));
      return { items, metadata: { resourceVersion: String(store.version) } };
    }
    const sent = JSON.parse(JSON.stringify(body)) as KubeObject;
    const refusal = this.refusals.get(kind);
    const isNew =
      name === '' || (contentType === PATCH.apply && store.get(kind, name) === undefined);
    if (refusal === 'webhook' || (refusal === 'quota' && isNew))
      throw new ApiError(403, 'Forbidden', `denied by a ${refusal}`);
    if (subresource === 'eviction')
      return this.#evict(
        store.require(kind, name, fieldAt(sent, 'deleteOptions', 'preconditions') ?? {}),
      );
    if (method === 'DELETE')
      return store.delete(
        store.require(kind, name, sent.preconditions ?? {}),
        stringAt(sent, 'propagationPolicy'),
      );
    if (contentType === PATCH.apply) return store.apply(sent, query.fieldManager);
    if (method === 'PATCH') return store.patch(store.require(kind, name, sent.metadata), sent);
    const why = kind === 'Pod' ? whyPodRefused(store, sent.spec) : '';
    if (why !== '') throw new ApiError(403, 'Forbidden', why);
    const managedFields = [{ manager: query.fieldManager, operation: 'Update' }];
    return query.dryRun === undefined
      ? store.create(merged(sent, { metadata: { managedFields } }))
      : sent;
  }

  #evict(pod: KubeObject): void {
    for (const budget of this.#store.list('PodDisruptionBudget')) {
      const isCovered = ({ metadata }: KubeObject) =>
        matchesSelector(fieldAt(budget, 'spec', 'selector'), metadata.labels ?? {});
      const others = this.#store
        .list('Pod')
        .filter(
          (one) =>
            one !== pod &&
            isCovered(one) &&
            !isDeleted(one) &&
            conditionOf(one, 'Ready')?.status === 'True',
        );
      if (isCovered(pod) && others.length < numberAt(budget, 'spec', 'minAvailable'))
        throw new ApiError(429, 'TooManyRequests', 'the disruption budget forbids the eviction');
    }
    this.#store.delete(pod);
  }
}

function route(path: string) {
  const [, plural = '', name = '', subresource = ''] = PATH.exec(path) ?? [];
  return { kind: KIND_OF.get(plural) ?? '', name, subresource };
}

function isSelected(
  object: KubeObject,
  { labelSelector, fieldSelector }: Readonly<Partial<Record<string, string>>>,
): boolean {
  const meets = (selector: string | undefined, read: (key: string) => unknown) =>
    (selector?.split(',') ?? []).every((term) => {
      if (term.startsWith('!')) return read(term.slice(1)) === undefined;
      const [key, value] = term.split(/!?=/);
      return (read(key) === value) !== term.includes('!=');
    });
  return (
    meets(labelSelector, (key) => object.metadata.labels?.[key]) &&
    meets(fieldSelector, (key) => fieldAt(object, ...key.split('.')))
  );
}
