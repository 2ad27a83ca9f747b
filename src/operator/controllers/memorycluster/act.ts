/**
 * Executes the actions of a MemoryCluster plan in the phases that actions.ts defines, so that, for example,
 * certificates exist before StatefulSets. Actions within a phase run concurrently.
 *
 * If the API server rejects an object, only the actions that depend on that object are skipped. A write conflict or a
 * failed request to a member is left to the next reconcile. Any other failure, such as a lost connection to the API
 * server, skips the later phases, and the next reconcile plans again.
 */
import { NodeClientError } from '#clients/admin/errors.ts';
import { surveySlots } from '#clients/admin/slot-survey.ts';
import {
  ANNOTATIONS,
  connectionSecretName,
  LABELS,
  peerTlsSecretName,
  restoreJobName,
} from '#api/names.ts';
import { ownedBy } from '#kube/apply.ts';
import type { OwnershipTest } from '#kube/apply.ts';
import {
  errorCode,
  errorMessage,
  isConflict,
  isNotFound,
  isRefusal,
  LeftoverError,
  NameTakenError,
} from '#kube/errors.ts';
import type { KindName } from '#kube/kinds.ts';
import type { KubeObject } from '#kube/object.ts';
import type { BackupJobs } from '#operator/controllers/backup-job/backup-jobs.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import { forEachLimited, isSlow } from '#service/concurrency/concurrency.ts';
import { podSettings, senderReference } from '#control/resources/backup-job.ts';
import type { ClusterContext, Manifest } from '#control/resources/manifest.ts';
import type { CommandRun } from '#control/shards/actions.ts';
import { resultText } from '#control/shards/commands.ts';
import { sendAction } from '#control/shards/send.ts';
import { divide } from '#control/topology/assignment/slot-assignment.ts';
import type { Action, CertificateAction, MemberRequest, RetireRecordedShard } from './actions.ts';
import { phaseOf } from './actions.ts';
import type { CompanionObjects } from './companions/objects.ts';
import { needsOf, objectOf } from './dependencies.ts';
import { memberListOf } from './membership/member-list.ts';
import { type MemberPool, SLOW_MEMBER_MS } from './membership/member-pool.ts';
import type { Observed } from './observed.ts';
import { assignmentConfigMap } from './resharding/slot-assignment.ts';
import type { PlaceholderStore } from './scheduling/placeholder-store.ts';
import type { CertificateHolders, CertificateStore } from './security/certificates.ts';
import { passwordsSecret } from './security/password-secret.ts';
import { certificateAddresses } from './security/service-addresses.ts';
import { settingsSecret } from './security/settings-secret.ts';
import type { ApplyErrorTracker } from './status/apply-errors.ts';

export interface ActTools {
  readonly env: ControllerEnv;
  readonly certificates: CertificateStore;
  readonly members: MemberPool;
  readonly backupJobs: BackupJobs;
  readonly companions: CompanionObjects;
  readonly placeholders: PlaceholderStore;
  /** Returns the actions that the safety gate refuses on current evidence; see safety/confirm.ts. */
  readonly refused: (
    actions: readonly Action[],
    written: ReadonlySet<string>,
  ) => Promise<readonly Action[]>;
  /** This cluster's apply errors, kept between reconciles. */
  readonly applyErrors: ApplyErrorTracker;
  /** Lets the reconcile of another cluster start while this one waits for members. */
  readonly release: () => void;
}

/** Maximum number of concurrent actions. Each holds a connection and keeps its object in memory. */
const MAX_CONCURRENCY = 50;

/** Actions whose target object may be deleted by another party at any time. */
const MAY_TARGET_DELETED_OBJECT: ReadonlySet<Action['type']> = new Set([
  'repair-metadata',
  'label-pod',
  'refresh-pod',
  'restart-pod',
  'delete-snapshot',
  'verify-snapshot',
  'mark-retired',
  'delete-unbound-claim',
]);

/** The result of a command that was requested by annotation. */
export interface CommandResult extends CommandRun {
  readonly result: string;
  readonly refusedWriteMs: number | null;
}

export interface Outcome {
  /** True if an action unblocked the next step, so the controller should reconcile again immediately. */
  readonly progressed: boolean;
  readonly commands: readonly CommandResult[];
  /** The actions that did not run, because they were unsafe or depended on a failed one. */
  readonly skipped: readonly Action[];
  /** Unexpected errors. The controller throws the first one after it has written the status. */
  readonly failures: readonly Error[];
}

export async function act(
  tools: ActTools,
  context: ClusterContext,
  observed: Observed,
  actions: readonly Action[],
): Promise<Outcome> {
  const run = new Run(tools, context, observed);
  tools.applyErrors.keepOnly(new Set(actions.map((action) => objectOf(action, context.name))));
  if (!actions.some(({ type }) => type === 'create-placeholders')) {
    tools.placeholders.forget(`${context.namespace}/${context.name}`);
  }
  for (const [, phase] of Map.groupBy(actions, phaseOf)) {
    await run.attemptAll(phase);
    if (run.failures.length > 0) break;
  }
  return run;
}

class Run implements Outcome {
  progressed = false;
  readonly commands: CommandResult[] = [];
  readonly skipped: Action[] = [];
  readonly failures: Error[] = [];
  readonly #tools: ActTools;
  readonly #context: ClusterContext;
  readonly #observed: Observed;
  readonly #key: string;
  /** Objects that were not written as planned, by `Kind/name`. The value is true if the object exists. */
  readonly #unwritten = new Map<string, boolean>();
  /** The objects that this run has created or retired. */
  readonly #written = new Set<string>();
  /** Computed once, because each member may need a certificate. */
  #holders: CertificateHolders | undefined;

  constructor(tools: ActTools, context: ClusterContext, observed: Observed) {
    this.#tools = tools;
    this.#context = context;
    this.#observed = observed;
    this.#key = `${context.namespace}/${context.name}`;
  }

  async attemptAll(phase: readonly Action[]): Promise<void> {
    const { applyErrors, refused } = this.#tools;
    const due = phase.filter((action) => {
      const object = objectOf(action, this.#context.name);
      return (
        !this.#isBlocked(action) &&
        (object === '' || applyErrors.isDue(object, () => JSON.stringify(action)))
      );
    });
    const allowed = new Set(due).difference(new Set(await refused(due, this.#written)));
    await forEachLimited(phase, MAX_CONCURRENCY, async (action) => {
      const object = objectOf(action, this.#context.name);
      if (!allowed.has(action)) this.skipped.push(action);
      else if (await this.#attempt(action, object)) return;
      this.#unwritten.set(object, this.#exists(action, object));
    });
  }

  async #attempt(action: Action, object: string): Promise<boolean> {
    try {
      await this.#do(action);
    } catch (error) {
      this.#handleError(error, action, object, JSON.stringify(action));
      return false;
    }
    this.#tools.applyErrors.clear(object);
    if (action.type === 'mark-retired' || !this.#observed.live.has(object))
      this.#written.add(object);
    return true;
  }

  #isBlocked(action: Action): boolean {
    return needsOf(action, this.#context).some(({ object, state }) => {
      const exists = this.#unwritten.get(object);
      return exists === false || (exists === true && state === 'written');
    });
  }

  #exists(action: Action, object: string): boolean {
    if (action.type === 'issue') return action.why !== 'Missing' && action.why !== 'Unreadable';
    if (action.type === 'change-signer') return this.#observed.certificates.shown !== null;
    const live = this.#observed.live.get(object);
    return live !== undefined && this.#ours(live.kind)(live);
  }

  #handleError(error: unknown, action: Action, object: string, form: string): void {
    const { log } = this.#tools.env;
    const message = errorMessage(error);
    const fields = { cluster: this.#key, action: action.type, object, code: errorCode(error) };
    const isStale = isConflict(error) || error instanceof LeftoverError;
    const isGone = isNotFound(error) && MAY_TARGET_DELETED_OBJECT.has(action.type);
    if (isStale || isGone || error instanceof NodeClientError) {
      // The state changed after planning, or a member refused or did not respond. The next reconcile handles it.
      log.debug({ ...fields, error: message }, 'action not completed');
    } else if (error instanceof NameTakenError) {
      this.#tools.applyErrors.record({ reason: 'NameTaken', object, message }, form, false);
    } else if (isRefusal(error)) {
      log.warn({ ...fields, error: message }, 'API server rejected object');
      // An overloaded server or a webhook may return 500 once. An impossible eviction returns 500 every time.
      const mayBeTransient = error.status === 500;
      this.#tools.applyErrors.record({ reason: 'Refused', object, message }, form, mayBeTransient);
    } else {
      log.warn({ ...fields, error: message }, 'action failed');
      this.failures.push(error instanceof Error ? error : new Error(message));
    }
  }

  async #do(action: Action): Promise<void> {
    const { env } = this.#tools;
    const { namespace } = this.#context;
    switch (action.type) {
      case 'make-ca':
      case 'keep-ca':
      case 'rotate-ca':
      case 'issue':
      case 'change-signer':
      case 'request-certificate':
      case 'withdraw-certificate':
        await this.#certify(action);
        return;
      case 'refresh-pod':
        await env.applier.patchMetadata('Pod', namespace, action.pod, {
          uid: action.uid,
          annotations: { [ANNOTATIONS.certificates]: action.version },
        });
        return;
      case 'store-settings':
        await this.#apply(settingsSecret(this.#context, action.settings));
        this.progressed = true;
        return;
      case 'store-passwords':
        await this.#deleteConnectionSecrets(action.removed);
        await this.#apply(passwordsSecret(this.#context, action.passwords));
        this.progressed = true;
        return;
      case 'apply':
        await this.#apply(action.manifest, action.readsFirst);
        return;
      case 'create':
        await env.client.create(action.manifest, 'holdfast-operator');
        env.log.info({ cluster: this.#key, name: action.manifest.metadata.name }, 'object created');
        this.progressed = true;
        return;
      case 'repair-metadata':
        await env.applier.repairMetadata(action.object);
        return;
      case 'create-placeholders':
        await this.#tools.placeholders.create(this.#context, action.requests);
        return;
      case 'delete-unbound-claim':
        await env.client.deleteUnchanged(action.claim);
        return;
      case 'label-pod':
        await env.applier.patchMetadata('Pod', namespace, action.pod, {
          uid: action.uid,
          labels: { [LABELS.role]: action.role },
        });
        return;
      case 'start-backup-job':
        await this.#startBackupJob(action.jobRequest);
        return;
      case 'repair-backup-job':
        await this.#tools.backupJobs.repair(namespace, action.repair);
        return;
      case 'delete-backup-job':
        await this.#tools.backupJobs.delete(namespace, restoreJobName(this.#context));
        return;
      case 'apply-archiver':
      case 'apply-replicator':
        await this.#tools.companions.apply(this.#context, action);
        return;
      case 'delete-archiver':
        await this.#tools.companions.delete(this.#context, 'archiver');
        return;
      case 'stop-replicator':
        await this.#tools.companions.stop(this.#context, 'replicator');
        return;
      case 'delete-replicator':
        await this.#tools.companions.delete(this.#context, 'replicator');
        return;
      case 'delete-snapshot':
        await env.client.delete('Snapshot', namespace, action.name, action.uid);
        return;
      case 'verify-snapshot':
        await env.applier.patchSpec('Snapshot', namespace, action, { verify: true });
        return;
      case 'divide-slots':
        await this.#assignSlots(action);
        return;
      case 'restart-pod':
        await this.#restart(action);
        return;
      case 'mark-retired':
        await env.applier.patchMetadata(action.kind, namespace, action.name, {
          uid: action.uid,
          labels: { [LABELS.retired]: action.state },
          ...(action.annotations && { annotations: action.annotations }),
        });
        return;
      case 'remove-object':
        await exists(env.client.delete(action.kind, namespace, action.name, action.uid));
        return;
      case 'remove-member':
        await this.#remove(action);
        return;
      default:
        await this.#sendToMember(action);
    }
  }

  /** The Secret of the user `default` stays, and only loses its password. */
  async #deleteConnectionSecrets(users: readonly string[]): Promise<void> {
    const { client, secrets } = this.#tools.env;
    const { name: cluster, namespace, uid } = this.#context;
    for (const user of users.filter((one) => one !== 'default')) {
      const name = connectionSecretName(cluster, user);
      const secret = await secrets.readOwned(namespace, name, uid);
      secrets.forget(namespace, name);
      if (secret !== null)
        await exists(client.delete('Secret', namespace, name, secret.metadata.uid ?? ''));
    }
  }

  async #sendToMember(action: MemberRequest): Promise<void> {
    const { members, env } = this.#tools;
    const { type, member } = action;
    const client = members.client(this.#key, member);
    if (client === null) return;
    const sent = sendAction(client, action);
    if (await isSlow(sent, SLOW_MEMBER_MS)) this.#tools.release();
    const { refusal, refusedWriteMs } = await sent;
    if ('command' in action && action.command !== null) {
      this.commands.push({ ...action.command, result: resultText(refusal), refusedWriteMs });
    }
    if (action.type === 'put-peers') members.recordPeersSent(this.#key, member, action.hash);
    else if (action.type === 'retire-shard') await this.#markRetired(action);
    else if (type !== 'put-moves') this.progressed = true;
    const fields = { cluster: this.#key, member };
    if (type === 'switchover') env.log.info({ ...fields, refusedWriteMs }, 'switchover completed');
    const what = membershipText(action, refusal);
    if (what !== '') env.log.info({ ...fields, what }, 'membership step');
  }

  async #markRetired({ record, uid, waitsSince }: RetireRecordedShard): Promise<void> {
    const { applier, log } = this.#tools.env;
    const mark =
      waitsSince === undefined
        ? { labels: { [LABELS.retired]: 'true' } }
        : { annotations: { [ANNOTATIONS.retiredAt]: waitsSince } };
    await applier.patchMetadata('ConfigMap', this.#context.namespace, record, { uid, ...mark });
    if (waitsSince === undefined) log.info({ cluster: this.#key, record }, 'shard retired');
  }

  async #certify(action: CertificateAction): Promise<void> {
    this.#holders ??= holdersOf(this.#observed);
    await this.#tools.certificates.perform(this.#context, action, this.#holders);
    if (action.type !== 'keep-ca' && action.type !== 'request-certificate') this.progressed = true;
  }

  async #apply(manifest: Manifest, readsFirst = false): Promise<void> {
    const { applier, secrets } = this.#tools.env;
    const { namespace, name } = manifest.metadata;
    const object: KubeObject = manifest;
    if (manifest.kind !== 'Secret') {
      const live = readsFirst ? undefined : this.#observed.live.get(`${manifest.kind}/${name}`);
      // A write that is based on an old version of a claim could give it back an owner that Kubernetes has removed.
      const resourceVersion =
        manifest.kind === 'PersistentVolumeClaim' ? live?.metadata.resourceVersion : undefined;
      const body =
        resourceVersion === undefined
          ? object
          : { ...object, metadata: { ...object.metadata, resourceVersion } };
      const { outcome } = await applier.apply(body, live, this.#ours(manifest.kind));
      if (outcome === 'created') this.progressed = true;
      return;
    }
    const ours = await secrets.readOwned(namespace, name, this.#context.uid);
    const live = ours ?? (await secrets.read(namespace, name, 0)) ?? undefined;
    const written = await applier
      .apply(object, live, ownedBy(this.#context.uid))
      .catch((error: unknown) => {
        // The Secret may have been deleted, or written although the reply was lost.
        secrets.forget(namespace, name);
        throw error;
      });
    if (written.outcome !== 'unchanged') secrets.wrote(written.object);
  }

  /** Claims may outlive their cluster, so their ownership is decided by the cluster ID. */
  #ours(kind: string): OwnershipTest {
    if (kind !== 'PersistentVolumeClaim') return ownedBy(this.#context.uid);
    const id = this.#observed.certificates.peerCa?.clusterId;
    return ({ metadata }) =>
      metadata.labels?.[LABELS.cluster] === this.#context.name &&
      metadata.annotations?.[ANNOTATIONS.clusterId] === id;
  }

  async #startBackupJob(
    jobRequest: Extract<Action, { type: 'start-backup-job' }>['jobRequest'],
  ): Promise<void> {
    const { certificates, backupJobs } = this.#tools;
    const { name, namespace, uid, spec, userId } = this.#context;
    const identity = await certificates.backupJobIdentity({ name, namespace, uid });
    if (identity === null) return;
    await backupJobs.create({
      ...jobRequest,
      name: restoreJobName(this.#context),
      namespace,
      sender: senderReference('MemoryCluster', { name, uid }),
      visits: jobRequest.task.task === 'restore' ? { cluster: name, identity } : null,
      image: spec.image || this.#observed.operator.image,
      settings: podSettings(spec),
      userId,
    });
  }

  async #remove(action: Extract<Action, { type: 'remove-member' }>): Promise<void> {
    const { client, log, secrets } = this.#tools.env;
    const { namespace, name, uid } = this.#context;
    const { member } = action;
    const gone = async (
      kind: KindName,
      object: string,
      objectUid: string,
      policy?: 'Foreground',
    ): Promise<void> => {
      await exists(client.delete(kind, namespace, object, objectUid, policy));
    };
    for (const object of action.objects) await gone(object.kind, object.name, object.uid);
    const secretName = peerTlsSecretName(name, member);
    const secret = await secrets.readOwned(namespace, secretName, uid);
    if (secret !== null) await gone('Secret', secretName, secret.metadata.uid ?? '');
    secrets.forget(namespace, secretName);
    // With foreground deletion the StatefulSet exists until its pod has stopped, so the disruption budget still counts
    // the member.
    if (action.uid !== '') await gone('StatefulSet', member, action.uid, 'Foreground');
    log.info({ cluster: this.#key, member }, 'removing member');
  }

  async #assignSlots({
    members,
    shards,
    survey: number,
  }: Extract<Action, { type: 'divide-slots' }>): Promise<void> {
    const clients = members.flatMap((name) => this.#tools.members.client(this.#key, name) ?? []);
    const survey = clients.length < members.length ? null : await surveySlots(clients, number);
    if (survey === null) return;
    await this.#apply(assignmentConfigMap(this.#context, divide(shards, survey)));
    this.#tools.env.log.info(
      { cluster: this.#key, errorPercentage: survey.errorPercentage },
      'slot assignment computed',
    );
  }

  async #restart(action: Extract<Action, { type: 'restart-pod' }>): Promise<void> {
    const { applier, client, log } = this.#tools.env;
    const { namespace } = this.#context;
    if (action.force) {
      await client.delete('Pod', namespace, action.pod, action.uid);
    } else if (!(await applier.evict(namespace, action.pod, action.uid))) {
      log.info({ cluster: this.#key, pod: action.pod }, 'restart delayed by a disruption budget');
      return;
    }
    log.info({ cluster: this.#key, pod: action.pod, force: action.force }, 'restarting pod');
  }
}

function holdersOf(observed: Observed): CertificateHolders {
  const { cluster, live } = observed;
  const members = cluster.ok ? memberListOf(observed, cluster.value.spec) : [];
  return { members, addresses: certificateAddresses(observed, members), live };
}

async function exists(answer: Promise<unknown>): Promise<boolean> {
  try {
    await answer;
    return true;
  } catch (error) {
    if (isNotFound(error)) return false;
    throw error;
  }
}

/** Describes a membership step for the log; '' for other requests. */
function membershipText(action: MemberRequest, refusal: string): string {
  if (action.type === 'join') return 'joining with an empty disk';
  if (action.type === 'change-membership') return `${action.change} ${action.memberId}`;
  if (action.type === 'set-aside')
    return `archiving the data of ${action.memberId}: ${action.reason}`;
  return action.type === 'recover' ? `recovery: ${resultText(refusal)}` : '';
}
