/** Kubernetes helpers for the e2e tests: create namespaces, apply manifests, read objects and wait for conditions. */
import type { MemoryCluster } from '#api/kinds.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { eventually } from '#base/testing/eventually.ts';
import { listResources, readResource } from './read.ts';
import { kubectl, run } from './shell.ts';

export const API = 'holdfast.dev/v1alpha1';

export const DEFAULT_DENY = {
  apiVersion: 'networking.k8s.io/v1',
  kind: 'NetworkPolicy',
  metadata: { name: 'default-deny' },
  spec: { podSelector: {}, policyTypes: ['Ingress', 'Egress'] },
};

/** An object as kubectl prints it. */
export interface KubeObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly uid: string;
    readonly resourceVersion: string;
    readonly labels?: Readonly<Record<string, string>>;
  };
  readonly spec?: Readonly<Record<string, unknown>>;
  readonly status?: Readonly<Record<string, unknown>>;
}

/** A namespace for one test, with the Pod Security level `restricted`. `drop` deletes it with all its contents. */
export class Namespace {
  readonly name: string;

  private constructor(name: string) {
    this.name = name;
  }

  static async create(name: string): Promise<Namespace> {
    await kubectl(['delete', 'namespace', name, '--ignore-not-found', '--wait']);
    await kubectl(['apply', '-f', '-'], {
      input: JSON.stringify({
        apiVersion: 'v1',
        kind: 'Namespace',
        metadata: {
          name,
          labels: {
            'holdfast.dev/e2e': '',
            'pod-security.kubernetes.io/enforce': 'restricted',
            'pod-security.kubernetes.io/warn': 'restricted',
          },
        },
      }),
    });
    return new Namespace(name);
  }

  /** Starts the deletion without waiting for it. `create` with the same name and the final teardown do wait. */
  async drop(): Promise<void> {
    if (process.env['E2E_KEEP'] !== undefined) return;
    await unprotect(this.name);
    await kubectl(['delete', 'namespace', this.name, '--ignore-not-found', '--wait=false']);
  }

  kubectl(...words: string[]): Promise<string> {
    return kubectl(['-n', this.name, ...words]);
  }

  /** Applies the objects and returns kubectl's output. */
  async apply(...objects: readonly object[]): Promise<string> {
    const list = { apiVersion: 'v1', kind: 'List', items: objects };
    return kubectl(['-n', this.name, 'apply', '-f', '-'], { input: JSON.stringify(list) });
  }

  applyFile(path: string): Promise<string> {
    return this.kubectl('apply', '-f', path);
  }

  async get<T = KubeObject>(kind: string, name: string): Promise<T> {
    return readResource(kind, this.name, name);
  }

  async list<T = KubeObject>(kind: string, selector = ''): Promise<readonly T[]> {
    return listResources(kind, this.name, selector);
  }

  async cluster(name: string): Promise<MemoryCluster & { readonly status: MemoryClusterStatus }> {
    return readResource('memorycluster', this.name, name);
  }

  /** Waits for a condition on a Holdfast resource, and returns the elapsed milliseconds. */
  async waitFor(
    kind: string,
    name: string,
    condition: { readonly type: string; readonly status: string; readonly reason?: string },
    timeoutMs = 120_000,
  ): Promise<number> {
    const startedMs = performance.now();
    await eventually(`${kind} ${name}: ${JSON.stringify(condition)}`, timeoutMs, async () => {
      const object = await readResource<MemoryCluster>(kind, this.name, name);
      const found = object.status?.conditions.find(({ type }) => type === condition.type);
      const current = object.status?.observedGeneration === object.metadata.generation;
      const matches =
        found?.status === condition.status &&
        (condition.reason === undefined || found.reason === condition.reason);
      if (current && matches) return true;
      throw new Error(JSON.stringify(found ?? object.status ?? 'no status'));
    });
    return Math.round(performance.now() - startedMs);
  }

  ready(cluster: string, timeoutMs = 180_000): Promise<number> {
    return this.waitFor('memorycluster', cluster, { type: 'Ready', status: 'True' }, timeoutMs);
  }

  /** Waits until every shard is available, the users are applied and no change is in progress. */
  async settled(cluster: string, timeoutMs = 240_000): Promise<void> {
    await eventually(`${cluster} is settled`, timeoutMs, async () => {
      const { metadata, status } = await this.cluster(cluster);
      if (status.observedGeneration !== metadata.generation) return undefined;
      const open = status.conditions.filter(
        ({ type, status }) =>
          (type === 'Reconciling' && status === 'True') ||
          (['Ready', 'ACLSynced', 'MembersReachable'].includes(type) && status !== 'True'),
      );
      const waiting = status.shards.filter(({ state }) => state !== 'available');
      if (open.length === 0 && waiting.length === 0) return true;
      const stalled = status.conditions.find(({ type }) => type === 'Stalled');
      throw new Error(JSON.stringify({ stalled, open, waiting }));
    });
  }

  /** Waits for an Event with each reason. The operator records an Event after it has written the status. */
  async waitForEvents(kind: string, name: string, ...reasons: readonly string[]): Promise<void> {
    await eventually(`${kind} ${name} has the Events ${reasons.join(', ')}`, 30_000, async () => {
      const found = await this.eventReasons(kind, name);
      if (reasons.every((reason) => found.includes(reason))) return true;
      throw new Error(`found only [${found.join(', ')}]`);
    });
  }

  /** Returns the Warning Events that the operator has recorded in this namespace so far. */
  async warnings(): Promise<readonly string[]> {
    const selector = `type=Warning,involvedObject.apiVersion=${API}`;
    const path =
      'jsonpath={range .items[*]}{.involvedObject.name} {.reason}: {.message}{"\\n"}{end}';
    const found = await this.kubectl('get', 'events', '--field-selector', selector, '-o', path);
    return found.split('\n').filter((line) => line !== '');
  }

  /** Returns the reasons of the Events that an object has so far. */
  async eventReasons(kind: string, name: string): Promise<readonly string[]> {
    const selector = `involvedObject.kind=${kind},involvedObject.name=${name}`;
    const path = 'jsonpath={range .items[*]}{.reason}{"\\n"}{end}';
    const found = await this.kubectl('get', 'events', '--field-selector', selector, '-o', path);
    return found.split('\n').filter((reason) => reason !== '');
  }
}

/** Clears deletion protection and final snapshots of all clusters in a namespace, and waits until admission allows the deletion. */
export async function unprotect(namespace: string): Promise<void> {
  const path =
    'jsonpath={.items[?(@.spec.deletionProtection==true)].metadata.name} {.items[?(@.spec.finalSnapshotName)].metadata.name}';
  const found = await kubectl(['-n', namespace, 'get', 'memoryclusters', '-o', path]);
  const names = [...new Set(found.match(/\S+/g))];
  if (names.length === 0) return;
  const patch = JSON.stringify({ spec: { deletionProtection: false, finalSnapshotName: null } });
  await kubectl([
    '-n',
    namespace,
    'patch',
    'memoryclusters',
    ...names,
    '--type=merge',
    '-p',
    patch,
  ]);
  await eventually(`${namespace} can be deleted`, 30_000, () =>
    kubectl(['delete', 'namespace', namespace, '--ignore-not-found', '--dry-run=server']),
  );
}

/** The cluster has open access unless `spec` has `aclName`. With `aclName: undefined`, the manifest omits the field. */
export function memoryCluster(name: string, spec: object): object {
  return {
    apiVersion: API,
    kind: 'MemoryCluster',
    metadata: { name },
    spec: { aclName: 'open-access', ...spec },
  };
}

export function secret(name: string, data: Readonly<Record<string, string>>): object {
  return { apiVersion: 'v1', kind: 'Secret', metadata: { name }, stringData: data };
}

export function user(name: string, accessString: string, passwords: readonly string[]): object {
  const authenticationMode = {
    type: 'password',
    passwords: passwords.map((name) => ({ name, key: 'password' })),
  };
  return {
    apiVersion: API,
    kind: 'User',
    metadata: { name },
    spec: { accessString, authenticationMode },
  };
}

export function acl(name: string, userNames: readonly string[]): object {
  return { apiVersion: API, kind: 'ACL', metadata: { name }, spec: { userNames } };
}

/** Runs helm. */
export function helm(...words: string[]): Promise<string> {
  return run('helm', words);
}
