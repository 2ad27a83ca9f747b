/**
 * Reconciles User resources: updates their status and, when a user changes, enqueues the ACLs and clusters that use it.
 */
import type { UserStatus } from '#api/user.ts';
import { jittered } from '#service/retry/backoff.ts';
import { keyOf } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import { clustersOfUser, INDEX, parsed } from '#operator/controllers/context.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import { cleanUpGatewaySecrets } from './gateway-secrets.ts';
import { observeUser } from './observe.ts';
import { planUser } from '#control/access/user-plan.ts';

/** Poll interval for password changes, because Secrets are not watched. */
const POLL_INTERVAL_MS = 30_000;
/** A new User is polled faster while its Secret is missing, because the gateway creates the Secret after the User. */
const NEW_USER_POLL_MS = 1000;
/** For the same reason, a missing Secret is not reported until the User is this old. */
const SECRET_GRACE_MS = 5000;

export class UserController {
  readonly #env: ControllerEnv;
  /** Each user's last evaluation result, serialized, to detect a changed password. */
  readonly #digests = new Map<string, string>();

  constructor(env: ControllerEnv) {
    this.#env = env;
  }

  async reconcile(key: string): Promise<number | null> {
    const { caches, applier, recorder, appliedUsers } = this.#env;
    const object = caches.User.get(key);
    const acls = caches.ACL.by(INDEX.refers, key);
    if (object === undefined || object.metadata.deletionTimestamp !== undefined) {
      if (this.#digests.delete(key)) this.#enqueueDependents(key, acls);
      return null;
    }
    const evaluation = await observeUser(this.#env, object);
    // The clocks of the operator and the API server may differ in either direction.
    const ageMs = Math.abs(Date.now() - Date.parse(object.metadata.creationTimestamp ?? ''));
    const lacksSecret = evaluation.ready.reason === 'SecretNotFound';
    if (lacksSecret && ageMs < SECRET_GRACE_MS && object['status'] === undefined) {
      return jittered(NEW_USER_POLL_MS);
    }
    const user = parsed('User', object);
    const clusters = clustersOfUser(this.#env, key).flatMap((one) => appliedUsers.get(one) ?? []);
    const { status, events } = planUser(
      {
        generation: object.metadata.generation ?? 0,
        status: user.ok ? user.value.status : (object['status'] as UserStatus | undefined),
        evaluation,
        aclNames: acls.map((acl) => acl.metadata.name),
        refusals: clusters.flatMap(({ refused }) =>
          Object.hasOwn(refused, object.metadata.name) ? refused[object.metadata.name] : [],
        ),
        confirmed: clusters.flatMap(({ confirmed = [] }) => confirmed),
      },
      new Date().toISOString(),
    );
    const digest = JSON.stringify([evaluation.setting, evaluation.ready.reason]);
    if (this.#digests.get(key) !== digest) {
      this.#digests.set(key, digest);
      this.#enqueueDependents(key, acls);
    }
    const gatewaySecrets = user.ok ? await cleanUpGatewaySecrets(this.#env, user.value) : [];
    await applier.patchStatus(
      object,
      gatewaySecrets.length === 0 ? status : { ...status, gatewaySecrets },
    );
    for (const event of events) await recorder.record(object, event);
    return jittered(lacksSecret && ageMs < POLL_INTERVAL_MS ? NEW_USER_POLL_MS : POLL_INTERVAL_MS);
  }

  /** Enqueues the ACLs that report the user's state and the clusters that apply the user. */
  #enqueueDependents(key: string, acls: readonly KubeObject[]): void {
    const { enqueue } = this.#env;
    for (const acl of acls) enqueue('ACL', keyOf(acl));
    for (const cluster of clustersOfUser(this.#env, key)) enqueue('MemoryCluster', cluster);
  }
}
