/**
 * Reconciles User resources: updates their status and, when a user changes, enqueues the ACLs and clusters that use it.
 */
import type { UserStatus } from '#api/user.ts';
import { clustersOfUser, INDEX, parsed } from '#operator/controllers/context.ts';
import type { World } from '#operator/controllers/context.ts';
import { jittered } from '#kube/backoff.ts';
import { keyOf } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import { observeUser } from './observe.ts';
import { planUser } from './plan.ts';

/** Poll interval for password changes, because Secrets are not watched. */
const LOOK_AGAIN_MS = 30_000;

export class UserController {
  readonly #world: World;
  /** Each user's last evaluation result, serialized, to detect a changed password. */
  readonly #digests = new Map<string, string>();

  constructor(world: World) {
    this.#world = world;
  }

  async reconcile(key: string): Promise<number | null> {
    const { caches, applier, recorder, usersInForce } = this.#world;
    const object = caches.User.get(key);
    const acls = caches.ACL.by(INDEX.refers, key);
    if (object === undefined || object.metadata.deletionTimestamp !== undefined) {
      if (this.#digests.delete(key)) this.#tell(key, acls);
      return null;
    }
    const verdict = await observeUser(this.#world, object);
    const user = parsed('User', object);
    const { status, events } = planUser(
      {
        generation: object.metadata.generation ?? 0,
        status: user.ok ? user.value.status : (object['status'] as UserStatus | undefined),
        verdict,
        aclNames: acls.map((acl) => acl.metadata.name),
        refusals: clustersOfUser(this.#world, key).flatMap(
          (cluster) => usersInForce.get(cluster)?.refused[object.metadata.name] ?? [],
        ),
      },
      new Date().toISOString(),
    );
    const digest = JSON.stringify([verdict.setting, verdict.ready.reason]);
    if (this.#digests.get(key) !== digest) {
      this.#digests.set(key, digest);
      this.#tell(key, acls);
    }
    await applier.patchStatus(object, status);
    for (const event of events) await recorder.record(object, event);
    return jittered(LOOK_AGAIN_MS);
  }

  /** Enqueues the ACLs that report the user's state and the clusters that apply the user. */
  #tell(key: string, acls: readonly KubeObject[]): void {
    const { enqueue } = this.#world;
    for (const acl of acls) enqueue('ACL', keyOf(acl));
    for (const cluster of clustersOfUser(this.#world, key)) enqueue('MemoryCluster', cluster);
  }
}
