/**
 * Reconciles the shards of a local cluster: polls all members, and performs the actions that `#control` derives from
 * their statuses. The caller starts and stops the members' processes.
 */
import { join } from 'node:path';
import type { NodeClient } from '#clients/admin/client.ts';
import { NodeClientError } from '#clients/admin/errors.ts';
import type { PeerHint, Settings, TokenTrust } from '#protocol/admin/wire.ts';
import { unreachable } from '#base/invariant.ts';
import { departedMembers } from '#control/safety/departed.ts';
import { withoutWiderEviction } from '#control/safety/eviction-policy.ts';
import { type Evidence, whyUnsafe } from '#control/safety/gate.ts';
import { effectiveParameters } from '#protocol/config/parameters.ts';
import {
  bootstrapActions,
  membershipAction,
  type PutPeers,
  settingsAction,
  type ShardAction,
} from '#control/shards/actions.ts';
import { sendAction } from '#control/shards/send.ts';
import { replacing } from '#control/status/membership.ts';
import { withLogRetention } from '#control/topology/archiving.ts';
import { isSeeding } from '#control/topology/following/seeding.ts';
import { commonInitialSnapshot, type FormationStep } from '#control/topology/formation.ts';
import { viewShards } from '#control/topology/initial-slots.ts';
import type { Member } from '#control/topology/members.ts';
import { hasAllSlots } from '#control/topology/resharding.ts';
import { hasTokenUser, settingsFor } from '#control/topology/settings.ts';
import {
  isReshaping,
  primaryOf,
  type SeenMember,
  type ShardView,
  viewShard,
} from '#control/topology/shard.ts';
import type { PlannedShard } from '#control/topology/shards.ts';
import { ALL_SLOTS, type SlotRange } from '#control/topology/slots.ts';
import type { Archiving } from './backups/archiving.ts';
import type { ClusterDefinition } from './definition.ts';
import { type ClusterFiles, createFile } from './files.ts';
import type { Following } from './following/following.ts';
import { type MemberList, memberListFor, evidenceOf } from './member-list.ts';
import { LOOPBACK } from './ports.ts';
import type { LocalMember } from './processes.ts';
import { markShard, readRecord } from './records.ts';
import { describeLoss, Recovery } from './recovery.ts';
import { Resharding, type ReshardingEvent } from './resharding.ts';
import type { LiveState } from './state.ts';

export interface ReconciledMember {
  readonly member: LocalMember;
  readonly client: NodeClient;
}

export type ReconcilerEvent =
  | { readonly type: 'formed'; readonly shard: string }
  /**
   * A step of a membership change. A member with an empty disk joins, becomes a learner and then a voter; `removed`
   * reports the memberId that it replaced. `left` reports a member that the manifest no longer requests.
   */
  | {
      readonly type: 'membership';
      readonly member: string;
      readonly change: 'joined' | 'learns' | 'votes' | 'removed' | 'left' | 'set-aside';
      readonly memberId: string;
    }
  /** A member could not open its data, which it now keeps in the folder `keptIn`. */
  | {
      readonly type: 'damaged';
      readonly member: string;
      readonly code: string;
      readonly keptIn: string;
    }
  | ReshardingEvent
  /** Reports that a shard lost its majority, or the result of a recovery request. */
  | { readonly type: 'recovery'; readonly message: string };

export interface ReconcilerOptions {
  readonly definition: ClusterDefinition;
  readonly files: ClusterFiles;
  readonly state: LiveState;
  readonly archiving: Archiving;
  readonly following: Following;
  /** Called only if a user logs in with tokens. */
  readonly tokenTrust: () => TokenTrust;
  /** The members by name. The caller maintains this map. */
  readonly members: ReadonlyMap<string, ReconciledMember>;
  /** Returns the host at which member `from` reaches member `to`. */
  readonly hostFor: (from: string, to: string) => string;
  /** True if shards are formed from initial snapshots, which the caller uploads to their members. */
  readonly beginsWithInitialSnapshot: boolean;
  readonly onEvent: (event: ReconcilerEvent) => void;
}

/** The observed state from one poll of all members. */
export interface ObservedCluster {
  readonly memberList: MemberList;
  readonly evidence: Evidence;
  readonly shards: readonly ShardView[];
  /** The members that should be running. */
  readonly members: readonly Member[];
  /** Removed members that still have a process or data to clean up. */
  readonly departed: readonly Member[];
  /** The reason why the requested shard count cannot be applied without an administrator; '' if it can. */
  readonly refused: string;
}

/** Descriptions of the remaining work. */
export interface Progress {
  /** Work that must finish before all slots are served correctly. */
  readonly missing: readonly string[];
  /** Work during which the cluster keeps serving. */
  readonly changing: readonly string[];
}

/** True if a shard cannot continue without an administrator. */
export function isBlocked(shards: readonly ShardView[]): boolean {
  return shards.some(({ formation }) => formation.step === 'blocked');
}

const CHANGES = { 'add-learner': 'learns', promote: 'votes', remove: 'removed' } as const;

export class Reconciler {
  /** Set by `apply-now`: the next step applies the `maxmemory-policy` although a slot migration is pending. */
  appliesNow = false;
  #options: ReconcilerOptions;
  /** The last seen memberId for each member name. */
  readonly #memberIds = new Map<string, string>();
  /** The peer hints that were last sent to each memberId. */
  readonly #introduced = new Map<string, string>();
  /** The slots that each shard owned when its primary was last seen. */
  readonly #before = new Map<string, readonly string[]>();
  readonly #recovery: Recovery;
  readonly #resharding: Resharding;

  constructor(options: ReconcilerOptions) {
    this.#options = options;
    const { definition, files, onEvent } = options;
    this.#resharding = new Resharding({ ...options, client: (name) => this.#client(name) });
    this.#recovery = new Recovery({
      cluster: definition.name,
      files,
      client: (name) => this.#client(name),
      report: (message) => onEvent({ type: 'recovery', message }),
    });
  }

  /** The reason why the last step refused to empty shards, which only their measured slots reveal; '' for none. */
  get refusedMigration(): string {
    return this.#resharding.refused;
  }

  /** Changes the definition. Do not call it between {@link observeCluster} and its {@link advance}. */
  follow(definition: ClusterDefinition): void {
    this.#options = { ...this.#options, definition };
  }

  /** Polls the status of a shard's members, or of all members if `shard` is omitted. */
  async observe(shard?: string): Promise<SeenMember[]> {
    const members = [...this.#options.members.values()];
    return await Promise.all(
      members
        .filter(({ member }) => shard === undefined || member.shard === shard)
        .map(async ({ member, client }) => {
          const status = await client.status().catch((error: unknown) => {
            if (error instanceof NodeClientError) return null;
            throw error;
          });
          if (status?.formed === true && !status.damage)
            this.#memberIds.set(member.name, status.memberId);
          return { ...member, status, host: LOOPBACK, peerPort: member.ports.peer };
        }),
    );
  }

  /** Observes all members without changing anything. */
  async observeCluster(): Promise<ObservedCluster> {
    const { definition, files, state } = this.#options;
    const running = await this.observe();
    const seen = new Map(running.map((member) => [member.name, member]));
    const blocker = this.#options.following.reshardingPause || hiddenKeys(running);
    const memberList = memberListFor(definition, files, {
      running,
      statusOf: (name) => seen.get(name)?.status ?? null,
      going: state.now.leaving ?? [],
      blocker,
    });
    const members = memberList.members.map((member): SeenMember => {
      const known = seen.get(member.name);
      const { status = null, peerPort = 0 } = known ?? {};
      return { ...member, status, host: LOOPBACK, peerPort };
    });
    const shards = this.#view(memberList.shards, members);
    const evidence = evidenceOf(files, state.now.clusterId, members);
    const departed = departedMembers(memberList.members, evidence).filter(
      (member) => whyUnsafe({ step: 'remove-member', member }, evidence) === '',
    );
    const { refusal } = memberList;
    const isFinal = refusal?.reason === 'DataTooLarge' || blocker !== '';
    return {
      memberList,
      evidence,
      shards,
      refused: isFinal ? (refusal?.message ?? '') : '',
      members: memberList.members.filter((member) => !departed.includes(member)),
      departed,
    };
  }

  /** Performs one step for each shard. Steps that involve several shards wait while a shard is blocked. */
  async advance({ memberList, evidence, shards, refused }: ObservedCluster): Promise<Progress> {
    const isWhole = hasAllSlots(shards);
    for (const { name, primary } of shards) {
      if (primary !== undefined) this.#before.set(name, primary.status.slots);
    }
    if (isWhole) this.#remember(shards);
    const { archiving, following, definition, state } = this.#options;
    // An archiver that is switched off needs the previous settings to store its last entries.
    if (state.now.served === true)
      await archiving.reconcile(definition, following.status, state.now.restoredFrom);
    const settings = this.#settingsOf(shards, memberList.shards);
    const wasWhole = state.now.served === true;
    await this.#recovery.advance(shards, { owners: this.#ownedBefore, wasWhole });
    const missing: string[] = [];
    const changing: string[] = [];
    await Promise.all(
      shards.map(async (shard) => {
        const why = whyStepIsUnsafe(shard, evidence) || (await this.#advance(shard, settings));
        if (why === null) return;
        const serves = isWhole && servesMeanwhile(shard, settings);
        (serves ? changing : missing).push(`${shard.name} ${why}`);
      }),
    );
    if (isBlocked(shards)) return { missing: [...missing, ...changing], changing: [] };
    if (!isWhole && missing.length === 0) missing.push('not all slots are served yet');
    const migrations = await this.#resharding.advance(shards, settings.revision, evidence);
    changing.push(...migrations);
    const isResharding = migrations.length > 0 || shards.some(({ record }) => record === undefined);
    await following.reconcile({ definition, state: state.now, shards, isResharding });
    if (isSeeding(following.status) && following.condition !== null)
      missing.unshift(following.condition.message);
    if (memberList.refusal !== null && refused === '') changing.push(memberList.refusal.message);
    return { missing, changing };
  }

  /**
   * Records that all slots have been served, after which any shard may own any slot, and which shards are being
   * removed.
   */
  #remember(shards: readonly ShardView[]): void {
    const { state } = this.#options;
    const leaving = shards.filter((shard) => shard.leaving).map(({ name }) => name);
    const { served = false, leaving: before = [] } = state.now;
    if (!served || leaving.join() !== before.join()) state.change({ served: true, leaving });
  }

  #view(planned: readonly PlannedShard[], members: readonly SeenMember[]): readonly ShardView[] {
    const { definition, files, state } = this.#options;
    const ofShard = Map.groupBy(members, ({ shard }) => shard);
    const records = new Map(planned.map(({ name }) => [name, readRecord(files, name)]));
    const unformed = planned
      .filter(({ name }) => records.get(name) === undefined)
      .map(({ name }) => ({ name, members: ofShard.get(name) ?? [] }));
    const initialSnapshots = this.#options.beginsWithInitialSnapshot
      ? uploadedSnapshots(unformed)
      : this.#options.following.initialSnapshots(unformed, unformed.length < planned.length);
    const now = new Date().toISOString();
    const view = (shard: PlannedShard, grants?: readonly SlotRange[] | null): ShardView => {
      const { name, slots, leaving } = shard;
      const needsInitialSnapshot = initialSnapshots !== null && slots !== null;
      const observed = {
        shard: name,
        members: ofShard.get(name) ?? [],
        leaving,
        record: records.get(name),
        clusterId: state.now.clusterId,
        slots: slots ?? ALL_SLOTS,
        ...(grants === undefined ? {} : { grants }),
        adoptClusterId: definition.spec.storage.adoptClusterId,
        ...(needsInitialSnapshot ? { seed: initialSnapshots.get(name) ?? null } : {}),
        remedies: {
          removeDisks: `delete ${files.member(`${definition.name}-${name}-*`).data}`,
          beginEmpty: `stop the cluster and delete ${files.identity(name)}`,
        },
      };
      return viewShard(observed, now);
    };
    return viewShards(planned, {
      isFormed: (shard) => records.get(shard) !== undefined,
      hasServed: state.now.served ?? false,
      before: this.#ownedBefore,
      view,
    });
  }

  get #ownedBefore() {
    return [...this.#before].map(([name, slots]) => ({ name, slots }));
  }

  /** Returns a description of the step taken or awaited, or null if the shard needs nothing. */
  async #advance(shard: ShardView, settings: Settings): Promise<string | null> {
    const { formation } = shard;
    try {
      if (formation.step !== 'formed') return await this.#form(shard, formation);
      return (await this.#changeMembership(shard)) ?? (await this.#configure(shard, settings));
    } catch (error) {
      // The member did not respond, or the request was stale. The next reconcile retries.
      if (error instanceof NodeClientError) return error.message;
      throw error;
    }
  }

  async #form(view: ShardView, step: Exclude<FormationStep, { step: 'formed' }>): Promise<string> {
    const { name: shard, members } = view;
    const { files, onEvent } = this.#options;
    switch (step.step) {
      case 'wait':
        await this.#sendPeers(members);
        return step.why;
      case 'blocked':
        return step.message;
      case 'record':
        if (this.#options.definition.spec.storage.adoptClusterId === step.record.clusterId) {
          markShard(files, shard, 'adopted');
        }
        // The first writer of the file wins. The next step reads the file again.
        createFile(files.identity(shard), `${JSON.stringify(step.record, null, 2)}\n`);
        return 'is being formed';
      case 'bootstrap':
        for (const action of bootstrapActions(view)) await this.#send(action);
        onEvent({ type: 'formed', shard });
        return 'is formed';
      default:
        return unreachable(step);
    }
  }

  /** Performs the next membership step and describes it. Returns null if there is nothing to do now. */
  async #changeMembership(shard: ShardView): Promise<string | null> {
    const action = membershipAction(shard);
    if (action === null) return null;
    await this.#send(action);
    const event = membershipEvent(shard, this.#options.files);
    if (event !== null) this.#options.onEvent(event);
    return replacing(shard);
  }

  /** Sends a formed shard its settings and peer addresses. Returns the reason why it is not ready, or null. */
  async #configure(shard: ShardView, settings: Settings): Promise<string | null> {
    const { members, primary, membership } = shard;
    const { definition } = this.#options;
    const action = settingsAction(shard, settings);
    if (action !== null) {
      await this.#send(action);
      return 'is applying users and parameters';
    }
    await this.#sendPeers(members);
    if (primary === undefined)
      return describeLoss(definition.name, this.#options.files, shard) ?? 'has no primary yet';
    for (const { name, kind, status } of members) {
      if (status?.ready !== true) return `${name} is not ready yet`;
      if (kind === 'data' && status.settingsRevision < settings.revision)
        return `${name} has old settings`;
    }
    return membership?.step === 'wait' ? membership.why : null;
  }

  async #send(action: ShardAction | PutPeers): Promise<void> {
    await sendAction(this.#client(action.member), action);
  }

  #client(name: string): NodeClient {
    const found = this.#options.members.get(name);
    if (found === undefined) throw new Error(`there is no member ${name}`);
    return found.client;
  }

  /** Computes the settings, and persists them before they are sent to any member. */
  #settingsOf(shards: readonly ShardView[], planned: readonly PlannedShard[]): Settings {
    const { definition, state, tokenTrust } = this.#options;
    const { parameters, numShards } = definition.spec;
    const kept = withoutWiderEviction(parameters, state.now.settings?.parameters ?? parameters);
    const waits =
      kept !== null &&
      !this.appliesNow &&
      (numShards > planned.length || (planned.length > 1 && this.#resharding.mayMigrate(shards)));
    this.appliesNow = false;
    const { settings, changed } = settingsFor(
      definition.acl,
      withLogRetention(effectiveParameters(waits ? kept : parameters), definition.spec),
      state.now.settings,
      shards,
      hasTokenUser(definition.users) ? tokenTrust() : null,
      definition.captures,
    );
    if (changed) state.change({ settings });
    return settings;
  }

  /**
   * Sends each member the addresses of the others: at every start, because ports may have changed, and whenever the
   * hints change.
   */
  async #sendPeers(observed: readonly SeenMember[]): Promise<void> {
    for (const { name, status } of observed) {
      if (status?.formed !== true || status.damage) continue;
      const hints = [...this.#options.members.values()].map(({ member }) =>
        this.#hint(name, member),
      );
      const content = JSON.stringify(hints);
      if (this.#introduced.get(status.memberId) === content) continue;
      await this.#send({ type: 'put-peers', member: name, peers: hints });
      this.#introduced.set(status.memberId, content);
    }
  }

  /** Returns the address at which member `from` reaches another member. */
  #hint(from: string, { name, shard, kind, ports }: LocalMember): PeerHint {
    const memberId = this.#memberIds.get(name) ?? this.#firstIdOf(shard, name);
    const host = name === from ? LOOPBACK : this.#options.hostFor(from, name);
    const address = { host, peerPort: ports.peer, clientPort: ports.client };
    return { name, shard, kind, ...address, ...(memberId === undefined ? {} : { memberId }) };
  }

  #firstIdOf(shard: string, name: string): string | undefined {
    const record = readRecord(this.#options.files, shard);
    return record?.voters.find((voter) => voter.name === name)?.memberId;
  }
}

function whyStepIsUnsafe(
  { name: shard, formation, membership }: ShardView,
  evidence: Evidence,
): string {
  if (formation.step === 'record')
    return whyUnsafe({ step: 'form-shard', record: formation.record }, evidence);
  if (membership?.step !== 'set-aside') return '';
  return whyUnsafe(
    { step: 'replace-volume', member: { name: membership.member, shard } },
    evidence,
  );
}

/** Describes the membership step that was just performed. */
function membershipEvent(
  { membership: step, members }: ShardView,
  files: ClusterFiles,
): ReconcilerEvent | null {
  if (step?.step === 'join')
    return { type: 'membership', member: step.member, change: 'joined', memberId: '' };
  if (step?.step !== 'set-aside' && step?.step !== 'change') return null;
  const { member, memberId } = step;
  const { leaving = false, status } = members.find(({ name }) => name === member) ?? {};
  if (step.step === 'change') {
    const change = leaving && step.change === 'remove' ? 'left' : CHANGES[step.change];
    return { type: 'membership', member, change, memberId };
  }
  if (!status?.damage) return { type: 'membership', member, change: 'set-aside', memberId };
  const keptIn = join(files.member(member).data, `removed-${memberId}`);
  return { type: 'damaged', member, code: status.damage.code, keptIn };
}

/** Returns no digest until every shard has its initial snapshot, so that no shard is formed from a partial restore. */
function uploadedSnapshots(
  shards: readonly Pick<ShardView, 'name' | 'members'>[],
): ReadonlyMap<string, string | null> {
  const digests = shards.map(
    ({ name, members }) => [name, commonInitialSnapshot(members)] as const,
  );
  return new Map(digests.every(([, digest]) => digest !== null) ? digests : []);
}

/**
 * True if the shard's remaining work does not block clients. Assumes that all slots are served, so this shard may own
 * none.
 */
function servesMeanwhile(shard: ShardView, settings: Settings): boolean {
  const { primary, leaving } = shard;
  if (primary === undefined || primary.status.slots.length === 0) return true;
  return primary.status.settingsRevision >= settings.revision && (leaving || isReshaping(shard));
}

/**
 * Returns a blocker message if databases 1 to 15 hold keys from standalone mode, which would not migrate with their
 * slots.
 */
function hiddenKeys(members: readonly SeenMember[]): string {
  const { furtherKeys = 0 } = primaryOf(members)?.status ?? {};
  if (furtherKeys === 0) return '';
  return `databases 1 to 15 have ${furtherKeys} keys, and a cluster of several shards has only database 0`;
}
