/**
 * Implements `spec.follow`, `promote` and `demote` for a local cluster, with the operator's state machine.
 *
 * Invariants:
 * - The status is on disk before its plan is performed, so the next start completes a promotion that has begun.
 * - A start discards the request file, so a request that has not begun never runs in a later process.
 */
import { existsSync, rmSync } from 'node:fs';
import type { NodeClient } from '#clients/admin/client.ts';
import { NodeClientError } from '#clients/admin/errors.ts';
import { type CLUSTER_CONDITIONS, mergeConditions } from '#api/conditions/conditions.ts';
import type { FollowStatus } from '#api/follow/status.ts';
import type { Archiving } from '#local/backups/archiving.ts';
import { archiveLocationOf } from '#local/backups/location.ts';
import type { ClusterDefinition } from '#local/definition.ts';
import { type ClusterFiles, writeFile } from '#local/files.ts';
import { restoreLimits } from '#protocol/backup/fit.ts';
import { memoryLimits } from '#local/member-arguments.ts';
import { readRecords } from '#local/records.ts';
import type { ClusterState } from '#local/state.ts';
import type { ProcessEvent } from '#local/supervisor.ts';
import { lastCommands, resultText } from '#control/shards/commands.ts';
import { sendAction } from '#control/shards/send.ts';
import { type FollowCondition, needsIntervention } from '#control/topology/following/condition.ts';
import {
  type FollowInputs,
  followingPause,
  isUnpromoted,
  NOTHING_OBSERVED,
  type ObservedFollowing,
} from '#control/topology/following/inputs.ts';
import { type FollowPlan, planFollowing } from '#control/topology/following/plan.ts';
import { cutoverStep } from '#control/topology/following/requests.ts';
import { isSeeding, seedDigests, startsByFollowing } from '#control/topology/following/seeding.ts';
import type { ShardView } from '#control/topology/shard.ts';
import { followMessages } from './messages.ts';
import {
  type FollowRecord,
  type FollowRequest,
  NO_RECORD,
  readFollowRecord,
  readRequest,
} from './record.ts';
import { Replicator } from './replicator.ts';
import { removeSource } from './source.ts';
import { namedStandby, withStandby } from './standby.ts';
import { TargetShards } from './target-shards.ts';

/** Applications cannot write during a cutover, so it does not wait for the periodic reconcile. */
const REQUEST_POLL_MS = 25;

/** A preflight finding, the progress of the initial copy, or a change of the condition `Following`. */
export interface FollowEvent {
  readonly type: 'follow';
  readonly message: string;
}

export interface FollowingOptions {
  readonly files: ClusterFiles;
  readonly archiving: Pick<Archiving, 'health' | 'status'>;
  readonly client: (member: string) => NodeClient;
  /** Reconciles the cluster once. */
  readonly refresh: () => Promise<void>;
  readonly onEvent: (event: FollowEvent | ProcessEvent) => void;
}

export interface FollowedCluster extends Pick<FollowInputs, 'shards' | 'isResharding'> {
  readonly definition: ClusterDefinition;
  readonly state: ClusterState;
}

export class Following {
  readonly #options: FollowingOptions;
  readonly #replicator: Replicator;
  readonly #targetShards = new TargetShards();
  #record = NO_RECORD;
  #observed = NOTHING_OBSERVED;
  #poll: NodeJS.Timeout | null = null;
  #isStopped = false;

  constructor(options: FollowingOptions) {
    this.#options = options;
    this.#replicator = new Replicator(options.files, options.onEvent);
  }

  get status(): FollowStatus | undefined {
    return this.#record.status;
  }

  get condition(): FollowCondition | null {
    return this.#record.condition;
  }

  /** Null while no replicator is running. */
  get pid(): number | null {
    return this.#replicator.pid;
  }

  /** True during a preflight check or an initial copy that can finish without an administrator. */
  get isCopying(): boolean {
    return isSeeding(this.status) && this.condition !== null && !needsIntervention(this.condition);
  }

  /** The reason why the shard count must not change, or ''. A demotion waits for the end of resharding. */
  get reshardingPause(): string {
    const isWaiting = this.status?.phase === 'demoting' && this.pid === null;
    return isWaiting ? '' : followingPause(this.status);
  }

  /** @param mayCopy false if the cluster has served before, or is restored from a backup. */
  start({ spec }: ClusterDefinition, mayCopy: boolean): void {
    const { files } = this.#options;
    rmSync(files.replicator.request, { force: true });
    const stored = readFollowRecord(files);
    if (stored !== NO_RECORD) this.#record = { ...stored, condition: null };
    if (mayCopy && startsByFollowing(spec) && readRecords(files).length === 0) {
      this.#record = { ...this.#record, status: { phase: 'checking', epoch: 1 } };
    }
  }

  async stop(): Promise<void> {
    if (this.#poll !== null) clearTimeout(this.#poll);
    const isRecorded = !this.#isStopped && this.#record.pid === process.pid;
    this.#isStopped = true;
    await this.#replicator.close();
    if (isRecorded && existsSync(this.#options.files.replicator.record))
      this.#store({ ...this.#record, pid: null });
  }

  /** Returns the digests to form the shards from, or null if they do not begin with a copy of the source. */
  initialSnapshots(
    unformed: readonly Pick<ShardView, 'name' | 'members'>[],
    isAnyFormed: boolean,
  ): ReadonlyMap<string, string | null> | null {
    return isSeeding(this.status)
      ? seedDigests(unformed, this.#observed.replicator, isAnyFormed)
      : null;
  }

  async reconcile(cluster: FollowedCluster): Promise<void> {
    const { definition: given, shards } = cluster;
    const mayFollow = this.#mayFollow(shards);
    const mayBeDemoted = given.spec.follow !== undefined || given.archiveLocation !== null;
    if (this.#record === NO_RECORD && !mayFollow && !mayBeDemoted) return;
    const request = this.#pendingRequest();
    this.#observed = mayFollow
      ? await this.#observe(shards, request, given.spec)
      : NOTHING_OBSERVED;
    // The cutover check is not valid for a request that was withdrawn or replaced meanwhile.
    if (this.#isStopped || this.#pendingRequest()?.token !== request?.token) return;
    const standby = namedStandby(given, this.#record, request);
    const definition = withStandby(given, standby);
    const plan = this.#plan({ ...cluster, definition }, request);
    const { replicator } = this.#observed;
    const isConnecting = replicator === null || replicator.isConnecting === true;
    this.#store({ ...recordOf(definition, plan, this.#record), standby, isConnecting });
    this.#poll ??= setTimeout(() => void this.#pollRequest(), REQUEST_POLL_MS).unref();
    await this.#perform({ ...cluster, definition }, plan);
  }

  /** The members count too, because the record may be lost or outdated. */
  #mayFollow(shards: readonly ShardView[]): boolean {
    const known = this.status?.epoch ?? 0;
    const states = shards.flatMap(({ primary }) => primary?.status.following ?? []);
    return (
      isUnpromoted(this.status) ||
      states.some(({ epoch, isFollowing }) => isFollowing || epoch > known)
    );
  }

  #pendingRequest(): FollowRequest | null {
    const request = readRequest(this.#options.files);
    return this.#record.commands.some(({ token }) => token === request?.token) ? null : request;
  }

  async #pollRequest(): Promise<void> {
    try {
      if (this.#pendingRequest() !== null) await this.#options.refresh();
    } catch {
      // The periodic reconcile reports the same error.
    }
    if (!this.#isStopped) this.#poll?.refresh();
  }

  async #observe(
    shards: readonly ShardView[],
    request: FollowRequest | null,
    { follow }: ClusterDefinition['spec'],
  ): Promise<ObservedFollowing> {
    const commands = request === null ? [] : [request];
    const reads = shards.map(async ({ name, primary }) => {
      const state =
        primary && (await this.#options.client(primary.name).following().catch(retryLater));
      return state ? [[name, state] as const] : [];
    });
    const [reported, states] = await Promise.all([
      this.#replicator.observe(cutoverStep(this.status, commands, follow?.redis !== undefined)),
      Promise.all(reads),
    ]);
    const measured = reported.cutover?.result === 'ready' ? shards : [];
    const fills = await Promise.all(
      measured.map(async ({ name, primary }) => {
        const status =
          primary && (await this.#options.client(primary.name).status().catch(retryLater));
        return status ? [[name, status] as const] : [];
      }),
    );
    return { ...reported, states: new Map(states.flat()), fills: new Map(fills.flat()) };
  }

  #plan(
    { definition, shards, isResharding }: FollowedCluster,
    request: FollowRequest | null,
  ): FollowPlan {
    const { spec, source } = definition;
    const now = new Date().toISOString();
    const archive = this.#options.archiving.health()?.condition;
    const conditions = mergeConditions<typeof CLUSTER_CONDITIONS>(
      [],
      archive ? [archive] : [],
      1,
      now,
    );
    const problem =
      source === null
        ? 'the replicator cannot start: check the Secrets of spec.follow'
        : this.#observed.problem;
    return planFollowing({
      spec: { ...spec, backups: archiveLocationOf(spec), paused: false, suspend: false },
      previous: { conditions, ...(this.status && { follow: this.status }) },
      isNew: isSeeding(this.status),
      shards,
      observed: { ...this.#observed, problem },
      commands: request === null ? [] : [request],
      isResharding,
      splitCheck: this.#options.archiving.status?.splitCheck ?? null,
      now,
    });
  }

  #store(record: FollowRecord): void {
    const { files, onEvent } = this.#options;
    const before = this.#record;
    if (JSON.stringify(record) === JSON.stringify(before)) return;
    writeFile(files.replicator.record, `${JSON.stringify(record, null, 2)}\n`);
    this.#record = record;
    for (const message of followMessages(before, record)) onEvent({ type: 'follow', message });
  }

  async #perform(
    { definition, shards: views, state }: FollowedCluster,
    plan: FollowPlan,
  ): Promise<void> {
    const { files, client } = this.#options;
    const { name, namespace, spec, source } = definition;
    await Promise.all(
      plan.promotions.map((promotion) =>
        sendAction(client(promotion.member), { type: 'promote-shard', ...promotion }).catch(
          retryLater,
        ),
      ),
    );
    // Stopping the replicator now would lengthen the cutover.
    if (plan.status?.phase === 'promoting') return;
    const known = this.#targetShards.describe(views, state);
    if (plan.replicator === null || source === null) {
      await this.#replicator.stop();
      if (!plan.keepsSpool) removeSource(files);
    } else if (known !== null) {
      const shards =
        plan.replicator.stage === 'check'
          ? known.map((shard) => ({ ...shard, members: [] }))
          : known;
      await this.#replicator.run(source, definition.archiveLocation, {
        ...plan.replicator,
        cluster: {
          name,
          namespace,
          clusterId: state.clusterId,
          shards,
          tlsDir: files.replicator.tls,
        },
        clusterMode: spec.clusterMode,
        engineVersion: spec.engineVersion,
        ...restoreLimits(memoryLimits(definition), definition.captures),
      });
    }
  }
}

function recordOf(
  { spec: { follow, pointInTimeRecovery } }: ClusterDefinition,
  { status, condition, ended }: FollowPlan,
  before: FollowRecord,
): Omit<FollowRecord, 'standby'> {
  const runs = ended.map(({ name, token, refusal }) => ({
    name,
    token,
    result: resultText(refusal),
    time: new Date().toISOString(),
  }));
  return {
    pid: process.pid,
    spec: { ...(follow && { follow }), ...(pointInTimeRecovery && { pointInTimeRecovery }) },
    status,
    condition,
    commands: lastCommands([...before.commands, ...runs]),
  };
}

/** Ignores a failed request to a member, which the next reconcile repeats. */
function retryLater(error: unknown): null {
  if (error instanceof NodeClientError) return null;
  throw error;
}
