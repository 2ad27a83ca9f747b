/**
 * Runs a cluster as processes on this machine. It acts as the kubelet (starting and restarting members) and, with
 * `reconciler.ts`, as the operator (certificates, bootstrap records, peers, users, disk replacement). `holdfast local`,
 * the quickstart, the crash tests and the benchmarks use it.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeClient } from '#clients/admin/client.ts';
import type {
  TokenTrust,
  KeyspaceDigest,
  MemberStatus,
  Settings,
  UserSetting,
} from '#protocol/admin/wire.ts';
import type { ClusterAccess, ShardAccess } from '#protocol/backup/task.ts';
import type { Options } from '#protocol/config/options.ts';
import { switchoverAction } from '#control/shards/actions.ts';
import { sendAction } from '#control/shards/send.ts';
import { type Member, shardNames } from '#control/topology/members.ts';
import { type Primary, primaryOf, type ShardView } from '#control/topology/shard.ts';
import type { PlannedShard } from '#control/topology/shards.ts';
import { equalSlotRanges } from '#control/topology/slots.ts';
import { type ClusterCertificates, ensureCertificates } from './certificates.ts';
import type { ClusterDefinition } from './definition.ts';
import { type ClusterFiles, clusterFiles } from './files.ts';
import { type FollowEvent, Following } from './following/following.ts';
import { KeyFiles } from './manifest/key-files.ts';
import { loadingTimeMs } from './loading-time.ts';
import { type BackupSource, sourceOf } from './member-access.ts';
import { NOTHING_OBSERVED, memberListFor } from './member-list.ts';
import { LOOPBACK, type MemberPorts } from './ports.ts';
import { type LocalMember, Processes, type RunningMember } from './processes.ts';
import { isBlocked, type Progress, Reconciler, type ReconcilerEvent } from './reconciler.ts';
import { readRecords } from './records.ts';
import { type ArchiveEvent, Archiving } from './backups/archiving.ts';
import {
  acceptedCapacity,
  allocatingPorts,
  type ClusterState,
  LiveState,
  loadState,
} from './state.ts';
import type { ProcessEvent } from './supervisor.ts';
import { TokenIssuer } from './tokens.ts';

export type { LocalMember } from './processes.ts';

/** Reconcile intervals: while the cluster is not ready, while shards or members change, and in the steady state. */
const POLL_INTERVAL_MS = 50;
const CHANGING_MS = 200;
const WATCH_MS = 500;
/** A reconcile queries every member, so a large cluster that is not ready is polled less often. */
const POLL_MS_PER_MEMBER = 25;
const FIRST_SHARD = '0001';
const READY_WITHIN_MS = 60_000;
const RENEWAL_CHECK_MS = 12 * 3_600_000;

export interface LocalClusterOptions {
  readonly definition: ClusterDefinition;
  /**
   * The parent folder (DIR) of the cluster's own folder, which is named after the cluster. Created if missing, never
   * deleted.
   */
  readonly directory: string;
  /**
   * Client port of the first data member; 0 for any free port. If absent, the previous port is used, or else spec.port.
   */
  readonly basePort?: number;
  /** If set, a new cluster takes the next free ports from this one instead of a contiguous range; 0 for any. */
  readonly freePortsFrom?: number;
  /** The ports of other clusters that run alongside this one, which this cluster avoids. */
  readonly beside?: readonly MemberPorts[];
  /** How long members may take to become ready, besides the time to load their data; default 60000. */
  readonly readyWithinMs?: number;
  /** The interval between reconciles in the steady state; default 500. */
  readonly watchMs?: number;
  /** Replaces the token issuer of the data folder, for tests that sign their own tokens. */
  readonly tokenTrust?: TokenTrust;
  /** Node options in addition to those from the manifest. */
  readonly nodeOptions?: Partial<Options>;
  /** Returns the zone that a member reports, for tests. */
  readonly zoneOf?: (member: string) => string;
  /** The entry file of another build's member, for benchmarks that compare builds. */
  readonly memberProgram?: string | undefined;
  /**
   * Returns the host at which member `from` reaches member `to`. For tests that put their own network between members.
   */
  readonly hostFor?: (from: string, to: string) => string;
  /**
   * Forms a new cluster from a backup: {@link LocalCluster.start} waits until the caller has uploaded an initial
   * snapshot to every member. Ignored for an existing cluster.
   */
  readonly beginsWithInitialSnapshot?: boolean;
  /**
   * Uploads a backup to the members of an unformed cluster. If absent, the cluster starts empty. Not called for an
   * existing cluster.
   */
  readonly bringContent?: (cluster: ClusterAccess) => Promise<unknown>;
  /** The ID of the cluster that this content comes from, which the log archive records. */
  readonly restoredFrom?: string;
  readonly onEvent?: (event: ClusterEvent) => void;
}

export type ClusterEvent =
  | ProcessEvent
  | ReconcilerEvent
  | ArchiveEvent
  | FollowEvent
  /** The manifest requests something that the existing cluster cannot apply. */
  | { readonly type: 'refused'; readonly message: string }
  /** The cluster cannot continue without an administrator. Reported once. */
  | { readonly type: 'blocked'; readonly message: string }
  /** A running member's data directory was deleted. Its process is killed and restarts with an empty directory. */
  | { readonly type: 'disk-gone'; readonly name: string }
  /** A member was removed. `data` is the folder that keeps its data, or '' if there is none. */
  | { readonly type: 'gone'; readonly name: string; readonly data: string }
  /** Shards and members match the manifest again. */
  | { readonly type: 'settled' }
  | { readonly type: 'waiting'; readonly why: string };

/** The result of one reconcile. */
export interface Observation extends Progress {
  /** The definition that the reconcile worked toward. */
  readonly definition: ClusterDefinition;
  readonly shards: readonly ShardView[];
  readonly planned: readonly PlannedShard[];
  readonly settings: Settings | null;
  /** The reason why the requested shard count is not applied; '' if there is none. */
  readonly refused: string;
}

export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

/** The cluster cannot start, or did not become ready in time. */
export class LocalClusterError extends Error {
  override readonly name = 'LocalClusterError';
  readonly code: 'NOT_READY' | 'FOREIGN_DISK' | 'DATA_LOST';

  constructor(code: LocalClusterError['code'], message: string) {
    super(message);
    this.code = code;
  }
}

export class LocalCluster {
  readonly archiving: Archiving;
  readonly following: Following;
  readonly keys: KeyFiles;
  readonly #options: LocalClusterOptions;
  readonly #files: ClusterFiles;
  #state: LiveState | null = null;
  #definition: ClusterDefinition;
  #processes: Processes | null = null;
  #reconciler: Reconciler | null = null;
  #ca: string | null = null;
  #renewal: NodeJS.Timeout | null = null;
  #watch: NodeJS.Timeout | null = null;
  /** The latest reconcile. Each reconcile finishes before the next one starts. */
  #reconciling: Promise<unknown> = Promise.resolve();
  #stopping = false;
  /** The last reported reason why the cluster needs an administrator. */
  #blocked = '';
  /** The last reported reason why a change of shards or members was refused. */
  #refused = '';
  /** True if shards or members differed from the manifest and `settled` has not been reported since. */
  #isChanging = false;
  #observation: Observation | null = null;

  constructor(options: LocalClusterOptions) {
    this.#options = options;
    this.#definition = options.definition;
    this.#files = clusterFiles(options.directory, options.definition.name);
    this.keys = new KeyFiles(this.#files);
    this.archiving = new Archiving(this.#files, (event) => options.onEvent?.(event));
    this.following = new Following({
      files: this.#files,
      archiving: this.archiving,
      client: (name) => this.clientOf(name),
      refresh: () => this.refresh(),
      onEvent: (event) => options.onEvent?.(event),
    });
  }

  get name(): string {
    return this.#definition.name;
  }

  /** '' before {@link start} has begun. */
  get clusterId(): string {
    return this.#state?.now.clusterId ?? '';
  }

  /** True once {@link stop} was called, which also resolves a pending {@link start}. */
  get isStopping(): boolean {
    return this.#stopping;
  }

  /** Null before the first reconcile, and while reconciles fail. */
  get observation(): Observation | null {
    return this.#observation;
  }

  /** The details that a backup job needs; null before the cluster is formed. */
  get backupSource(): BackupSource | null {
    return sourceOf(this.#files, this.#definition);
  }

  /** Where clients connect: the data members, in order. Empty before {@link start}. */
  get endpoints(): Endpoint[] {
    return this.members()
      .filter(({ kind }) => kind === 'data')
      .map(({ ports }) => ({ host: LOOPBACK, port: ports.client }));
  }

  /** False in standalone mode. */
  get clusterMode(): boolean {
    return this.#definition.spec.clusterMode;
  }

  get users(): readonly UserSetting[] {
    return this.#definition.users;
  }

  /** PEM of the CA that clients must trust; null without TLS. */
  get ca(): string | null {
    return this.#ca;
  }

  /** The file that holds {@link ca}. */
  get caFile(): string {
    return this.#files.caForClients;
  }

  members(): LocalMember[] {
    const members = [...(this.#processes?.all.values() ?? [])].map(({ member }) => member);
    return members.toSorted((one, other) => (one.name < other.name ? -1 : 1));
  }

  /**
   * Starts all members. Resolves when every slot is served by members that have their users. Shards and members may
   * still be added or removed to match the manifest: see {@link settled}.
   */
  async start(): Promise<void> {
    const {
      nodeOptions = {},
      onEvent,
      basePort = null,
      beside = [],
      freePortsFrom,
    } = this.#options;
    const definition = this.#definition;
    const { spec, encryptionKey } = definition;
    const memberList = memberListFor(definition, this.#files, NOTHING_OBSERVED);
    // The first reconcile cleans up the members of shards that were removed or never formed.
    const names = new Set(memberList.shards.map(({ name }) => name));
    const members = memberList.members.filter(({ shard }) => names.has(shard));
    const desiredPorts = { basePort, beside, defaultPort: spec.port, freePortsFrom };
    const { engineVersion, clusterMode, durability } = spec;
    const serving = { engineVersion, clusterMode, durability };
    const state = await allocatingPorts(async () => {
      const known = await loadState(
        this.#files,
        members,
        desiredPorts,
        spec.storage.adoptClusterId,
      );
      const { restoredFrom } = this.#options;
      return new LiveState(this.#files, {
        ...known,
        serving,
        tierCapacityBytes: acceptedCapacity(this.#files, spec),
        ...(restoredFrom && { restoredFrom }),
      });
    });
    this.#state = state;
    this.keys.writeForStart(encryptionKey);
    this.#processes = new Processes({
      definition,
      files: this.#files,
      clusterId: state.now.clusterId,
      nodeOptions,
      zoneOf: this.#options.zoneOf,
      memberProgram: this.#options.memberProgram,
      onEvent: (event) => onEvent?.(event),
    });
    await this.#run(members);
    const isUploaded = await this.#bringContent(state.now);
    const isRestored = isUploaded || (this.#options.beginsWithInitialSnapshot ?? false);
    this.following.start(definition, !isRestored && state.now.served !== true);
    const issuer = new TokenIssuer(this.#options.directory);
    this.#reconciler = new Reconciler({
      definition,
      files: this.#files,
      state,
      archiving: this.archiving,
      following: this.following,
      tokenTrust: () => this.#options.tokenTrust ?? issuer.trustFor(definition),
      members: this.#processes.all,
      hostFor: this.#options.hostFor ?? (() => LOOPBACK),
      beginsWithInitialSnapshot: isRestored,
      onEvent: (event) => onEvent?.(event),
    });
    this.#renewal = setInterval(() => {
      this.#ensureCertificates().catch((error: unknown) =>
        onEvent?.({ type: 'waiting', why: `cannot renew certificates: ${String(error)}` }),
      );
    }, RENEWAL_CHECK_MS);
    this.#renewal.unref();
    await this.ready();
    if (!this.#stopping) this.keys.write(encryptionKey);
    if (this.clusterMode && readRecords(this.#files).length === 1) await this.#checkHiddenKeys();
    this.#watchLater();
  }

  /**
   * Applies a definition from the next reconcile, even if an earlier change is still in progress. Call it after
   * {@link start}, with a definition that needs no restart of the members.
   */
  follow(definition: ClusterDefinition): Promise<void> {
    return this.#serialized(() => {
      this.keys.write(definition.encryptionKey);
      this.#definition = definition;
      this.#processes?.follow(definition);
      this.#reconciler?.follow(definition);
    });
  }

  /** Applies a `maxmemory-policy` that waits for a slot migration. */
  applyDeferredEviction(): void {
    if (this.#reconciler !== null) this.#reconciler.appliesNow = true;
  }

  /** Starts the members that are not running. */
  async #run(members: readonly Member[]): Promise<void> {
    const [state, processes] = [this.#state, this.#processes];
    if (state === null || processes === null) return;
    const added = members.filter(({ name }) => !processes.all.has(name));
    if (added.length === 0) return;
    await allocatingPorts(() => state.admit(added));
    const certificates = await this.#ensureCertificates();
    for (const member of added) {
      if (this.#stopping) return;
      processes.start(member, state.now.ports[member.name], certificates);
    }
  }

  /** Uploads the backup to a new cluster. Returns false if there is no backup or the cluster already exists. */
  async #bringContent({ clusterId }: ClusterState): Promise<boolean> {
    const { bringContent } = this.#options;
    if (bringContent === undefined || readRecords(this.#files).length > 0) return false;
    const { name, namespace, spec } = this.#definition;
    const ranges = equalSlotRanges(spec.numShards);
    const shards: ShardAccess[] = [];
    for (const [i, shard] of shardNames(spec.numShards).entries()) {
      const members = this.members().filter((member) => member.shard === shard);
      const ids = await Promise.all(members.map((member) => this.#idOf(member.name)));
      shards.push({
        name: shard,
        slots: [ranges[i]],
        members: members.map((member, at) => ({
          name: member.name,
          memberId: ids[at],
          kind: member.kind,
          host: LOOPBACK,
          adminPort: member.ports.admin,
        })),
      });
    }
    const tlsDir = this.#files.backupJobTls;
    await bringContent({ name, namespace, clusterId, shards, tlsDir });
    return true;
  }

  #readyWithinMs(): number {
    return (this.#options.readyWithinMs ?? READY_WITHIN_MS) + loadingTimeMs(this.#files.root);
  }

  /** Waits until the member responds and returns its memberId. */
  async #idOf(name: string): Promise<string> {
    const deadlineMs = performance.now() + this.#readyWithinMs();
    for (;;) {
      try {
        return (await this.statusOf(name)).memberId;
      } catch (error) {
        if (this.#stopping || performance.now() > deadlineMs) throw error;
      }
      await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
    }
  }

  /** Warns about keys in databases 1 to 15, which remain if the cluster previously ran in standalone mode. */
  async #checkHiddenKeys(): Promise<void> {
    const primary = await this.primaryOf(FIRST_SHARD);
    const { furtherKeys = 0 } = primary === null ? {} : await this.statusOf(primary);
    if (furtherKeys === 0) return;
    const message =
      `databases 1 to 15 have ${furtherKeys} keys, which clients cannot reach in cluster mode: ` +
      'set clusterMode: false to access them';
    this.#options.onEvent?.({ type: 'refused', message });
  }

  /** Stops the replicator, the archiver and then all members, and waits for them. Data and ports are kept. */
  async stop(): Promise<void> {
    this.#stopping = true;
    if (this.#renewal !== null) clearInterval(this.#renewal);
    if (this.#watch !== null) clearTimeout(this.#watch);
    await this.following.stop();
    await this.archiving.stop();
    await this.#processes?.stop();
    await this.#reconciling;
    this.#processes?.close();
  }

  /** Sends a signal to a member's process, which is restarted if it exits. Returns false if it is not running. */
  kill(name: string, signal: NodeJS.Signals): boolean {
    return this.#member(name).process.kill(signal);
  }

  /** Kills a member and keeps it down. Returns the function that starts it again, unless it has been removed. */
  async halt(name: string): Promise<() => void> {
    const member = this.#member(name);
    member.process.kill('SIGKILL');
    await member.process.stop();
    return () => {
      if (!this.#stopping && this.#processes?.all.get(name) === member) member.process.start();
    };
  }

  /** Stops a member gracefully and starts it again, without waiting until it is ready. */
  restart(name: string): Promise<void> {
    return this.#serialized(async () => {
      const { process } = this.#member(name);
      await process.stop();
      if (!this.#stopping) process.start();
    });
  }

  /** Returns the number of times a member has been restarted. */
  restartsOf(name: string): number {
    return this.#member(name).process.restarts;
  }

  /** Rejects with a NodeClientError if the member does not respond. */
  async statusOf(name: string): Promise<MemberStatus> {
    return await this.#member(name).client.status();
  }

  /** Returns the member's admin API client, for requests that this class does not wrap. */
  clientOf(name: string): NodeClient {
    return this.#member(name).client;
  }

  async digestOf(name: string): Promise<KeyspaceDigest> {
    return await this.#member(name).client.digest();
  }

  /** Returns the name of the shard's current primary, or null if it has none. */
  async primaryOf(shard: string): Promise<string | null> {
    return (await this.#findPrimary(shard))?.name ?? null;
  }

  /** Starts a switchover to the memberId `target`, or to any replica. Resolves when another member is the leader. */
  async switchover(shard: string, target?: string): Promise<void> {
    const primary = await this.#findPrimary(shard);
    if (primary === undefined) throw new Error(`shard ${shard} has no primary now`);
    await sendAction(this.clientOf(primary.name), switchoverAction(primary, target));
  }

  async #findPrimary(shard: string): Promise<Primary | undefined> {
    return primaryOf((await this.#reconciler?.observe(shard)) ?? []);
  }

  /**
   * Resolves when every member is ready and votes; rejects on timeout. It does not wait for shards and members that are
   * being added or removed while all slots are served.
   */
  async ready(): Promise<void> {
    const { onEvent } = this.#options;
    let readyWithinMs = 0;
    let sinceMs = performance.now();
    for (;;) {
      const waiting = (await this.#reconcile()).missing.join('; ');
      if (waiting === '' || this.#stopping) return;
      onEvent?.({ type: 'waiting', why: waiting });
      if (this.following.isCopying) sinceMs = performance.now();
      const waitedMs = performance.now() - sinceMs;
      // An initial copy adds files during the wait.
      if (waitedMs > readyWithinMs) readyWithinMs = this.#readyWithinMs();
      if (waitedMs > readyWithinMs) {
        const message = `not ready after ${readyWithinMs} ms (see ${this.#files.root}/*/node.log): ${waiting}`;
        throw new LocalClusterError('NOT_READY', message);
      }
      const pauseMs = Math.min(WATCH_MS, POLL_MS_PER_MEMBER * this.members().length);
      await new Promise((resolve) => setTimeout(resolve, Math.max(POLL_INTERVAL_MS, pauseMs)));
    }
  }

  /** Resolves when shards and members match the manifest, or when the change was refused and reported. */
  async settled(): Promise<void> {
    for (;;) {
      const { missing, changing } = await this.#reconcile();
      if (missing.length + changing.length === 0 || this.#stopping) return;
      await new Promise((resolve) => setTimeout(resolve, CHANGING_MS));
    }
  }

  /** Reconciles once, so that {@link observation} is current. */
  async refresh(): Promise<void> {
    await this.#reconcile();
  }

  /** Schedules the next periodic reconcile. */
  #watchLater(delayMs = this.#options.watchMs ?? WATCH_MS): void {
    if (this.#stopping) return;
    this.#watch = setTimeout(() => void this.#watchNow(), delayMs);
  }

  async #watchNow(): Promise<void> {
    const { onEvent } = this.#options;
    let progress: Progress = SETTLED;
    let blocked = '';
    try {
      progress = await this.#reconcile();
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      progress = { missing: [message], changing: [] };
      if (error instanceof LocalClusterError) blocked = message;
    }
    if (blocked !== '' && blocked !== this.#blocked)
      onEvent?.({ type: 'blocked', message: blocked });
    this.#blocked = blocked;
    const { missing, changing } = progress;
    const waiting = [...missing, ...changing].join('; ');
    if (waiting !== '') onEvent?.({ type: 'waiting', why: waiting });
    const calmMs = changing.length > 0 ? CHANGING_MS : undefined;
    this.#watchLater(missing.length > 0 ? POLL_INTERVAL_MS : calmMs);
  }

  /** Runs one reconcile step for every shard and returns the remaining work. */
  #reconcile(): Promise<Progress> {
    return this.#serialized(() => this.#reconcileNow());
  }

  #serialized<T>(step: () => T | Promise<T>): Promise<T> {
    const done = this.#reconciling.then(step);
    this.#reconciling = done.catch(() => undefined);
    return done;
  }

  async #reconcileNow(): Promise<Progress> {
    const [reconciler, processes] = [this.#reconciler, this.#processes];
    if (this.#stopping || reconciler === null || processes === null) return SETTLED;
    const { onEvent } = this.#options;
    await this.#replaceLostFiles(processes);
    let progress: Progress;
    try {
      const observed = await reconciler.observeCluster();
      if (observed.refused !== '' && observed.refused !== this.#refused) {
        onEvent?.({ type: 'refused', message: observed.refused });
      }
      this.#refused = observed.refused;
      this.keys.observe(observed.shards, this.#definition.encryptionKey);
      await this.#run(observed.members);
      progress = await reconciler.advance(observed);
      for (const { name } of isBlocked(observed.shards) ? [] : observed.departed) {
        if (this.#stopping) return SETTLED;
        const data = await processes.dismiss(name);
        this.#state?.dismiss(name);
        onEvent?.({ type: 'gone', name, data });
      }
      const { missing, changing } = progress;
      const refused = observed.refused || reconciler.refusedMigration;
      if (changing.length + observed.departed.length > 0) this.#isChanging = true;
      else if (this.#isChanging && missing.length === 0 && refused === '') {
        this.#isChanging = false;
        onEvent?.({ type: 'settled' });
      }
      this.#observation = {
        definition: this.#definition,
        shards: observed.shards,
        planned: observed.memberList.shards,
        settings: this.#state?.now.settings ?? null,
        refused,
        missing,
        changing: [...changing, ...observed.departed.map(({ name }) => `${name} was removed`)],
      };
    } catch (error) {
      this.#observation = null;
      throw error;
    }
    for (const { formation } of this.#observation.shards) {
      if (formation.step !== 'blocked') continue;
      const code = formation.reason === 'DataLost' ? 'DATA_LOST' : 'FOREIGN_DISK';
      throw new LocalClusterError(code, formation.message);
    }
    return progress;
  }

  async #replaceLostFiles(processes: Processes): Promise<void> {
    const hasCertificate = (name: string): boolean =>
      existsSync(join(this.#files.member(name).peerTls, 'tls.crt'));
    if (![...processes.all.keys()].every(hasCertificate)) await this.#ensureCertificates();
    for (const name of processes.killMembersWithoutDisk()) {
      this.#options.onEvent?.({ type: 'disk-gone', name });
    }
  }

  #member(name: string): RunningMember {
    const found = this.#processes?.all.get(name);
    if (found === undefined) throw new Error(`cluster ${this.name} has no member ${name}`);
    return found;
  }

  async #ensureCertificates(): Promise<ClusterCertificates> {
    const definition = this.#definition;
    const certificates = await ensureCertificates({
      files: this.#files,
      cluster: definition.name,
      clusterId: this.clusterId,
      members: Object.keys(this.#state?.now.ports ?? {}),
      tlsEnabled: definition.spec.tlsEnabled,
      extraNames: definition.spec.tls.extraNames,
      given: definition.clientCertificate,
      nowMs: Date.now(),
    });
    this.#ca = certificates.clientCa;
    return certificates;
  }
}

const SETTLED: Progress = { missing: [], changing: [] };
