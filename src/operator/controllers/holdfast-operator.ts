/**
 * Assembles the operator: a Reflector for each watched kind and namespace, a work queue for each Holdfast kind, and the
 * rules for which objects are reconciled after a change. Change handlers only enqueue keys.
 */
import { aclNameOf } from '#api/acl.ts';
import { GROUP, isKind, type Kind, VERSION } from '#api/kinds.ts';
import { ANNOTATIONS, LABELS, OPERATOR_NAME } from '#api/names.ts';
import { errorCode, errorMessage, isConflict } from '#kube/errors.ts';
import { KINDS } from '#kube/kinds.ts';
import { keyOf, listAt, splitKey, stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import { AclController } from '#operator/controllers/acl/controller.ts';
import { GroupController } from '#operator/controllers/groups/controller.ts';
import {
  clustersOfGroup,
  GROUP_FIELDS,
  GROUP_KINDS,
} from '#operator/controllers/groups/references.ts';
import { MemoryClusterController } from '#operator/controllers/memorycluster/controller.ts';
import type { OperatorConfig } from '#operator/controllers/memorycluster/observed.ts';
import { policyScope } from '#operator/controllers/memorycluster/security/egress.ts';
import { SnapshotController } from '#operator/controllers/snapshot/controller.ts';
import { UserController } from '#operator/controllers/user/controller.ts';
import { OperatorProcess, ResourceEventType } from '#operator/runtime/operator-process.ts';
import type { ChangeEvent, Parts, ProcessOptions } from '#operator/runtime/operator-process.ts';
import { Recorder } from '#operator/runtime/recorder.ts';
import { Scope } from '#operator/runtime/scope.ts';
import { WorkQueue } from '#operator/runtime/workqueue.ts';
import type { Handler } from '#operator/runtime/workqueue.ts';
import { emptyCaches } from './caches.ts';
import { clustersOfUser, INDEX, WATCHED } from './context.ts';
import type { WatchedKind, ControllerEnv } from './context.ts';
import { releasableFinalizers, releaseWithNamespace } from './namespace-deletion.ts';
import { SecretReader } from './secrets.ts';

export interface HoldfastOptions extends ProcessOptions {
  readonly operator: OperatorConfig;
  /** The namespaces to watch; empty means all. */
  readonly namespaces: readonly string[];
  readonly backupEgress?: ControllerEnv['backupEgress'];
  readonly tokens?: ControllerEnv['tokens'];
  /** The name of this operator replica, for Events. */
  readonly instance: string;
}

/** An upgrade with `crds.create` or `rbac.create` set to false leaves the operator without these kinds. */
const OPTIONAL_KINDS: ReadonlySet<string> = new Set(GROUP_KINDS);
const CONCURRENCY: Readonly<Record<Kind, number>> = {
  MemoryCluster: 10,
  User: 4,
  ACL: 4,
  Snapshot: 4,
  ParameterGroup: 2,
  SubnetGroup: 2,
};
/** Retry delay after a write conflict. A conflict is not an error: the object changed after it was read. */
const CONFLICT_MS = 200;
/** How often a deleted object in a forbidden namespace is checked for the deletion of that namespace. */
const FORBIDDEN_MS = 5000;

interface Controller {
  readonly reconcile: Handler;
  /** Called instead of `reconcile` while the object's namespace is not served. */
  exclude?(key: string): void;
}

export class HoldfastOperator extends OperatorProcess {
  readonly #holdfast: HoldfastOptions;
  readonly #queues = new Map<Kind, WorkQueue>();
  readonly #env: ControllerEnv;
  /** By namespace; '' is the key of the scope of all namespaces. */
  readonly #scopes = new Map<string, Scope>();

  constructor(options: HoldfastOptions) {
    super(options);
    this.#holdfast = options;
    const { metrics, instance } = options;
    this.#env = {
      client: this.client,
      applier: this.applier,
      finalizers: this,
      recorder: new Recorder(this.client, instance, this.log),
      metrics,
      log: this.log,
      caches: emptyCaches(),
      secrets: new SecretReader(this.client),
      enqueue: (kind, key) => this.#queues.get(kind)?.add(key),
      appliedUsers: new Map(),
      backupEgress: options.backupEgress,
      tokens: options.tokens,
    };
  }

  protected override build(): Parts {
    const { operator, namespaces } = this.#holdfast;
    const env = this.#env;
    const clusters = new MemoryClusterController(env, operator);
    const users = new UserController(env);
    const acls = new AclController(env);
    const snapshots = new SnapshotController(env, operator);
    this.#queue('MemoryCluster', env, clusters);
    this.#queue('User', env, users);
    this.#queue('ACL', env, acls);
    this.#queue('Snapshot', env, snapshots);
    for (const kind of GROUP_KINDS) {
      this.#queue(kind, env, new GroupController(env, kind, operator.subnets));
    }
    for (const namespace of namespaces.length === 0 ? [''] : namespaces) {
      this.#scopes.set(namespace, this.#watch(namespace, env));
    }
    return { scopes: [...this.#scopes.values()], queues: [...this.#queues.values()] };
  }

  protected override async register(): Promise<void> {
    for (const kind of this.#queues.keys()) {
      const onEvent = (event: ChangeEvent): Promise<void> =>
        Promise.resolve(enqueueChanged(this.#env, kind, event));
      for (const namespace of this.#scopes.keys()) {
        await this.watchResource(GROUP, VERSION, KINDS[kind].plural, onEvent, namespace);
      }
    }
  }

  async #reconcile(
    kind: Kind,
    env: ControllerEnv,
    controller: Controller,
    key: string,
    release: () => void,
  ): Promise<number | null> {
    const object = env.caches[kind].get(key);
    const own = this.#scopes.get(splitKey(key).namespace);
    const hasFinalizers = kind === 'MemoryCluster' || kind === 'Snapshot';
    if (own !== undefined && object !== undefined && hasFinalizers) {
      if (await releaseWithNamespace(env, kind, object)) return null;
    }
    if ((own ?? this.#scopes.get(''))?.state === 'served')
      return controller.reconcile(key, release);
    controller.exclude?.(key);
    return object !== undefined && releasableFinalizers(object).length > 0 ? FORBIDDEN_MS : null;
  }

  #queue(kind: Kind, env: ControllerEnv, controller: Controller): void {
    const handler: Handler = async (key, release) => {
      try {
        return await this.#reconcile(kind, env, controller, key, release);
      } catch (error) {
        if (isConflict(error)) return CONFLICT_MS;
        throw error;
      }
    };
    const onError = (key: string, error: unknown, retryMs: number): void => {
      const fields = { kind, key, code: errorCode(error), error: errorMessage(error), retryMs };
      this.log.warn(fields, 'reconcile failed');
    };
    const concurrency = CONCURRENCY[kind];
    const observer = this.#holdfast.metrics;
    this.#queues.set(kind, new WorkQueue({ name: kind, handler, concurrency, observer, onError }));
  }

  #watch(namespace: string, env: ControllerEnv): Scope {
    const scope = new Scope(namespace, () => this.#scopeChanged(scope, env));
    const common = { client: this.client, log: this.log, observer: env.metrics };
    const labelSelector = `${LABELS.managedBy}=${OPERATOR_NAME}`;
    for (const kind of WATCHED) {
      const selection = isKind(kind) ? {} : { labelSelector };
      const options = { ...common, ...selection, kind, cache: env.caches[kind] };
      const reflector = OPTIONAL_KINDS.has(kind) ? scope.addOptional(options) : scope.add(options);
      if (!isKind(kind)) reflector.onChange((_change, object) => enqueueOwners(env, object));
    }
    const policies = scope.add({
      ...common,
      kind: 'NetworkPolicy',
      labelSelector: `${LABELS.managedBy}!=${OPERATOR_NAME}`,
      cache: env.caches.ForeignPolicy,
      reduce: policyScope,
    });
    policies.onChange((_change, { metadata }) => {
      for (const cluster of env.caches.MemoryCluster.by(
        INDEX.namespace,
        metadata.namespace ?? '',
      )) {
        env.enqueue('MemoryCluster', keyOf(cluster));
      }
    });
    return scope;
  }

  /** Reports the scope's new state and enqueues all of its objects. */
  #scopeChanged({ namespace, state, denial }: Scope, env: ControllerEnv): void {
    if (state === 'forbidden') {
      const message =
        'namespace is not served: it is missing, or the operator lacks permissions in it; create it and upgrade the chart';
      this.log.warn({ namespace, error: denial }, namespace === '' ? 'permission denied' : message);
    }
    if (namespace !== '') {
      if (state === 'served') this.log.info({ namespace }, 'namespace is served');
      const labels = { watched_namespace: namespace };
      env.metrics.set('namespace_served', labels, state === 'served' ? 1 : 0);
    }
    for (const [kind, queue] of this.#queues) {
      for (const key of env.caches[kind].keys()) {
        if (namespace === '' || splitKey(key).namespace === namespace) queue.add(key);
      }
    }
  }
}

/** Enqueues the custom resources for which the operator created `object`. */
function enqueueOwners(env: ControllerEnv, { metadata }: KubeObject): void {
  const { labels, annotations, namespace = '' } = metadata;
  const cluster = labels?.[LABELS.cluster] ?? labels?.[LABELS.placeholder];
  if (cluster !== undefined) env.enqueue('MemoryCluster', `${namespace}/${cluster}`);
  const [kind, name = ''] = annotations?.[ANNOTATIONS.sentBy]?.split('/') ?? [];
  if (kind === 'Snapshot' || kind === 'MemoryCluster') env.enqueue(kind, `${namespace}/${name}`);
}

/** Enqueues a changed custom resource and those that depend on it. */
function enqueueChanged(
  env: ControllerEnv,
  kind: Kind,
  { type, cached, before }: ChangeEvent,
): void {
  // The operator's own status updates arrive here too, and need no reconcile.
  if (type !== ResourceEventType.Deleted && before !== undefined && sameIntent(cached, before))
    return;
  env.enqueue(kind, keyOf(cached));
  for (const [other, key] of dependents(env, kind, cached, before)) env.enqueue(other, key);
}

function sameIntent(object: KubeObject, before: KubeObject): boolean {
  // Only another writer removes conditions altogether, as when the status is lost.
  if (listAt(object, 'status', 'conditions').length === 0) return false;
  const of = ({ metadata }: KubeObject): string =>
    JSON.stringify([
      metadata.uid,
      metadata.generation,
      metadata.deletionTimestamp,
      metadata.annotations,
      metadata.finalizers,
    ]);
  return of(object) === of(before);
}

/** Returns the objects whose status or reconcile depends on this object. */
function dependents(
  env: ControllerEnv,
  kind: WatchedKind,
  object: KubeObject,
  before: KubeObject | undefined,
): readonly [Kind, string][] {
  const { namespace = '' } = object.metadata;
  const key = keyOf(object);
  const clustersOf = (acl: string): [Kind, string][] =>
    env.caches.MemoryCluster.by(INDEX.refers, acl).map((cluster) => [
      'MemoryCluster',
      keyOf(cluster),
    ]);
  switch (kind) {
    case 'MemoryCluster': {
      const named = (other: Kind, nameIn: (version: KubeObject) => string): [Kind, string][] =>
        [...new Set([object, before].map((version) => (version ? nameIn(version) : '')))]
          .filter((name) => name !== '')
          .map((name) => [other, `${namespace}/${name}`]);
      return [
        ...named('ACL', aclNameOf),
        ...GROUP_KINDS.flatMap((group) =>
          named(group, (version) => stringAt(version, 'spec', GROUP_FIELDS[group])),
        ),
        ...env.caches.Snapshot.by(INDEX.refers, key).map((snapshot): [Kind, string] => [
          'Snapshot',
          keyOf(snapshot),
        ]),
      ];
    }
    case 'User':
      return [
        ...env.caches.ACL.by(INDEX.refers, key).map((acl): [Kind, string] => ['ACL', keyOf(acl)]),
        ...clustersOfUser(env, key).map((cluster): [Kind, string] => ['MemoryCluster', cluster]),
      ];
    case 'ACL': {
      const names = [object, before].flatMap((version) => listAt(version, 'spec', 'userNames'));
      const users = [...new Set(names)].map((name): [Kind, string] => [
        'User',
        `${namespace}/${String(name)}`,
      ]);
      return [...users, ...clustersOf(key)];
    }
    case 'ParameterGroup':
    case 'SubnetGroup':
      return clustersOfGroup(env.caches, kind, object).map((one) => ['MemoryCluster', keyOf(one)]);
    default:
      return [];
  }
}
