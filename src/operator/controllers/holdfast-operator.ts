/**
 * Assembles the operator: a Reflector for each watched kind and namespace, a work queue for each Holdfast kind, and the
 * rules for which objects are reconciled after a change. Change handlers only enqueue keys.
 */
import type { Kind } from '#api/kinds.ts';
import { ANNOTATIONS, LABELS, OPERATOR_NAME } from '#api/names.ts';
import { Applier } from '#kube/apply.ts';
import { errorCode, errorMessage, isConflict } from '#kube/errors.ts';
import { keyOf, listAt, stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import { Reflector } from '#kube/reflector.ts';
import type { ChangeListener } from '#kube/reflector.ts';
import { AclController } from '#operator/controllers/acl/controller.ts';
import { MemoryClusterController } from '#operator/controllers/memorycluster/controller.ts';
import type { OperatorConfig } from '#operator/controllers/memorycluster/observed.ts';
import { SnapshotController } from '#operator/controllers/snapshot/controller.ts';
import { UserController } from '#operator/controllers/user/controller.ts';
import type { Metrics } from '#operator/runtime/metrics.ts';
import { OperatorProcess } from '#operator/runtime/operator-process.ts';
import type { Parts, ProcessOptions } from '#operator/runtime/operator-process.ts';
import { Recorder } from '#operator/runtime/recorder.ts';
import { WorkQueue } from '#operator/runtime/workqueue.ts';
import { emptyCaches } from './caches.ts';
import { clustersOfUser, INDEX, WATCHED } from './context.ts';
import type { WatchedKind, ControllerEnv } from './context.ts';
import { SecretReader } from './secrets.ts';

export interface HoldfastOptions extends ProcessOptions {
  readonly operator: OperatorConfig;
  /** The namespaces to watch; empty means all. */
  readonly namespaces: readonly string[];
  readonly metrics: Metrics;
  /** The name of this operator replica, for Events. */
  readonly instance: string;
}

const OWN_KINDS: ReadonlySet<string> = new Set(['MemoryCluster', 'User', 'ACL', 'Snapshot']);
const CONCURRENCY: Readonly<Record<Kind, number>> = {
  MemoryCluster: 10,
  User: 4,
  ACL: 4,
  Snapshot: 4,
};
/** Retry delay after a write conflict. A conflict is not an error: the object changed after it was read. */
const CONFLICT_MS = 200;

type Reconciler = (key: string) => Promise<number | null>;

export class HoldfastOperator extends OperatorProcess {
  readonly #holdfast: HoldfastOptions;
  readonly #queues = new Map<Kind, WorkQueue>();

  constructor(options: HoldfastOptions) {
    super(options);
    this.#holdfast = options;
  }

  protected override build(): Parts {
    const { metrics, operator, instance } = this.#holdfast;
    const caches = emptyCaches();
    const env: ControllerEnv = {
      client: this.client,
      applier: new Applier(this.client, metrics, this.log),
      recorder: new Recorder(this.client, instance, this.log),
      metrics,
      log: this.log,
      caches,
      secrets: new SecretReader(this.client),
      enqueue: (kind, key) => this.#queues.get(kind)?.add(key),
      appliedUsers: new Map(),
    };
    const clusters = new MemoryClusterController(env, operator);
    const users = new UserController(env);
    const acls = new AclController(env);
    const snapshots = new SnapshotController(env, operator);
    this.#queue('MemoryCluster', (key) => clusters.reconcile(key));
    this.#queue('User', (key) => users.reconcile(key));
    this.#queue('ACL', (key) => acls.reconcile(key));
    this.#queue('Snapshot', (key) => snapshots.reconcile(key));
    const reflectors = WATCHED.flatMap((kind) => this.#reflect(kind, env));
    return { reflectors, queues: [...this.#queues.values()] };
  }

  #queue(kind: Kind, reconcile: Reconciler): void {
    const handler: Reconciler = async (key) => {
      try {
        return await reconcile(key);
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

  #reflect(kind: WatchedKind, env: ControllerEnv): readonly Reflector[] {
    const { metrics, namespaces } = this.#holdfast;
    const scopes = namespaces.length === 0 ? [''] : namespaces;
    const selector = `${LABELS.managedBy}=${OPERATOR_NAME}`;
    return scopes.map((namespace) => {
      const reflector = new Reflector({
        client: this.client,
        kind,
        namespace,
        ...(OWN_KINDS.has(kind) ? {} : { labelSelector: selector }),
        cache: env.caches[kind],
        log: this.log,
        observer: metrics,
      });
      reflector.onChange(routes(env, kind));
      return reflector;
    });
  }
}

/** Returns a listener that enqueues the objects to reconcile when an object of `kind` changes. */
function routes(env: ControllerEnv, kind: WatchedKind): ChangeListener {
  return (change, object, before) => {
    const key = keyOf(object);
    if (!OWN_KINDS.has(kind)) {
      const cluster = object.metadata.labels?.[LABELS.cluster];
      const namespace = object.metadata.namespace ?? '';
      if (cluster !== undefined) env.enqueue('MemoryCluster', `${namespace}/${cluster}`);
      const [kind, name = ''] = object.metadata.annotations?.[ANNOTATIONS.sentBy]?.split('/') ?? [];
      if (kind === 'Snapshot' || kind === 'MemoryCluster') {
        env.enqueue(kind, `${namespace}/${name}`);
      }
      return;
    }
    // The operator's own status updates arrive here too, and need no reconcile.
    if (change === 'set' && before !== undefined && sameIntent(object, before)) return;
    env.enqueue(kind as Kind, key);
    for (const [other, otherKey] of dependents(env, kind, object, before)) {
      env.enqueue(other, otherKey);
    }
  };
}

function sameIntent(object: KubeObject, before: KubeObject): boolean {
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
      const acls = [object, before].map((version) => stringAt(version, 'spec', 'aclName'));
      const used = [...new Set(acls)].filter((name) => name !== '');
      return [
        ...used.map((name): [Kind, string] => ['ACL', `${namespace}/${name}`]),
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
    default:
      return [];
  }
}
