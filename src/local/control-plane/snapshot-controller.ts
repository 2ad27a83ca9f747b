/**
 * Runs the Snapshot controller in local mode, where a backup job is a child process. Every job can be repeated, so an
 * interrupted one runs again at the next start.
 */
import type { Snapshot } from '#api/kinds.ts';
import {
  reconcileSnapshot,
  type SnapshotJob,
  type SnapshotPlatform,
} from '#control/snapshot/controller.ts';
import { ENCRYPTION_KEY } from '#control/resources/encryption-key.ts';
import { KEY_CHECK_MS, keySecretOf } from '#control/snapshot/encryption-key.ts';
import type { SnapshotPlan } from '#control/snapshot/plan.ts';
import type { JobInput } from '#control/snapshot/step.ts';
import type { SnapshotTask } from '#control/snapshot/task.ts';
import type { KubeObject } from '#kube/object.ts';
import { DEFAULT_BACKUPS } from '#local/backups/location.ts';
import { asResource } from './admission.ts';
import type { ClusterController } from './cluster-controller.ts';
import { announce, type PlaneContext, readSecrets } from './context.ts';
import { originOf } from './restore.ts';
import { LocalSnapshotJob } from './snapshot-job.ts';

export interface SnapshotContext extends PlaneContext {
  readonly clusterNamed: (name: string) => ClusterController | undefined;
}

export class SnapshotController implements SnapshotPlatform {
  /** Unused, because a job gets the local addresses of the members. */
  readonly clusterDomain = '';
  readonly defaultLocation = DEFAULT_BACKUPS;
  readonly #context: SnapshotContext;
  #job: LocalSnapshotJob | null = null;
  /** The version of the object, and the keys, that need no further reconcile. */
  #idleVersion: string | undefined;

  constructor(context: SnapshotContext) {
    this.#context = context;
  }

  async reconcile(snapshot: Snapshot): Promise<void> {
    const { resourceVersion, deletionTimestamp } = snapshot.metadata;
    const secret = keySecretOf(snapshot);
    const version = `${resourceVersion} ${secret && (await this.readKeyFile('', secret))}`;
    if (version === this.#idleVersion) return;
    const delayMs = await reconcileSnapshot(this, this.#view(snapshot));
    const isIdle = delayMs === null || delayMs === KEY_CHECK_MS;
    if (isIdle && deletionTimestamp === undefined) this.#idleVersion = version;
  }

  async stop(): Promise<void> {
    await this.#job?.stop();
    this.#job = null;
  }

  find(
    kind: 'MemoryCluster' | 'Snapshot',
    _namespace: string,
    name: string,
  ): KubeObject | undefined {
    const object = this.#context.store.find(kind, name);
    return object?.kind === 'Snapshot' ? this.#view(object) : object && { ...object };
  }

  whyUnavailable(cluster: string): string {
    const source = this.#context.clusterNamed(cluster)?.backupSource ?? null;
    return source === null ? 'is not available, or its shards or members are changing' : '';
  }

  async readKeyFile(_namespace: string, name: string): Promise<string> {
    const secret = readSecrets(this.#context.store).get(name);
    return new TextDecoder().decode(secret?.data.get(ENCRYPTION_KEY));
  }

  async observeJob(object: KubeObject, task: SnapshotTask): Promise<SnapshotJob> {
    return {
      state: this.#job?.task === task ? this.#job.state : { state: 'absent' },
      start: (input) => this.#start(asResource('Snapshot', object), input),
    };
  }

  async deleteJobs(_object: KubeObject, kept: SnapshotTask | null): Promise<void> {
    if (this.#job?.task !== kept) await this.stop();
  }

  /** The store keeps every deleted Snapshot until its controller removes it. */
  async setFinalizer(object: KubeObject, isNeeded: boolean): Promise<boolean> {
    if (isNeeded || object.metadata.deletionTimestamp === undefined) return false;
    await this.stop();
    this.#context.store.remove(object);
    return true;
  }

  async report(object: KubeObject, { status, events }: SnapshotPlan): Promise<void> {
    this.#context.store.writeStatus(object, status);
    for (const event of events) {
      // In a terminal, the condition's type would make a failure look like a success.
      const { message = event.note } =
        status.conditions.find(({ reason }) => reason === event.reason) ?? {};
      announce(this.#context, object, { ...event, note: message });
    }
  }

  async #start(snapshot: Snapshot, input: JobInput): Promise<string> {
    await this.stop();
    const cluster =
      input.task.task === 'backup'
        ? this.#context.clusterNamed(snapshot.spec.clusterName)
        : undefined;
    const source = cluster?.backupSource ?? null;
    // If the cluster has begun to change since the plan, the next reconcile waits for it.
    if (input.task.task === 'backup' && source === null) return '';
    this.#job = new LocalSnapshotJob(this.#context, snapshot, input, source);
    void cluster?.holdDuring(this.#job.ended);
    return '';
  }

  /**
   * Returns a Snapshot as the controller should see it. Its deletion begins only when no restore or copy needs it. A
   * Snapshot from a manifest counts as requested once its cluster runs, because only then is the log archived.
   */
  #view(snapshot: Snapshot): KubeObject {
    const { deletionTimestamp: _, ...live } = snapshot.metadata;
    if (this.#context.store.isMirrored(snapshot)) {
      const { startedAt = '' } = this.#context.clusterNamed(snapshot.spec.clusterName) ?? {};
      const { creationTimestamp = '' } = live;
      return {
        ...snapshot,
        metadata: {
          ...live,
          creationTimestamp: startedAt > creationTimestamp ? startedAt : creationTimestamp,
        },
      };
    }
    return { ...snapshot, metadata: this.#isNeeded(snapshot) ? live : snapshot.metadata };
  }

  /** True if a restore or a copy that was requested before the deletion began still needs the backup. */
  #isNeeded({ metadata: { name, deletionTimestamp }, status }: Snapshot): boolean {
    if (deletionTimestamp === undefined || ['deleting', 'failed'].includes(status?.phase ?? ''))
      return false;
    const { store } = this.#context;
    const readers = [
      ...store.resources('MemoryCluster').filter((cluster) => originOf(cluster) === name),
      ...store
        .resources('Snapshot')
        .filter(
          ({ spec, metadata }) => spec.copyOf === name && metadata.deletionTimestamp === undefined,
        ),
    ];
    return readers.some((reader) =>
      ['pending', 'creating'].includes(reader.status?.phase ?? 'pending'),
    );
  }
}
