/**
 * The API server and the operator of local mode in one process: it stores objects in the data folder and reconciles
 * them to clusters of local processes. Each cluster and each Snapshot has its own loop, so a slow or failing object
 * delays no other.
 */
import { rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Kind, ResourceOf } from '#api/kinds.ts';
import { errorMessage } from '#kube/errors.ts';
import { DEFAULT_BACKUPS } from '#local/backups/location.ts';
import type { Endpoint } from '#local/cluster.ts';
import type { ClusterDefinition } from '#local/definition.ts';
import { sharedFiles } from '#local/files.ts';
import { lockClusters, lockFolder } from '#local/lock.ts';
import type { Manifests } from '#local/manifest/manifest.ts';
import { selfContained } from '#local/manifest/problems.ts';
import { LOOPBACK, type MemberPorts } from '#local/ports.ts';
import { TokenIssuer } from '#local/tokens.ts';
import { reconcileAccess, removeReplacedSecrets } from './access.ts';
import { asResource } from './admission.ts';
import { type ClusterContext, ClusterController } from './cluster-controller.ts';
import { type PlaneContext, subjectOf } from './context.ts';
import { FileStore, NAMESPACE } from './file-store.ts';
import { reconcileGroups } from './groups.ts';
import { checkRestored, checkStoredSettings, manifestObjects } from './manifest-objects.ts';
import { type SnapshotContext, SnapshotController } from './snapshot-controller.ts';
import { startInOrder, startOnFreePorts, type StartOptions } from './start-options.ts';

const RECONCILE_INTERVAL_MS = 200;

export interface ControlPlaneOptions extends Omit<PlaneContext, 'store'> {
  /** Read-only objects in addition to the stored ones. */
  readonly manifests?: Manifests;
  /**
   * True to run only the manifests. No objects are stored, so other such processes can share the data folder. Changes
   * that need a restart of the members wait for the next start.
   */
  readonly manifestsOnly?: boolean;
  /** The first port of new clusters; 0 for any. Defaults to their `spec.port`. */
  readonly basePort?: number | undefined;
  readonly clusterOptions?: Pick<StartOptions, 'nodeOptions' | 'bringContent' | 'restoredFrom'>;
}

interface Controller<K extends Kind> {
  reconcile(object: ResourceOf[K]): Promise<void>;
  stop?(): Promise<void>;
}

export class LocalControlPlane {
  readonly store: FileStore;
  /** The value of `spec.backups` that selects the backup folder inside the data folder. */
  readonly backups = DEFAULT_BACKUPS;
  readonly #options: ControlPlaneOptions;
  readonly #context: ClusterContext & SnapshotContext;
  readonly #tokens: TokenIssuer;
  readonly #unlocks: (() => void)[];
  readonly #lockedClusters = new Set<string>();
  /** The clusters of the manifests, in order. */
  #listed: Manifests['clusters'] = new Map();
  readonly #abort = new AbortController();
  readonly #clusters = new Map<string, ClusterController>();
  readonly #snapshots = new Map<string, SnapshotController>();
  readonly #loops = new Set<Promise<void>>();

  /** Locks the data folder and starts its clusters in the background. */
  static async open(options: ControlPlaneOptions): Promise<LocalControlPlane> {
    const { directory, manifests, manifestsOnly = false } = options;
    const unlocks = manifestsOnly ? [] : [await lockFolder(directory)];
    try {
      const { objects, jobs } = sharedFiles(directory);
      if (!manifestsOnly) rmSync(jobs, { recursive: true, force: true });
      const plane = new LocalControlPlane(
        options,
        new FileStore(manifestsOnly ? null : objects),
        unlocks,
      );
      if (manifests !== undefined) await plane.follow(manifests);
      plane.#loops.add(plane.#repeat('local mode', () => plane.#reconcile()));
      return plane;
    } catch (error) {
      for (const unlock of unlocks) unlock();
      throw error;
    }
  }

  private constructor(options: ControlPlaneOptions, store: FileStore, unlocks: (() => void)[]) {
    this.store = store;
    this.#options = options;
    this.#context = {
      ...options,
      store,
      defersRestarts: options.manifestsOnly === true,
      clusterNamed: (name) => this.#clusters.get(name),
      namespaceOf: (name) => this.#listed.get(name)?.metadata.namespace ?? NAMESPACE,
      startOptions: (definition) => this.#startOptions(definition),
    };
    this.#tokens = new TokenIssuer(options.directory);
    this.#unlocks = unlocks;
    store.onPatched = (previous) => {
      if (previous.kind === 'User') removeReplacedSecrets(store, asResource('User', previous));
    };
  }

  /**
   * Replaces the objects from manifests. Rejects and changes nothing if they are invalid, or if another process runs
   * one of their clusters.
   */
  async follow(given: Manifests): Promise<void> {
    const { directory, manifestsOnly = false } = this.#options;
    const { manifests, unrestored } = manifestsOnly
      ? selfContained(given)
      : { manifests: given, unrestored: [] };
    const objects = manifestObjects(this.store, manifests, !manifestsOnly);
    checkStoredSettings(directory, manifests);
    if (this.#options.clusterOptions?.bringContent === undefined)
      checkRestored(directory, unrestored);
    const added = [...manifests.clusters.keys()].filter((name) => !this.#lockedClusters.has(name));
    if (manifestsOnly && added.length > 0) {
      this.#unlocks.push(await lockClusters(directory, added));
      for (const name of added) this.#lockedClusters.add(name);
    }
    this.store.mirror(objects);
    this.#listed = manifests.clusters;
  }

  get directory(): string {
    return this.#context.directory;
  }

  /** Returns null if the member is not running. */
  portsOf(cluster: string, member: string): MemberPorts | null {
    return this.#clusters.get(cluster)?.members.find(({ name }) => name === member)?.ports ?? null;
  }

  metricsAddress(cluster: string, member: string): Endpoint | null {
    const ports = this.portsOf(cluster, member);
    return ports && { host: LOOPBACK, port: ports.metrics };
  }

  /** Returns the subject of a valid token from `holdfast token`, and otherwise null. */
  verifyToken(token: string, audience: string): string | null {
    return this.#tokens.verify(token, audience);
  }

  /** Stops all members and backup jobs, and releases the folder. Unfinished work continues at the next start. */
  async stop(): Promise<void> {
    this.#abort.abort();
    await Promise.all(this.#loops);
    for (const unlock of this.#unlocks) unlock();
  }

  #startOptions({ name, spec }: ClusterDefinition): StartOptions | null {
    const { manifestsOnly = false, basePort, clusterOptions } = this.#options;
    const options = manifestsOnly
      ? startInOrder(name, [...this.#listed.keys()], this.#clusters, basePort)
      : startOnFreePorts(basePort ?? spec.port);
    return options && { ...options, ...clusterOptions };
  }

  #reconcile(): 'again' {
    const context = this.#context;
    this.#startLoops(
      'MemoryCluster',
      this.#clusters,
      (name) => new ClusterController(context, name),
    );
    this.#startLoops('Snapshot', this.#snapshots, () => new SnapshotController(context));
    reconcileAccess(context, (name) => this.#clusters.get(name)?.appliedUsers ?? null);
    reconcileGroups(context);
    return 'again';
  }

  /** Starts a loop for each new object. An object waits until the loop of a predecessor with its name has ended. */
  #startLoops<K extends Kind, C extends Controller<K>>(
    kind: K,
    controllers: Map<string, C>,
    create: (name: string) => C,
  ): void {
    for (const first of this.store.resources(kind)) {
      const { name, uid } = first.metadata;
      if (controllers.has(name)) continue;
      const controller = create(name);
      controllers.set(name, controller);
      const run = async (): Promise<void> => {
        await this.#repeat(subjectOf(first), async () => {
          const object = this.store.find(kind, name);
          if (object === undefined || object.metadata.uid !== uid) return 'done';
          await controller.reconcile(object);
          return 'again';
        });
        await controller.stop?.();
        controllers.delete(name);
        this.#loops.delete(loop);
      };
      const loop = run();
      this.#loops.add(loop);
    }
  }

  /** Repeats a step until it is done or the control plane stops. A lasting error is reported once. */
  async #repeat(subject: string, step: () => 'again' | Promise<'again' | 'done'>): Promise<void> {
    const { onEvent } = this.#context;
    const { signal } = this.#abort;
    let reported = '';
    while (!signal.aborted) {
      try {
        if ((await step()) === 'done') return;
        reported = '';
      } catch (error) {
        const message = `reconcile failed and is retried: ${errorMessage(error)}`;
        if (message !== reported && !signal.aborted) onEvent?.(subject, { type: 'note', message });
        reported = message;
      }
      await sleep(RECONCILE_INTERVAL_MS);
    }
  }
}
