/** Reconciles ACL resources: updates their status, and enqueues the clusters that use an ACL when it is deleted. */
import type { AclStatus } from '#api/acl.ts';
import { INDEX, parsed } from '#operator/controllers/context.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import type { AppliedUsers } from '#control/access/acl-plan.ts';
import { observeUser } from '#operator/controllers/user/observe.ts';
import { planAcl } from '#control/access/acl-plan.ts';
import type { NamedUser } from '#control/access/acl-plan.ts';

export class AclController {
  readonly #env: ControllerEnv;

  constructor(env: ControllerEnv) {
    this.#env = env;
  }

  async reconcile(key: string): Promise<number | null> {
    const { caches, applier, recorder, enqueue, appliedUsers } = this.#env;
    const object = caches.ACL.get(key);
    const clusters = caches.MemoryCluster.by(INDEX.refers, key);
    if (object === undefined || object.metadata.deletionTimestamp !== undefined) {
      for (const { metadata } of clusters) {
        enqueue('MemoryCluster', `${metadata.namespace ?? ''}/${metadata.name}`);
      }
      return null;
    }
    const { namespace = '' } = object.metadata;
    const acl = parsed('ACL', object);
    const users = new Map<string, NamedUser>();
    for (const name of acl.ok ? acl.value.spec.userNames : []) {
      const user = caches.User.get(`${namespace}/${name}`);
      if (user === undefined) users.set(name, 'missing');
      else {
        const { ready } = await observeUser(this.#env, user);
        users.set(name, ready.status === 'True' ? 'ready' : { reason: ready.message });
      }
    }
    const applied = new Map<string, AppliedUsers | null>();
    for (const { metadata } of clusters) {
      const appliedToCluster = appliedUsers.get(`${namespace}/${metadata.name}`);
      applied.set(
        metadata.name,
        appliedToCluster?.aclName === object.metadata.name ? appliedToCluster : null,
      );
    }
    const { status, events } = planAcl(
      {
        generation: object.metadata.generation ?? 0,
        acl,
        status: acl.ok ? acl.value.status : (object['status'] as AclStatus | undefined),
        users,
        clusters: applied,
      },
      new Date().toISOString(),
    );
    await applier.patchStatus(object, status);
    for (const event of events) await recorder.record(object, event);
    return null;
  }
}
