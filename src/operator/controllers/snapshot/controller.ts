/**
 * Reconciles one Snapshot. The result of a backup job is written to the status first, and the job is deleted only after
 * that status is read back. No result is lost and no task runs twice, even if the operator crashes.
 */
import { withDefaultPlace } from '#api/default-location.ts';
import type { MemoryCluster } from '#api/kinds.ts';
import { Couriers } from '#operator/controllers/backup-job/backup-jobs.ts';
import { CertificateStore } from '#operator/controllers/memorycluster/security/certificates.ts';
import type { OperatorConfig } from '#operator/controllers/memorycluster/observed.ts';
import { parsed } from '#operator/controllers/context.ts';
import type { World } from '#operator/controllers/context.ts';
import { isRefusal } from '#kube/errors.ts';
import type { KubeObject } from '#kube/object.ts';
import { stringAt } from '#kube/object.ts';
import { senderReference } from '#operator/resources/backup-job.ts';
import type { CourierOrder } from '#operator/resources/backup-job.ts';
import { courierName } from '#api/names.ts';
import { clusterNameOf, errandOf } from './task.ts';
import type { SnapshotErrand } from './task.ts';
import { planSnapshot } from './plan.ts';
import type { SnapshotPlan } from './plan.ts';
import type { ObservedSnapshot, Sending } from './step.ts';

const ERRANDS: readonly SnapshotErrand[] = ['backup', 'copy', 'verify', 'export', 'remove'];

export class SnapshotController {
  readonly #world: World;
  readonly #operator: OperatorConfig;
  readonly #couriers: Couriers;
  readonly #certificates: CertificateStore;

  constructor(world: World, operator: OperatorConfig) {
    this.#world = world;
    this.#operator = operator;
    this.#couriers = new Couriers(world);
    this.#certificates = new CertificateStore(world, operator.clusterDomain);
  }

  async reconcile(key: string): Promise<number | null> {
    const object = this.#world.caches.Snapshot.get(key);
    if (object === undefined) return null;
    const observed = await this.#observe(object);
    const { snapshot } = observed;
    const errand = snapshot.ok ? errandOf(snapshot.value) : null;
    const now = new Date().toISOString();
    let plan = planSnapshot(observed, now);
    if (plan.send !== null && errand !== null) {
      // The finalizer must exist before there is any backup to delete.
      if (await this.#hold(object, plan)) return null;
      const refusal = await this.#send(object, observed, errand, plan.send);
      if (refusal !== '') plan = planSnapshot({ ...observed, refusal }, now);
    }
    if (await this.#hold(object, plan)) return null;
    const { applier, recorder } = this.#world;
    await applier.patchStatus(object, plan.status);
    for (const event of plan.events) await recorder.record(object, event);
    await this.#clearUp(object, plan.dismiss ? null : errand);
    return plan.requeueAfterMs;
  }

  async #observe(object: KubeObject): Promise<ObservedSnapshot> {
    const { caches } = this.#world;
    const { namespace = '', generation = 0 } = object.metadata;
    const snapshot = parsed('Snapshot', object);
    const original = caches.Snapshot.get(`${namespace}/${stringAt(object, 'spec', 'copyOf')}`);
    const source = original === undefined ? null : parsed('Snapshot', original);
    const clusterName = snapshot.ok ? clusterNameOf(snapshot.value, source) : '';
    const cluster = caches.MemoryCluster.get(`${namespace}/${clusterName}`);
    const errand = snapshot.ok ? errandOf(snapshot.value) : null;
    return {
      generation,
      snapshot,
      cluster:
        cluster === undefined
          ? null
          : withDefaultPlace(parsed('MemoryCluster', cluster), this.#operator.backups),
      source,
      clusterDomain: this.#operator.clusterDomain,
      courier:
        errand === null
          ? { state: 'absent' }
          : (await this.#couriers.look(namespace, nameOf(object, errand))).facts,
      refusal: '',
    };
  }

  /** Writes the finalizers if they change, and returns true if so. The write triggers another reconcile. */
  async #hold({ metadata }: KubeObject, { finalizers }: SnapshotPlan): Promise<boolean> {
    if (finalizers === null) return false;
    const { name, namespace = '', uid = '', resourceVersion } = metadata;
    await this.#world.applier.patchMetadata('Snapshot', namespace, name, {
      uid,
      finalizers,
      ...(resourceVersion === undefined ? {} : { resourceVersion }),
    });
    return true;
  }

  /** Creates the backup job. Returns the API server's rejection message, or '' on success. */
  async #send(
    object: KubeObject,
    { cluster }: ObservedSnapshot,
    errand: SnapshotErrand,
    sending: Sending,
  ): Promise<string> {
    const { namespace = '' } = object.metadata;
    const of = cluster?.ok === true ? cluster.value : null;
    const visits = errand === 'backup' && of !== null ? await this.#visit(of) : null;
    const order: CourierOrder = {
      name: nameOf(object, errand),
      namespace,
      sender: senderReference('Snapshot', object.metadata),
      ...sending,
      visits,
      image: of?.spec.image || this.#operator.image || (of?.status?.effective?.image ?? ''),
      surroundings: of?.spec ?? null,
      userId: this.#operator.userId,
    };
    try {
      await this.#couriers.send(order);
      return '';
    } catch (error) {
      if (isRefusal(error)) return error.message;
      throw error;
    }
  }

  async #visit({ metadata }: MemoryCluster): Promise<CourierOrder['visits']> {
    const { name, namespace = '', uid = '' } = metadata;
    const identity = await this.#certificates.courier({ name, namespace, uid });
    if (identity === null) throw new Error(`cluster ${name} has no peer CA`);
    return { cluster: name, identity };
  }

  /**
   * Deletes the backup jobs that are no longer needed.
   *
   * @param busy the task in progress, whose job is kept
   */
  async #clearUp(object: KubeObject, busy: SnapshotErrand | null): Promise<void> {
    const { namespace = '' } = object.metadata;
    for (const errand of ERRANDS) {
      const name = nameOf(object, errand);
      if (errand === busy || !this.#couriers.isThere(namespace, name)) continue;
      await this.#couriers.dismiss(namespace, name);
    }
  }
}

function nameOf({ metadata }: KubeObject, errand: SnapshotErrand): string {
  return courierName(metadata.name, errand, metadata.uid ?? '');
}
