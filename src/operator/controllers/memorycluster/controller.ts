/**
 * Reconciles one MemoryCluster: observes, plans, acts, writes the status, and returns the delay until the next
 * reconcile.
 */
import { evictsAllKeys } from '#api/inactive.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { jittered } from '#service/retry/backoff.ts';
import { type KubeObject, keyOf } from '#kube/object.ts';
import { Warnings } from '#kube/warnings.ts';
import { BackupJobs } from '#operator/controllers/backup-job/backup-jobs.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import { wantedShards } from '#control/topology/capacity.ts';
import { act, type ActTools } from './act.ts';
import type { CommandResult, Outcome } from './act.ts';
import { CompanionObjects } from './companions/objects.ts';
import { ArchiverObserver } from './archive/archiver-observer.ts';
import { commandEvents, type CommandsRun, withCommands } from '#control/shards/commands.ts';
import { isRefusal } from '#kube/errors.ts';
import { withoutEventsOf } from './actions.ts';
import { FollowingObserver } from './following/observer.ts';
import { MemberPool } from './membership/member-pool.ts';
import { NodeReader } from './membership/nodes.ts';
import { observe } from './observe.ts';
import type { Observed, OperatorConfig } from './observed.ts';
import { plan } from './plan.ts';
import { Inventory } from './records/inventory.ts';
import { Fleet } from './rollout/fleet.ts';
import { refusedActions, currentClaims } from './safety/confirm.ts';
import { PlaceholderStore } from './scheduling/placeholder-store.ts';
import { CertificateStore } from './security/certificates.ts';
import { TokenKeyReader } from './security/token-keys.ts';
import { ApplyErrorTracker } from './status/apply-errors.ts';
import { ClusterGauges } from './status/gauges.ts';
import { PodFailureFinder } from './status/pod-failures.ts';

/** Maximum rounds in one reconcile. Each round advances a new cluster by one step without waiting for the caches. */
const ROUNDS = 4;
/** No further round starts after this time, so that the status of a large new cluster shows its progress. */
const ROUNDS_MS = 2000;
const SOON_MS = 50;

export class MemoryClusterController {
  readonly #env: ControllerEnv;
  readonly #operator: OperatorConfig;
  readonly #certificates: CertificateStore;
  readonly #members: MemberPool;
  readonly #inventory: Inventory;
  readonly #nodes: NodeReader;
  readonly #placeholders: PlaceholderStore;
  readonly #podFailures: PodFailureFinder;
  readonly #backupJobs: BackupJobs;
  readonly #archiverObserver: ArchiverObserver;
  readonly #followingObserver: FollowingObserver;
  readonly #companions: CompanionObjects;
  readonly #tokenKeys: TokenKeyReader;
  readonly #gauges: ClusterGauges;
  readonly #applyErrors = new Map<string, ApplyErrorTracker>();
  readonly #fleet = new Fleet();
  readonly #ran = new Map<string, { uid: string; commands: Map<string, CommandsRun[number]> }>();

  constructor(env: ControllerEnv, operator: OperatorConfig) {
    this.#env = env;
    this.#operator = operator;
    this.#certificates = new CertificateStore(env, operator.clusterDomain);
    this.#members = new MemberPool(
      (cluster) => this.#certificates.identity(cluster),
      (code) => env.metrics.count('member_requests_failed_total', { code }),
    );
    this.#inventory = new Inventory(env);
    this.#nodes = new NodeReader(env.client);
    this.#placeholders = new PlaceholderStore(env.client);
    this.#backupJobs = new BackupJobs(env);
    this.#archiverObserver = new ArchiverObserver(env);
    this.#followingObserver = new FollowingObserver(env, this.#members);
    this.#companions = new CompanionObjects(env, this.#certificates);
    this.#tokenKeys = new TokenKeyReader(env.client, env.tokens);
    this.#gauges = new ClusterGauges(env.metrics);
    this.#podFailures = new PodFailureFinder(new Warnings(env.client));
  }

  /** @param release is called if members are slow to respond, so that other clusters need not wait for them */
  async reconcile(key: string, release: () => void): Promise<number | null> {
    const object = this.#env.caches.MemoryCluster.get(key);
    if (object === undefined) {
      this.#forget(key);
      return null;
    }
    const ran = this.#ranFor(key, object);
    const untilMs = performance.now() + ROUNDS_MS;
    for (let round = 1; ; round++) {
      const gathered = await this.#observe(key, object, release);
      const { previous } = gathered;
      // Forget a command once the status records it. Otherwise it would be added again after newer commands push it
      // out.
      for (const { name, token } of previous?.commands ?? []) {
        if (ran.get(name)?.token === token) ran.delete(name);
      }
      const now = new Date().toISOString();
      // Do not await between here and `fleet.record`: see rollout/fleet.ts.
      const others = this.#env.caches.MemoryCluster.keys().filter((other) => other !== key);
      const observed = {
        ...gathered,
        previous: previous === undefined ? undefined : withCommands(previous, ran.values()),
        othersCalm: this.#fleet.isCalm(others),
      };
      const { actions, status, events, context, requeueAfterMs, finalizers, upgradeState } = plan(
        observed,
        now,
      );
      this.#fleet.record(key, upgradeState);
      // A finalizer must exist before the objects that it protects.
      if (finalizers !== null && (await this.#setFinalizers(observed, finalizers))) return SOON_MS;
      const outcome =
        context === null ? null : await this.#act(key, context, observed, actions, release);
      for (const result of outcome?.commands ?? []) ran.set(result.name, runOf(result, now));
      // Record the Events for actions now. The next round, or the reconcile after a conflict, may not plan these
      // actions again.
      const actionEvents = withoutEventsOf(outcome?.skipped ?? [], events).filter(
        ({ occasion }) => occasion !== undefined,
      );
      for (const event of actionEvents) await this.#env.recorder.record(object, event);
      const mayRepeat = round < ROUNDS && performance.now() < untilMs;
      if (outcome?.progressed === true && outcome.failures.length === 0 && mayRepeat) continue;
      const written = withCommands(status, ran.values());
      await this.#env.applier.patchStatus(object, written);
      const changes = events.filter(({ occasion }) => occasion === undefined);
      changes.push(...commandEvents(previous?.commands ?? [], written.commands));
      for (const event of changes) await this.#env.recorder.record(object, event);
      this.#publish(key, observed, status);
      const [failure] = outcome?.failures ?? [];
      if (failure !== undefined) throw failure;
      return outcome?.progressed === true ? SOON_MS : jittered(requeueAfterMs);
    }
  }

  /** Returns false if the write must wait. The reconcile then continues, because repairs do not depend on it. */
  async #setFinalizers(observed: Observed, finalizers: readonly string[]): Promise<boolean> {
    const env = this.#env;
    // Without its finalizers, a deleted cluster takes the claims that it owns with it.
    if ((await currentClaims({ env, inventory: this.#inventory }, observed)) === null) return false;
    try {
      await env.finalizers.setFinalizers('MemoryCluster', observed.object, finalizers);
      return true;
    } catch (error) {
      if (!isRefusal(error)) throw error;
      env.log.warn(
        { cluster: keyOf(observed.object), error: error.message },
        'API server rejected the finalizers',
      );
      return false;
    }
  }

  /** Drops the state of a cluster that is not served, so that no other cluster's upgrade waits for it. */
  exclude(key: string): void {
    this.#forget(key);
    if (this.#env.caches.MemoryCluster.get(key) !== undefined) this.#fleet.record(key, 'excluded');
  }

  /** Returns the last command of each name that this process ran for the cluster and has not yet seen in the status. */
  #ranFor(key: string, { metadata }: KubeObject): Map<string, CommandsRun[number]> {
    const uid = metadata.uid ?? '';
    const known = this.#ran.get(key);
    if (known?.uid === uid) return known.commands;
    const commands = new Map<string, CommandsRun[number]>();
    this.#ran.set(key, { uid, commands });
    return commands;
  }

  async #observe(
    key: string,
    object: KubeObject,
    release: () => void,
  ): Promise<Omit<Observed, 'othersCalm'>> {
    const tools = {
      env: this.#env,
      operator: this.#operator,
      certificates: this.#certificates,
      members: this.#members,
      inventory: this.#inventory,
      nodes: this.#nodes,
      placeholders: this.#placeholders,
      podFailures: this.#podFailures,
      archiverObserver: this.#archiverObserver,
      followingObserver: this.#followingObserver,
      tokenKeys: this.#tokenKeys,
      release,
      backupJobs: this.#backupJobs,
    };
    return observe(tools, object, this.#applyErrorsOf(key).list());
  }

  async #act(
    key: string,
    context: Parameters<typeof act>[1],
    observed: Observed,
    actions: Parameters<typeof act>[3],
    release: () => void,
  ): Promise<Outcome> {
    const tools = {
      env: this.#env,
      certificates: this.#certificates,
      members: this.#members,
      backupJobs: this.#backupJobs,
      companions: this.#companions,
      placeholders: this.#placeholders,
      applyErrors: this.#applyErrorsOf(key),
      release,
    };
    const readers = { ...tools, inventory: this.#inventory };
    const refused: ActTools['refused'] = (due, written) =>
      refusedActions(readers, observed, due, written);
    return act({ ...tools, refused }, context, observed, actions);
  }

  #applyErrorsOf(key: string): ApplyErrorTracker {
    const applyErrors = this.#applyErrors.get(key) ?? new ApplyErrorTracker();
    this.#applyErrors.set(key, applyErrors);
    return applyErrors;
  }

  /** Updates the cluster's metrics, and enqueues its ACL and Users if the applied users have changed. */
  #publish(key: string, observed: Observed, status: MemoryClusterStatus): void {
    const { appliedUsers, enqueue } = this.#env;
    const { namespace = '' } = observed.object.metadata;
    const wanted = shardsWanted(observed, status.shards.length);
    this.#gauges.publish(
      key,
      observed.object,
      status,
      observed.snapshots,
      wanted,
      observed.members,
    );
    if (status.acl === undefined) return;
    const { name: aclName, appliedRevision, desiredRevision } = status.acl;
    const userNames = (observed.settings?.users ?? []).map((user) => user.name);
    const applied = appliedRevision >= desiredRevision && observed.settings !== null;
    const before = appliedUsers.get(key);
    const refused = refusedBy(observed);
    const confirmed = (applied ? observed.settings?.users : before?.confirmed) ?? [];
    const next = { aclName, applied, userNames: admitted(observed, userNames), refused, confirmed };
    appliedUsers.set(key, next);
    if (JSON.stringify(before) !== JSON.stringify(next)) {
      enqueue('ACL', `${namespace}/${aclName}`);
      const previous = before?.confirmed?.map(({ name }) => name) ?? [];
      for (const user of [...previous, ...Object.keys({ ...before?.refused, ...refused })]) {
        enqueue('User', `${namespace}/${user}`);
      }
    }
  }

  #forget(key: string): void {
    this.#gauges.forget(key);
    this.#env.appliedUsers.delete(key);
    this.#applyErrors.delete(key);
    this.#ran.delete(key);
    this.#fleet.forget(key);
    this.#inventory.forget(key);
    this.#members.forget(key);
    this.#archiverObserver.forget(key);
    this.#followingObserver.forget(key);
    this.#companions.forget(key);
    this.#placeholders.forget(key);
    this.#podFailures.forget(key);
    this.#certificates.forget(key);
  }
}

/**
 * Returns the recommended shard count, or null if unknown. With an `allkeys-*` policy, full memory is normal and needs
 * no more shards.
 */
function shardsWanted({ cluster, members, settings }: Observed, count: number): number | null {
  const primaries = [...members.values()].flatMap(({ status }) =>
    status?.role === 'primary' && status.lease ? [status] : [],
  );
  if (!cluster.ok || count === 0 || primaries.length !== count) return null;
  return evictsAllKeys(settings?.parameters ?? {}) ? count : wantedShards(primaries);
}

/** Returns the applied users that come from User resources, without the `default` user that the operator adds. */
function admitted(observed: Observed, userNames: readonly string[]): readonly string[] {
  const { acl } = observed;
  if (acl.state !== 'found') return userNames;
  const named = new Set(acl.users.map(({ name }) => name));
  return userNames.filter((name) => name !== 'default' || named.has(name));
}

function runOf(
  { name, token, result, refusedWriteMs }: CommandResult,
  time: string,
): CommandsRun[number] {
  return { name, token, result, ...(refusedWriteMs === null ? {} : { refusedWriteMs }), time };
}

/** Returns the users that a member rejected, each with the member's error message. */
function refusedBy({ members }: Observed): Readonly<Record<string, string>> {
  return Object.fromEntries(
    [...members.values()].flatMap(({ name: member, status }) =>
      (status?.refusedUsers ?? []).map(({ name, message }) => [
        name,
        `${member} rejected ${message}`,
      ]),
    ),
  );
}
