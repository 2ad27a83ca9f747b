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
import { sharedFiles } from '#local/files.ts';
import { lockFolder } from '#local/lock.ts';
import type { Manifests } from '#local/manifest/manifest.ts';
import { LOOPBACK, type MemberPorts } from '#local/ports.ts';
import { TokenIssuer } from '#local/tokens.ts';
import { reconcileAccess, removeReplacedSecrets } from './access.ts';
import { asResource } from './admission.ts';
import { ClusterController } from './cluster-controller.ts';
import { type PlaneContext, subjectOf } from './context.ts';
import { FileStore } from './file-store.ts';
import { reconcileGroups } from './groups.ts';
import { mirrorManifests } from './manifest-objects.ts';
import { type SnapshotContext, SnapshotController } from './snapshot-controller.ts';

const RECONCILE_INTERVAL_MS = 200;

export interface ControlPlaneOptions extends Omit<PlaneContext, 'store'> {
  /** Read-only objects in addition to the stored ones. */
  readonly manifests?: Manifests;
}

interface Controller<K extends Kind> {
  reconcile(object: ResourceOf[K]): Promise<void>;
  stop?(): Promise<void>;
}

export class LocalControlPlane {
  readonly store: FileStore;
  /** The value of `spec.backups` that selects the backup folder inside the data folder. */
  readonly backups = DEFAULT_BACKUPS;
  readonly #context: SnapshotContext;
  readonly #tokens: TokenIssuer;
  readonly #unlock: () => void;
  readonly #abort = new AbortController();
  readonly #clusters = new Map<string, ClusterController>();
  readonly #snapshots = new Map<string, SnapshotController>();
  readonly #loops = new Set<Promise<void>>();

  /** Locks the data folder and starts its clusters in the background. */
  static async open({ manifests, ...options }: ControlPlaneOptions): Promise<LocalControlPlane> {
    const unlock = await lockFolder(options.directory);
    try {
      const { objects, jobs } = sharedFiles(options.directory);
      rmSync(jobs, { recursive: true, force: true });
      const store = new FileStore(objects);
      if (manifests !== undefined) mirrorManifests(store, manifests);
      return new LocalControlPlane({ ...options, store }, unlock);
    } catch (error) {
      unlock();
      throw error;
    }
  }

  private constructor(context: PlaneContext, unlock: () => void) {
    this.store = context.store;
    this.#context = {
      ...context,
      signal: this.#abort.signal,
      clusterNamed: (name) => this.#clusters.get(name),
    };
    this.#tokens = new TokenIssuer(context.directory);
    this.#unlock = unlock;
    this.store.onPatched = (previous) => {
      if (previous.kind === 'User') removeReplacedSecrets(this.store, asResource('User', previous));
    };
    this.#loops.add(this.#repeat('local mode', () => this.#reconcile()));
  }

  /** Replaces the objects from manifests. Throws a ManifestError and changes nothing if they are invalid. */
  follow(manifests: Manifests): void {
    mirrorManifests(this.store, manifests);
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
    this.#unlock();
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
    const { signal, onEvent } = this.#context;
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
