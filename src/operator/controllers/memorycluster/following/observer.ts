/** Observes the replicator and the shard states of each following cluster. Other clusters cause no requests. */
import type { NodeClient } from '#clients/admin/client.ts';
import { NodeClientError } from '#clients/admin/errors.ts';
import { companionName, METRICS_PORT } from '#api/names.ts';
import { errorMessage } from '#kube/errors.ts';
import { keyOf, splitKey, stringAt } from '#kube/object.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import { newCommands } from '#control/shards/commands.ts';
import { isCompanionDeployed } from '#operator/controllers/memorycluster/companions/inputs.ts';
import {
  CompanionObserver,
  companionPod,
} from '#operator/controllers/memorycluster/companions/observer.ts';
import type { MemberPool } from '#operator/controllers/memorycluster/membership/member-pool.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { REFERENCED_SECRET_MS, secretText } from '#operator/controllers/secrets.ts';
import { SPOOL_KEY_FILE } from '#control/resources/companion.ts';
import { isUnpromoted, NOTHING_OBSERVED } from '#control/topology/following/inputs.ts';
import type { ObservedFollowing } from '#control/topology/following/inputs.ts';
import { cutoverStep } from '#control/topology/following/requests.ts';
import type { CutoverStep } from '#protocol/replicator/status.ts';
import { parseMemberName } from '#control/topology/members.ts';
import { primaryOf } from '#control/topology/shard.ts';
import type { CutoverCheck, ReplicatorStatus } from '#protocol/replicator/status.ts';
import { requestCutover, requestReplicatorStatus } from '#clients/companion/replicator.ts';

export type FollowedCluster = Pick<
  Observed,
  'cluster' | 'live' | 'object' | 'previous' | 'members'
>;

export class FollowingObserver {
  readonly #env: ControllerEnv;
  readonly #members: MemberPool;
  readonly #replicators: CompanionObserver<ReplicatorStatus>;

  constructor(env: ControllerEnv, members: MemberPool) {
    this.#env = env;
    this.#members = members;
    this.#replicators = new CompanionObserver(
      env,
      'replicator',
      (host) => requestReplicatorStatus(host, METRICS_PORT),
      () => performance.now(),
    );
  }

  /** @param release is called before a cutover step, which may take seconds, so that other clusters need not wait */
  async observe(observed: FollowedCluster, release: () => void): Promise<ObservedFollowing> {
    const { cluster, previous } = observed;
    const key = keyOf(observed.object);
    if (!cluster.ok || !mayFollow(observed)) {
      this.forget(key);
      return NOTHING_OBSERVED;
    }
    const isExpected = isCompanionDeployed(observed, 'replicator') && !cluster.value.spec.suspend;
    const isRedisSource = cluster.value.spec.follow?.redis !== undefined;
    const step = cutoverStep(previous?.follow, newCommands(observed), isRedisSource);
    if (step !== null) release();
    // The status is read afterwards, so that it reports the fence.
    const cutover = step && (await this.#runCutoverStep(key, previous?.clusterId, step));
    const [{ status, problem }, states, fills] = await Promise.all([
      this.#replicators.observe(key, previous?.clusterId, isExpected),
      this.#askPrimaries(key, observed, (client) => client.following()),
      cutover?.result === 'ready'
        ? this.#askPrimaries(key, observed, (client) => client.status())
        : null,
    ]);
    return { replicator: status, problem, states, cutover, ...(fills && { fills }) };
  }

  forget(key: string): void {
    this.#replicators.forget(key);
  }

  async #askPrimaries<T>(
    key: string,
    { members }: FollowedCluster,
    ask: (client: NodeClient) => Promise<T>,
  ): Promise<ReadonlyMap<string, T>> {
    const shards = Map.groupBy(members.values(), ({ name }) => parseMemberName(name)?.shard ?? '');
    const reads = [...shards].map(async ([shard, ofShard]) => {
      const client = this.#members.client(key, primaryOf(ofShard)?.name ?? '');
      try {
        return client === null ? [] : [[shard, await ask(client)] as const];
      } catch (error) {
        if (error instanceof NodeClientError) return [];
        throw error;
      }
    });
    return new Map((await Promise.all(reads)).flat());
  }

  async #runCutoverStep(
    key: string,
    clusterId: string | undefined,
    step: CutoverStep,
  ): Promise<CutoverCheck | null> {
    const host = stringAt(companionPod(this.#env, 'replicator', key), 'status', 'podIP');
    if (host === '') return null;
    try {
      const spoolKey = step === 'check' ? '' : await this.#spoolKeyOf(key);
      const check = await requestCutover(host, METRICS_PORT, step, spoolKey);
      return check?.clusterId === clusterId ? check : null;
    } catch (error) {
      this.#env.log.debug({ cluster: key, error: errorMessage(error) }, 'cutover check failed');
      return null;
    }
  }

  async #spoolKeyOf(key: string): Promise<string> {
    const { namespace, name } = splitKey(key);
    const secretName = companionName(name, 'replicator');
    const secret = await this.#env.secrets.read(namespace, secretName, REFERENCED_SECRET_MS);
    return secretText(secret, SPOOL_KEY_FILE);
  }
}

/** The members count too, because the status may be lost or outdated. */
function mayFollow({ previous, members }: FollowedCluster): boolean {
  const known = previous?.follow?.epoch ?? 0;
  const states = [...members.values()].flatMap(({ status }) => status?.following ?? []);
  return (
    isUnpromoted(previous?.follow) ||
    states.some(({ epoch, isFollowing }) => isFollowing || epoch > known)
  );
}
