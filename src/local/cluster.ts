/**
 * A cluster of processes on this machine: kubelet (starts members, starts them again when they die) and, with
 * `reconciler.ts`, operator (certificates, bootstrap record, peers, users, members with a new disk) in one. Used by
 * `holdfast local`, the quick start, the crash tests and the benchmarks.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { ClusterAccess, ShardAccess } from '#backup/catalog/task.ts';
import type { Options } from '#node/config/options.ts';
import type { NodeClient } from '#admin-client/client.ts';
import type {
  HandOverResult,
  KeyspaceDigest,
  MemberStatus,
  UserSetting,
} from '#admin-client/wire.ts';
import { type Member, shardNames } from '#operator/topology/members.ts';
import { decideClusterMode } from '#operator/topology/shard-count.ts';
import { type Primary, primaryOf } from '#operator/topology/shard.ts';
import { equalSlotRanges } from '#operator/topology/slots.ts';
import { type BackupSource, sourceOf } from './member-access.ts';
import { type ClusterCertificates, ensureCertificates } from './certificates.ts';
import type { ClusterDefinition } from './definition.ts';
import { type ClusterFiles, clusterFiles, writeFile } from './files.ts';
import { liveChange } from './live-change.ts';
import { LOOPBACK, type MemberPorts } from './ports.ts';
import { type LocalMember, Processes, type RunningMember } from './processes.ts';
import { BlockedError, type Progress, Reconciler, type ReconcilerEvent } from './reconciler.ts';
import { readRecords } from './records.ts';
import { NOBODY_ASKED, rosterFor } from './member-list.ts';
import { makeSnapshot, type SnapshotDefinition, type SnapshotEnd } from './snapshots.ts';
import { type ClusterState, LiveState, loadState } from './state.ts';
import type { ProcessEvent } from './supervisor.ts';

export type { LocalMember } from './processes.ts';

/** Until the next look at members while something is missing, while shards and members change, and when all is well. */
const LOOK_AGAIN_MS = 50;
const CHANGING_MS = 200;
const WATCH_MS = 500;
const FIRST_SHARD = '0001';
const READY_WITHIN_MS = 60_000;
const RENEWAL_CHECK_MS = 12 * 3_600_000;

export interface LocalClusterOptions {
  readonly definition: ClusterDefinition;
  /** DIR: the cluster's files are in a folder of its name inside. Made when missing, never deleted. */
  readonly directory: string;
  /** Client port of the first data member; 0: any free; absent: as before, else spec.port. */
  readonly basePort?: number;
  /** Members of clusters that run beside this one: it keeps clear of their ports. */
  readonly beside?: readonly MemberPorts[];
  /** How long members may take until they are ready; default 60000. */
  readonly readyWithinMs?: number;
  /** Options of the node beyond what the manifest says. */
  readonly nodeOptions?: Partial<Options>;
  /** The host by which member `from` finds another, `to`: for tests with a network of their own in between. */
  readonly hostFor?: (from: string, to: string) => string;
  /**
   * A new cluster begins with the content of a backup: {@link LocalCluster.start} waits until somebody has brought it
   * to every member. Means nothing to a cluster that is there.
   */
  readonly beginsWithSeed?: boolean;
  /**
   * Brings the content of a backup to the members of a cluster that is not formed yet. Absent: it begins empty. Not
   * called for one that is there.
   */
  readonly bringContent?: (cluster: ClusterAccess) => Promise<unknown>;
  readonly onEvent?: (event: ClusterEvent) => void;
}

export type ClusterEvent =
  | ProcessEvent
  | ReconcilerEvent
  /** What the manifest asks for and the cluster that is there does not follow, in words. */
  | { readonly type: 'refused'; readonly message: string }
  /** Nobody but a person can go on; said once. */
  | { readonly type: 'blocked'; readonly message: string }
  /** A running member's data directory is gone: its process is ended, and starts with an empty one. */
  | { readonly type: 'disk-gone'; readonly name: string }
  /** A member that is not wanted any more is gone; `data` is where its data lies, '' for nowhere. */
  | { readonly type: 'gone'; readonly name: string; readonly data: string }
  /** Shards and members are as asked for again. */
  | { readonly type: 'settled' }
  | { readonly type: 'waiting'; readonly why: string };

export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

/** The cluster cannot be started, or not in time. */
export class LocalClusterError extends Error {
  override readonly name = 'LocalClusterError';
  readonly code: 'NOT_READY' | 'FOREIGN_DISK' | 'DATA_LOST';

  constructor(code: LocalClusterError['code'], message: string) {
    super(message);
    this.code = code;
  }
}

export class LocalCluster {
  readonly #options: LocalClusterOptions;
  readonly #files: ClusterFiles;
  #state: LiveState | null = null;
  /** What it goes by: in the mode that its members are in, and without what waits for a new start. */
  #definition: ClusterDefinition;
  #processes: Processes | null = null;
  #reconciler: Reconciler | null = null;
  #ca: string | null = null;
  #renewal: NodeJS.Timeout | null = null;
  #watch: NodeJS.Timeout | null = null;
  /** The last look at the members; one is over before the next begins. */
  #looking: Promise<unknown> = Promise.resolve();
  #stopping = false;
  /** Why nobody but a person can go on, as last said. */
  #blocked = '';
  /** Why shards and members stay as they are, as last said. */
  #refused = '';
  /** Shards or members were not as asked for, and it was not said yet that they are. */
  #isChanging = false;

  constructor(options: LocalClusterOptions) {
    this.#options = options;
    this.#definition = options.definition;
    this.#files = clusterFiles(options.directory, options.definition.name);
  }

  get name(): string {
    return this.#definition.name;
  }

  /** '' before {@link start} has begun. */
  get clusterId(): string {
    return this.#state?.now.clusterId ?? '';
  }

  /** For who makes a backup; null before it is formed. */
  get backupSource(): BackupSource | null {
    return sourceOf(this.#files, this.#definition);
  }

  /** Makes a backup, unless there is one of this name; how it ended. */
  async makeSnapshot(snapshot: SnapshotDefinition): Promise<SnapshotEnd> {
    const source = this.backupSource;
    if (source === null) throw new Error(`cluster ${this.name} is not formed`);
    return await makeSnapshot(snapshot, source, this.#options.directory, this.#files);
  }

  /** Where clients connect: the data members, in order. Empty before {@link start}. */
  get endpoints(): Endpoint[] {
    return this.members()
      .filter(({ kind }) => kind === 'data')
      .map(({ ports }) => ({ host: LOOPBACK, port: ports.client }));
  }

  /** False: clients see a plain Redis. */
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
   * Starts all members and resolves when every slot is served, by members that know their users. Shards and members
   * that the manifest asks for by now come and go meanwhile: see {@link settled}.
   */
  async start(): Promise<void> {
    const { nodeOptions = {}, onEvent, basePort = null, beside = [] } = this.#options;
    const definition = this.#decideMode();
    const { spec, encryptionKey } = definition;
    const roster = rosterFor(definition, this.#files, NOBODY_ASKED);
    // Those of shards that are gone, or never came to be, are cleared up at the first look.
    const names = new Set(roster.shards.map(({ name }) => name));
    const members = roster.members.filter(({ shard }) => names.has(shard));
    const wish = { basePort, beside, defaultPort: spec.port };
    const known = await loadState(this.#files, members, wish, spec.storage.adoptClusterId);
    const { engineVersion, clusterMode, durability } = spec;
    const serving = { engineVersion, clusterMode, durability };
    const state = new LiveState(this.#files, { ...known, serving });
    this.#state = state;
    if (encryptionKey !== null) writeFile(this.#files.encryptionKey, encryptionKey, 0o600);
    this.#processes = new Processes({
      definition,
      files: this.#files,
      clusterId: known.clusterId,
      nodeOptions,
      onEvent: (event) => onEvent?.(event),
    });
    await this.#run(members);
    const isBrought = await this.#bringContent(known);
    this.#reconciler = new Reconciler({
      definition,
      files: this.#files,
      state,
      members: this.#processes.all,
      hostFor: this.#options.hostFor ?? (() => LOOPBACK),
      beginsWithSeed: isBrought || (this.#options.beginsWithSeed ?? false),
      onEvent: (event) => onEvent?.(event),
    });
    this.#renewal = setInterval(() => {
      this.#ensureCertificates().catch((error: unknown) =>
        onEvent?.({ type: 'waiting', why: `certificates are not renewed: ${String(error)}` }),
      );
    }, RENEWAL_CHECK_MS);
    this.#renewal.unref();
    await this.ready();
    if (this.clusterMode && readRecords(this.#files).length === 1) await this.#lookForHiddenKeys();
    this.#watchLater();
  }

  /**
   * Goes by a changed manifest from the next look on, as far as a running cluster can; resolves to what that is, in
   * words. After {@link start}, also while an earlier change is under way.
   */
  follow(wanted: ClusterDefinition): Promise<readonly string[]> {
    return this.#inTurn(() => {
      const { definition, lines } = liveChange(this.#definition, wanted);
      this.#definition = definition;
      this.#processes?.follow(definition);
      this.#reconciler?.follow(definition);
      return lines;
    });
  }

  /** Starts those that do not run. */
  async #run(members: readonly Member[]): Promise<void> {
    const [state, processes] = [this.#state, this.#processes];
    if (state === null || processes === null) return;
    const added = members.filter(({ name }) => !processes.all.has(name));
    if (added.length === 0) return;
    await state.admit(added);
    const certificates = await this.#ensureCertificates();
    for (const member of added) {
      if (this.#stopping) return;
      processes.start(member, state.now.ports[member.name], certificates);
    }
  }

  /** False when there is nothing to bring, or the cluster is there. */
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
    const tlsDir = this.#files.courierTls;
    await bringContent({ name, namespace, clusterId, shards, tlsDir });
    return true;
  }

  /** Waits until the member answers. */
  async #idOf(name: string): Promise<string> {
    const { readyWithinMs = READY_WITHIN_MS } = this.#options;
    const deadlineMs = performance.now() + readyWithinMs;
    for (;;) {
      try {
        return (await this.statusOf(name)).memberId;
      } catch (error) {
        if (performance.now() > deadlineMs) throw error;
      }
      await new Promise((resolve) => setTimeout(resolve, LOOK_AGAIN_MS));
    }
  }

  /** The cluster may have been a plain one before, with more databases than cluster mode has. */
  async #lookForHiddenKeys(): Promise<void> {
    const primary = await this.primaryOf(FIRST_SHARD);
    const { furtherKeys = 0 } = primary === null ? {} : await this.statusOf(primary);
    if (furtherKeys === 0) return;
    const message =
      `databases 1 to 15 have ${furtherKeys} keys, which clients cannot reach in cluster mode: ` +
      'start it with clusterMode: false to get them';
    this.#options.onEvent?.({ type: 'refused', message });
  }

  /** While there are several shards their members are in cluster mode, whatever the manifest says. */
  #decideMode(): ClusterDefinition {
    const { definition, onEvent } = this.#options;
    const { spec } = definition;
    const numShards = Math.max(1, readRecords(this.#files).length);
    const { clusterMode, refused } = decideClusterMode(spec.clusterMode, { numShards });
    for (const message of refused) onEvent?.({ type: 'refused', message });
    this.#definition = { ...definition, spec: { ...spec, clusterMode } };
    return this.#definition;
  }

  /** Stops all members gracefully and resolves when the last is gone. Data and ports are kept. */
  async stop(): Promise<void> {
    this.#stopping = true;
    if (this.#renewal !== null) clearInterval(this.#renewal);
    if (this.#watch !== null) clearTimeout(this.#watch);
    await this.#processes?.stop();
    await this.#looking;
    this.#processes?.close();
  }

  /** Sends a signal to a member's process; it is restarted when that ends it. False: it is not running. */
  kill(name: string, signal: NodeJS.Signals): boolean {
    return this.#member(name).process.kill(signal);
  }

  /** How often a member has been started again. */
  restartsOf(name: string): number {
    return this.#member(name).process.restarts;
  }

  /** Rejects with a NodeClientError when the member does not answer. */
  async statusOf(name: string): Promise<MemberStatus> {
    return await this.#member(name).client.status();
  }

  /** Asks a member what this class has no words for. */
  clientOf(name: string): NodeClient {
    return this.#member(name).client;
  }

  async digestOf(name: string): Promise<KeyspaceDigest> {
    return await this.#member(name).client.digest();
  }

  /** The name of the member that serves a shard's writes now; null when none does. */
  async primaryOf(shard: string): Promise<string | null> {
    return (await this.#findPrimary(shard))?.name ?? null;
  }

  /** Asks the primary of a shard to hand over to whom it chooses; resolves when another leads. */
  async handOver(shard: string): Promise<HandOverResult> {
    const primary = await this.#findPrimary(shard);
    if (primary === undefined) throw new Error(`shard ${shard} has no primary now`);
    const { configIndex, term } = primary.status;
    return await this.#member(primary.name).client.handOver({ configIndex, term });
  }

  async #findPrimary(shard: string): Promise<Primary | undefined> {
    return primaryOf((await this.#reconciler?.observe(shard)) ?? []);
  }

  /**
   * Resolves when every member is ready again and votes; rejects when that takes too long. It does not wait for shards
   * and members that are being added or taken away while all slots are served.
   */
  async ready(): Promise<void> {
    const { readyWithinMs = READY_WITHIN_MS, onEvent } = this.#options;
    const deadlineMs = performance.now() + readyWithinMs;
    for (;;) {
      const waiting = (await this.#look()).missing.join('; ');
      if (waiting === '' || this.#stopping) return;
      onEvent?.({ type: 'waiting', why: waiting });
      if (performance.now() > deadlineMs) {
        const message = `not ready after ${readyWithinMs} ms: ${waiting}; see ${this.#files.root}/*/node.log`;
        throw new LocalClusterError('NOT_READY', message);
      }
      await new Promise((resolve) => setTimeout(resolve, LOOK_AGAIN_MS));
    }
  }

  /** Resolves when shards and members are as asked for, or stay as they are for a reason that was told. */
  async settled(): Promise<void> {
    for (;;) {
      const { missing, changing } = await this.#look();
      if (missing.length + changing.length === 0 || this.#stopping) return;
      await new Promise((resolve) => setTimeout(resolve, CHANGING_MS));
    }
  }

  /** Looks after the members for as long as the cluster runs. */
  #watchLater(delayMs = WATCH_MS): void {
    if (this.#stopping) return;
    this.#watch = setTimeout(() => void this.#watchNow(), delayMs);
  }

  async #watchNow(): Promise<void> {
    const { onEvent } = this.#options;
    let progress: Progress = SETTLED;
    let blocked = '';
    try {
      progress = await this.#look();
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
    const calmMs = changing.length > 0 ? CHANGING_MS : WATCH_MS;
    this.#watchLater(missing.length > 0 ? LOOK_AGAIN_MS : calmMs);
  }

  /** One step for every shard; what is missing. */
  #look(): Promise<Progress> {
    return this.#inTurn(() => this.#lookNow());
  }

  #inTurn<T>(step: () => T | Promise<T>): Promise<T> {
    const done = this.#looking.then(step);
    this.#looking = done.catch(() => undefined);
    return done;
  }

  async #lookNow(): Promise<Progress> {
    const [reconciler, processes] = [this.#reconciler, this.#processes];
    if (this.#stopping || reconciler === null || processes === null) return SETTLED;
    const { onEvent } = this.#options;
    await this.#replaceLostFiles(processes);
    try {
      const look = await reconciler.look();
      if (look.refused !== '' && look.refused !== this.#refused) {
        onEvent?.({ type: 'refused', message: look.refused });
      }
      this.#refused = look.refused;
      await this.#run(look.members);
      const progress = await reconciler.advance(look);
      for (const { name } of look.departed) {
        if (this.#stopping) return SETTLED;
        const data = await processes.dismiss(name);
        this.#state?.dismiss(name);
        onEvent?.({ type: 'gone', name, data });
      }
      const { missing, changing } = progress;
      if (changing.length + look.departed.length > 0) this.#isChanging = true;
      else if (this.#isChanging && missing.length === 0) {
        this.#isChanging = false;
        onEvent?.({ type: 'settled' });
      }
      return progress;
    } catch (error) {
      if (!(error instanceof BlockedError)) throw error;
      const code = error.reason === 'DataLost' ? 'DATA_LOST' : 'FOREIGN_DISK';
      throw new LocalClusterError(code, error.message);
    }
  }

  async #replaceLostFiles(processes: Processes): Promise<void> {
    const hasCertificate = (name: string): boolean =>
      existsSync(join(this.#files.member(name).peerTls, 'tls.crt'));
    if (![...processes.all.keys()].every(hasCertificate)) await this.#ensureCertificates();
    for (const name of processes.endThoseWithoutDisk()) {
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
