/**
 * Connects the member's pure state machine to the log, the sockets and the admin API. This file contains only wiring.
 *
 * A node with an empty disk is unformed: it has a memberId, serves the admin API, and waits for its shard's bootstrap
 * record. After that, the member runs until the process exits.
 */
import { createHash, randomBytes, randomInt } from 'node:crypto';
import { performance } from 'node:perf_hooks';
import { setTimeout as delay } from 'node:timers/promises';
import type { Logger } from 'pino';
import type { Clock } from '#base/clock.ts';
import { InvariantError } from '#base/invariant.ts';
import { Prng } from '#base/prng.ts';
import { AdminServer } from '#node/admin/admin.ts';
import { logMemberEvents } from '#node/admin/event-log.ts';
import type { BootstrapRecord, PeerHint } from '#protocol/admin/wire.ts';
import { MemberAdmin, type AdminNode, roleOf } from '#node/admin/member-admin.ts';
import type { PieceFiles } from '#node/admin/snapshot-piece.ts';
import type { MetricsSample } from '#monitoring/metrics/metrics.ts';
import { sampleOf } from '#node/admin/metrics/sample.ts';
import type { ProbeServer } from '#node/admin/probes.ts';
import { processInfo } from '#node/admin/process-info.ts';
import { AuditLog } from '#protocol/auth/audit-log.ts';
import { TokenVerifier } from '#protocol/auth/token-verifier.ts';
import { CLIENT_LISTENER } from '#protocol/slots/descriptor.ts';
import { CommandIndex } from '#engine/commands/command-index.ts';
import { admittedCommands } from '#engine/commands/table.ts';
import type { Options } from '#protocol/config/options.ts';
import { choosePath, transportOf, trimHeap } from '#node/io/paths.ts';
import type { Transport } from '#node/io/transport.ts';
import { isDamage, LogCorruptionError } from '#node/log/errors.ts';
import { type Identity, openIdentityOrDamage } from '#node/log/identity.ts';
import type { Log } from '#node/log/log.ts';
import { ClientListener } from '#node/net/clients.ts';
import { clusterIdOf } from '#node/net/identity.ts';
import { TlsFiles, awaitRotation } from '#node/net/tls-files.ts';
import { NO_HEARTBEAT_THREAD } from '#node/raft/options.ts';
import { EXTERNAL_LISTENER } from '#node/session/connection/connection.ts';
import { COMMAND_DURATION_BOUNDS_SECONDS } from '#node/session/statistics.ts';
import { memberOptionsOf, raftOptionsOf } from '#node/shard/configure.ts';
import type { Directory } from '#node/shard/directory.ts';
import { Member } from '#node/shard/member.ts';
import type { MemberOptions, ProcessInfo } from '#node/shard/options.ts';
import { PEER_FRAME_SNAPSHOT } from '#node/shard/ports.ts';
import { Ownership } from '#node/shard/slots/ownership.ts';
import { ExternalPort } from './external-port.ts';
import { GcMonitor } from './memory/gc-monitor.ts';
import { InitialSnapshotFiles } from './initial-snapshot.ts';
import { createIoThreadPool } from './io-thread-pool.ts';
import { Loop } from './loop.ts';
import { luaParts } from './lua-program.ts';
import { MemberRemovedError } from './member-removed.ts';
import { ownIdentity } from './own-identity.ts';
import { PeerNetwork } from './peers.ts';
import { createProbeServer } from './probe-server.ts';
import { readinessOf } from './readiness.ts';
import { SentinelPort, sentinelPortOf } from './sentinel-port.ts';
import { type OpenedStorage, Storage } from './storage.ts';
import { createTier } from './tier.ts';
import { vectorPlatform } from './vector-platform.ts';

/** The delay that lets a response be sent before the process exits. */
const EXIT_DELAY_MS = 100;

const clock: Clock = {
  monotonicMs: () => performance.now(),
  wallMs: () => Date.now(),
};

/** Exits the process after a fatal error in an asynchronous callback. */
export type Fatal = (error: unknown, what: string) => never;

export class Node implements AdminNode {
  readonly name: string;
  readonly memberId: string;
  readonly clusterId: string;
  readonly shard: string;
  readonly kind: 'data' | 'log';
  readonly version: string;
  readonly maxmemoryBytes: number;
  readonly handOverTimeoutMs: number;
  member: Member | null = null;
  damage: AdminNode['damage'] = null;
  readonly #options: Options;
  readonly #logger: Logger;
  readonly #audit: AuditLog;
  readonly #fatal: Fatal;
  readonly #transport: Transport;
  readonly #storage: Storage;
  readonly #identity: Identity<BootstrapRecord, PeerHint>;
  readonly #clientTls: TlsFiles | null;
  readonly #peerTls: TlsFiles | null;
  readonly #peers: PeerNetwork;
  readonly #external: ExternalPort;
  readonly #admin: AdminServer;
  readonly #probes: ProbeServer;
  readonly #commands: CommandIndex;
  readonly #runId = randomBytes(20).toString('hex');
  #clients: ClientListener | null = null;
  /** Null once the disk belongs to a shard. */
  #initialSnapshots: InitialSnapshotFiles | null;
  #sentinel: SentinelPort | null = null;
  readonly #loop: Loop;
  isStopping = false;

  constructor(options: Options, log: Logger, version: string, fatal: Fatal) {
    this.#fatal = fatal;
    this.#options = options;
    const testing = options.enableTestCommands === 'yes';
    this.#commands = new CommandIndex(admittedCommands(testing, options.engineVersion));
    this.#logger = log;
    this.#audit = new AuditLog(log);
    const { path: ioPath, reason } = choosePath(options.ioPath);
    if (reason !== '') log.warn({ reason }, 'using the portable I/O path, which is slower');
    this.#transport = transportOf(ioPath);
    this.#loop = this.#newLoop();
    this.version = version;
    this.name = options.member;
    this.shard = options.shard;
    this.kind = options.kind;
    this.maxmemoryBytes = options.maxmemory;
    this.handOverTimeoutMs = options.handOverTimeoutMs;
    this.#storage = new Storage(options, ioPath, log, clock, {
      persisted: (seq) => this.member?.persisted(seq),
      loaded: () => this.member?.entriesLoaded(),
      opening: () => this.#probes.beat(),
      failed: (error) => fatal(error, 'a write to the log failed'),
    });
    this.#identity = openIdentityOrDamage<BootstrapRecord, PeerHint>(options.dataDir);
    this.memberId = this.#identity.memberId;
    if (this.#identity.damage !== null) this.#reportDamage(this.#identity.damage);
    this.#clientTls = this.#tlsFiles(options.clientTlsDir);
    this.#peerTls = this.#tlsFiles(options.peerTlsDir);
    this.#external = new ExternalPort(this.#clientTls, log);
    const peerTls = this.#peerTls;
    const ownCluster = peerTls === null ? '' : clusterIdOf(peerTls.current.cert);
    this.clusterId = this.record?.clusterId ?? ownCluster;
    this.#peers = new PeerNetwork({
      self: ownIdentity(options, this.clusterId, this.memberId),
      options,
      transport: this.#transport,
      tls: peerTls,
      clientTls: this.#clientTls !== null,
      log,
      hostedProgram: () => this.#probes.workerSpec(),
      mapChanged: () => this.#loop.wakeAtOnce(),
      shardChanged: () => this.#loop.endRest(),
      frame: (from, frameType, payload) => this.#frame(from, frameType, payload),
      client: (origin, take) =>
        this.#clients === null
          ? 'this member serves no clients'
          : this.#clients.adopt(origin, take),
      lost: (memberId) => this.#clients?.lost(memberId),
    });
    this.#admin = new AdminServer(
      {
        host: options.adminHost,
        port: options.adminPort,
        clusterId: this.clusterId,
        tls: this.#peerTls,
      },
      new MemberAdmin(this),
    );
    this.#initialSnapshots = this.everFormed
      ? null
      : new InitialSnapshotFiles({
          files: this.#storage.openInitialSnapshots(),
          memberId: this.memberId,
          clusterId: this.clusterId,
          shard: this.shard,
        });
    this.#probes = createProbeServer(options, {
      node: this,
      clock,
      ready: () => readinessOf(this),
      sample: (loopLagSeconds) => this.#sample(loopLagSeconds),
      onBeat: (lateMs) => this.#storage.checkSyncs(lateMs),
      onError: (error) => fatal(error, 'the probe server failed'),
    });
  }

  // AdminNode implementation.

  get record(): BootstrapRecord | null {
    return this.#identity.record;
  }

  get ready(): boolean {
    return readinessOf(this).ready && this.disk.healthy;
  }

  get everFormed(): boolean {
    return this.#identity.everFormed;
  }

  get initialSnapshots(): InitialSnapshotFiles | null {
    return this.everFormed ? null : this.#initialSnapshots;
  }

  get disk(): AdminNode['disk'] {
    const { space } = this.#storage;
    return this.member?.keyspace.tier?.refusesLoads === true ? { ...space, healthy: false } : space;
  }

  get clientHost(): string {
    return this.#peers.advertised(CLIENT_LISTENER)?.host ?? '';
  }

  get external(): AdminNode['external'] {
    const own = this.#peers.advertised(EXTERNAL_LISTENER);
    return { ...this.#external.status, address: own ? { host: own.host, port: own.port } : null };
  }

  get certificates(): AdminNode['certificates'] {
    const when = (files: TlsFiles | null): string =>
      files === null ? '' : new Date(files.current.notAfterMs).toISOString();
    return { clientNotAfter: when(this.#clientTls), peerNotAfter: when(this.#peerTls) };
  }

  get neededKeys(): readonly string[] {
    return this.#storage.keys?.needed ?? [];
  }

  get quorum(): boolean {
    const { member } = this;
    if (member === null) return false;
    if (member.raft.role === 'leader') return member.leaseHolds();
    const contactMs = Math.max(member.leaderContactMs, member.heartbeatContactMs);
    // 0 means no contact. The clock starts with the process, so at first 0 would count as recent.
    if (contactMs === 0) return false;
    return clock.monotonicMs() - contactMs < this.#options.electionTimeoutMs * 2;
  }

  monotonicMs(): number {
    return clock.monotonicMs();
  }

  /** Starts the member from a bootstrap record, which shows whether it is a first voter or joins later. */
  async form(record: BootstrapRecord): Promise<void> {
    // Create the log first, so that a record without a log always means that the log was lost.
    let opened = await this.#storage.open();
    this.#identity.form(record);
    this.#logger.info({ clusterId: record.clusterId, shard: record.shard }, 'shard formed');
    await this.#initialSnapshots?.close();
    this.#initialSnapshots = null;
    if (!this.#hasInitialSnapshot(record)) {
      this.#storage.dropInitialSnapshot();
    } else {
      try {
        opened = await this.#storage.installInitialSnapshot();
      } catch (error) {
        // The next start resumes from this step.
        this.#fatal(error, 'could not install the initial snapshot');
      }
    }
    await this.#startMember(record, opened);
  }

  /** Only the first voters hold the initial snapshot. Members that join later receive a regular snapshot. */
  #hasInitialSnapshot({ seed, voters }: BootstrapRecord): boolean {
    return seed !== undefined && voters.some(({ memberId }) => memberId === this.memberId);
  }

  get feedLog(): AdminNode['feedLog'] {
    return this.#storage.log;
  }

  beginSnapshotRead(): PieceFiles {
    // Ticks collect the garbage of the transfer.
    this.#loop.endRest();
    return this.#storage.snapshots;
  }

  nameOf(memberId: string): string {
    return this.#peers.nameOf(memberId);
  }

  archiveData(): void {
    this.#identity.archiveData();
    // Stop acting under the old memberId. The next start creates a new one.
    this.member = null;
    setTimeout(
      () => this.#fatal(new MemberRemovedError(this.memberId), 'restarting as a new member'),
      EXIT_DELAY_MS,
    );
  }

  keepPeers(peers: readonly PeerHint[]): Promise<void> {
    this.#identity.savePeers(peers);
    this.#peers.use(peers);
    return this.#external.use(peers.find(({ name }) => name === this.name)?.external);
  }

  // Lifecycle.

  /** Starts the heartbeat thread, and listens for peers and probes. */
  async listen(): Promise<void> {
    await Promise.all([this.#probes.start(), this.#peers.listen()]);
  }

  /** Starts the admin API and, if the disk belongs to a shard, the member. Call it after {@link listen}. */
  async start(): Promise<void> {
    this.#clientTls?.start();
    this.#peerTls?.start();
    // Read the record first: a bootstrap request that arrives after this starts the member itself.
    const { record } = this;
    await this.#admin.listen();
    const { path: ioPath } = this.#transport;
    this.#logger.info({ memberId: this.memberId, formed: record !== null, ioPath }, 'node started');
    if (record === null) return;
    try {
      await this.#startMember(record, await this.#storage.reopen(this.#hasInitialSnapshot(record)));
    } catch (error) {
      if (!isDamage(error)) throw error;
      this.#reportDamage(error);
      // Other members count a voter with an open link as present, and would refuse a recovery.
      this.#peers.links.close();
    }
  }

  /** The process stays up without a member, so that the operator can see the damage and decide on a rebuild. */
  #reportDamage({ code, message }: Error & { readonly code: string }): void {
    this.damage = { code, message };
    this.#logger.error({ code, reason: message }, 'the data of this member is damaged');
  }

  /**
   * Shuts down gracefully: switches over, redirects clients during the grace period, closes connections and syncs the
   * log.
   */
  async stop(signal: string): Promise<void> {
    if (this.isStopping) return;
    this.isStopping = true;
    this.#storage.keys?.freeze();
    this.#logger.info({ signal }, 'stopping');
    const { member } = this;
    if (member?.state === 'primary' && member.raft.membership.voters.length > 1) {
      const result = await member.switchover({
        configIndex: member.raft.configIndex,
        term: member.raft.term,
        target: '',
        timeoutMs: this.#options.handOverTimeoutMs,
      });
      this.#logger.info({ result }, 'switchover before shutdown ended');
    }
    // Even an idle member must wait: its Services send it new connections until kube-proxy has removed the endpoint.
    if (this.#clients !== null) await delay(this.#options.farewellMs);
    await Promise.all([this.#clients?.close(), this.#sentinel?.close()]);
    this.member?.flush();
    this.#audit.flush();
    await this.#peers.close();
    await this.#storage.close();
    this.#identity.close();
  }

  async #startMember(
    record: BootstrapRecord,
    { log, snapshots, recovered }: OpenedStorage,
  ): Promise<void> {
    const options = this.#options;
    const voters = record.voters.map(({ memberId }) => memberId);
    const ownership = new Ownership(record.slots);
    const directory = this.#peers.formed(record, ownership, this.#identity.peers);
    const member = new Member(
      this.#memberOptions(record, ownership, log, directory),
      {
        clock,
        disk: log,
        snapshots,
        tier: createTier(options, this.#logger, this.#fatal),
        peers: this.#peers.links,
        events: logMemberEvents(this.#logger),
        lua: luaParts(this.#logger),
        vectors: vectorPlatform(options, this.#logger, () => this.#loop.wake()),
        tokens: new TokenVerifier(this.#logger),
        audit: this.#audit,
        heartbeat: this.#peers.heartbeat.command,
        forwarder: this.#peers.proxiedConnections,
        outdated: () => this.archiveData(),
        wake: () => this.#loop.wake(),
        wakeAtOnce: () => this.#loop.wakeAtOnce(),
        wakeAt: (timeMs) => this.#loop.wakeAt(timeMs),
      },
      recovered({ voters, learners: [] }),
    );
    this.member = member;
    this.#loop.start();
    if (this.kind === 'log') return;
    this.#clients = new ClientListener(
      {
        transport: this.#transport,
        listener: CLIENT_LISTENER,
        host: options.clientHost,
        port: options.clientPort,
        tls: this.#clientTls,
        clientAuth: options.clientAuth,
        maxConnections: options.maxConnections,
        hasMemoryFor: (bytes) => member.host.clientMemory.hasCapacityFor(bytes),
        socketBudgetBytes: () => member.host.budget.clientBytes / 2,
        keepAliveSeconds: () => member.host.settings.number('tcp-keepalive'),
        ioThreads: createIoThreadPool(options, this.#transport, this.#clientTls, this.#logger),
      },
      member.host,
    );
    const port = await this.#clients.listen();
    this.#logger.info({ port, tls: this.#clientTls !== null }, 'listening for clients');
    const own = this.#identity.peers.find(({ name }) => name === this.name);
    await this.#external.serve(this.#clients, own?.external);
    if (!ownership.isWhole || sentinelPortOf(options) === 0) return;
    this.#sentinel = new SentinelPort({
      options,
      transport: this.#transport,
      member,
      memberId: this.memberId,
      map: this.#peers.map,
      linksDown: () => this.#peers.linksDown,
      needsTick: () => this.#loop.endRest(),
      tls: this.#clientTls,
      clock,
      log: this.#logger,
    });
    await this.#sentinel.listen();
  }

  #newLoop(): Loop {
    const garbage = new GcMonitor(this.#options.memoryLimit, () => trimHeap(this.#transport.path));
    return new Loop({
      clock,
      electionTimeoutMs: this.#options.electionTimeoutMs,
      member: () => this.member,
      ticked: ({ raft, host }, nowMs) => {
        this.#peers.tick(raft, nowMs);
        this.#sentinel?.tick();
        if (raft.leaderId !== '') this.#storage.reclaimSpace(nowMs);
        const { clientMemory } = host;
        clientMemory.measureContainer ??= (isNeeded) => {
          garbage.check(clock.monotonicMs(), clientMemory.fixedBytes, isNeeded);
          return garbage;
        };
        clientMemory.container = clientMemory.measureContainer(false);
      },
      // Publish immediately, because clients of imported slots wait at the source shard until it learns the new owner.
      slotsChanged: ({ raft }) => this.#peers.publish(raft, clock.monotonicMs()),
    });
  }

  #frame(from: string, frameType: number, payload: Uint8Array): void {
    if (frameType === PEER_FRAME_SNAPSHOT) this.#loop.endRest();
    try {
      this.member?.receive(from, frameType, payload);
    } catch (error) {
      if (error instanceof InvariantError || error instanceof LogCorruptionError) throw error;
      this.#logger.error(
        { memberId: from, frameType, reason: (error as Error).message },
        'could not process a peer frame',
      );
    }
  }

  get #io(): ProcessInfo['io'] {
    return { path: this.#transport.path, isLogDirect: this.#storage.isDirect };
  }

  #memberOptions(
    record: BootstrapRecord,
    ownership: Ownership,
    log: Log,
    { logMembers, formatLevels }: Directory,
  ): MemberOptions {
    const options = this.#options;
    const life = [record.clusterId, record.shard, record.createdAt].join('/');
    const seed = createHash('sha256').update(life).digest();
    return {
      ...memberOptionsOf(options, log.maxPayloadBytes, ownership),
      identity: {
        clusterId: record.clusterId,
        cluster: options.cluster,
        shard: record.shard,
        name: this.name,
        memberId: this.memberId,
        kind: this.kind,
        logMembers,
        formatLevels,
        version: this.version,
      },
      raft: {
        ...raftOptionsOf(options),
        id: this.memberId,
        random: new Prng(randomInt(2 ** 32)),
        reader: log,
        freeBytes: () => log.freeBytes,
        votePort: NO_HEARTBEAT_THREAD,
      },
      hashSeed: [seed.readUInt32LE(0), seed.readUInt32LE(4)],
      commands: this.#commands,
      randomBytes,
      ...(options.enableTestCommands === 'yes' ? { stall } : {}),
      ownership,
      map: this.#peers.map,
      linksDown: () => this.#peers.linksDown,
      process: () =>
        processInfo(this.#runId, options, this.#io, this.#clients, this.#peers.links, log),
    };
  }

  #sample(loopLagSeconds: number): MetricsSample {
    const options = this.#options;
    const { member } = this;
    const seconds = (files: TlsFiles | null): number => (files?.current.notAfterMs ?? 0) / 1000;
    return sampleOf({
      member,
      commands: this.#commands,
      durationBoundsSeconds: COMMAND_DURATION_BOUNDS_SECONDS,
      role: roleOf(member, this.kind),
      info: {
        version: this.version,
        engine: options.engine,
        engine_version: options.engineVersion,
        kind: this.kind,
        member_id: this.memberId,
      },
      io: this.#io,
      clients: this.#clients?.stats ?? null,
      log: this.#storage.log,
      diskReserveBytes: options.diskReserveBytes,
      usualSyncSeconds: this.#storage.usualSync.seconds(clock.monotonicMs()),
      syncDurations: this.#storage.syncDurations,
      maxmemoryBytes: options.maxmemory,
      linkStates: this.#peers.links.linkStates(),
      heartbeatStates: this.#peers.heartbeat.linkStates(),
      traffic: this.#peers.links.traffic,
      droppedFrames: this.#peers.links.droppedFrames,
      droppedMessages: this.#peers.links.droppedMessages,
      loopLagSeconds,
      notAfterSeconds: { client: seconds(this.#clientTls), peer: seconds(this.#peerTls) },
      nowMs: clock.monotonicMs(),
      nameOf: (memberId) => this.nameOf(memberId) || memberId,
    });
  }

  #tlsFiles(directory: string): TlsFiles | null {
    if (directory === '') return null;
    awaitRotation(directory, stall);
    return new TlsFiles({
      directory,
      reloadMs: this.#options.tlsReloadMs,
      onError: (error) =>
        this.#logger.error(
          { directory, reason: error.message },
          'could not reload the TLS files; keeping the current certificates',
        ),
    });
  }
}

/** Blocks this thread, as a slow command would. */
function stall(durationMs: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, durationMs);
}
