/**
 * Implements the admin API for the member in this process; `admin.ts` serves it over HTTP. Before bootstrap there is no
 * member, only a disk with a memberId. The server code creates the member through {@link AdminNode.form}.
 */
import { NEWEST_ENGINE_VERSION } from '#base/engine-version.ts';
import { generationOf } from '#base/generation.ts';
import { NEVER_FOLLOWED } from '#storage/following/state.ts';
import { PROCESS_UNIT } from '#storage/process-unit.ts';
import { maxUnitBytes } from '#node/shard/following/limits.ts';
import type { Member } from '#node/shard/member.ts';
import type { FeedLog } from '#node/shard/ports.ts';
import type { RecoveryRefusal } from '#node/shard/replication/generations.ts';
import type {
  BootstrapRecord,
  FollowerStatus,
  SwitchoverRequest,
  HeldInitialSnapshot,
  MembershipRequest,
  MigrationRequest,
  PeerHint,
  RecoverRequest,
  InitialSnapshot,
  InitialSnapshotCheck,
  ArchiveDataRequest,
  Settings as SettingsRequest,
  SlotSizes,
  SnapshotList,
} from '#protocol/admin/wire.ts';
import type {
  AdminHandler,
  Answer,
  FollowingRequest,
  LogRequest,
  MemberStatus,
  Piece,
  Refusal,
  SlotSizesProgress,
} from './handler.ts';
import { answerFollowing } from './following.ts';
import { readLogPage } from './log-page.ts';
import { SlicedDigest } from './sliced-digest.ts';
import { SlotSurvey } from './slot-survey.ts';
import { type PieceFiles, snapshotPiece } from './snapshot-piece.ts';

/** Stores the initial snapshot until the shard is formed. */
export interface InitialSnapshotStore {
  readonly held: HeldInitialSnapshot | null;
  put(offset: number, octets: Uint8Array): Promise<Answer<Record<string, never>>>;
  finish(sizeBytes: number): Promise<Answer<InitialSnapshot | InitialSnapshotCheck>>;
  /** Returns why the stored snapshot does not match `record`, or null if it matches. */
  mismatch(record: BootstrapRecord): string | null;
}

/** The state and operations that the node's server code provides to the admin API. */
export interface AdminNode {
  readonly name: string;
  readonly memberId: string;
  /** From the bootstrap record, or else from the peer certificate. */
  readonly clusterId: string;
  readonly shard: string;
  readonly kind: 'data' | 'log';
  readonly version: string;
  readonly maxmemoryBytes: number;
  readonly handOverTimeoutMs: number;
  /** Null before bootstrap. */
  readonly record: BootstrapRecord | null;
  /** Null before bootstrap. */
  readonly member: Member | null;
  /** Null until the storage is open. */
  readonly feedLog: FeedLog | null;
  readonly damage: MemberStatus['damage'];
  readonly ready: boolean;
  /** This disk ever belonged to a shard. */
  readonly everFormed: boolean;
  /** Null on a disk that ever belonged to a shard. */
  readonly initialSnapshots: InitialSnapshotStore | null;
  readonly disk: {
    readonly healthy: boolean;
    readonly freeBytes: number;
    readonly totalBytes: number;
  };
  /** The host that is advertised to clients for this member; '' if the member is not advertised. */
  readonly clientHost: string;
  readonly external: MemberStatus['external'];
  /** RFC 3339; '' without TLS. */
  readonly certificates: { readonly clientNotAfter: string; readonly peerNotAfter: string };
  readonly neededKeys: readonly string[];
  /** A majority of the voters was reachable within the last election timeout. */
  readonly quorum: boolean;
  readonly isStopping?: boolean;
  monotonicMs(): number;
  /** Stores `record` permanently, syncs it and starts the member. */
  form(record: BootstrapRecord): Promise<void>;
  keepPeers(peers: readonly PeerHint[]): Promise<void>;
  /** Archives the data, gives up the memberId permanently and exits the process. */
  archiveData(): void;
  /** Wakes a resting member and returns its snapshot files. Requires a member. */
  beginSnapshotRead(): PieceFiles;
  /** The name of a member of this shard, '' when unknown. */
  nameOf(memberId: string): string;
}

const NOT_FORMED: Refusal = {
  status: 409,
  error: 'NotFormed',
  message: 'this member does not belong to a shard yet',
};

const NO_INITIAL_SNAPSHOTS = refuse('AlreadyFormed', 'this disk belongs, or belonged, to a shard');

export class MemberAdmin implements AdminHandler {
  readonly #node: AdminNode;
  #survey: SlotSurvey | null = null;
  #digest: SlicedDigest | null = null;
  /** Damaged data was archived, and the process is about to exit. */
  #isRestarting = false;

  constructor(node: AdminNode) {
    this.#node = node;
  }

  status(): MemberStatus {
    const node = this.#node;
    const { member, record, damage } = node;
    const raft = member?.raft;
    const { epoch, isFollowing } = member?.host.following.mode ?? NEVER_FOLLOWED;
    const tier = member?.keyspace.tier?.statistics;
    return {
      member: node.name,
      memberId: node.memberId,
      clusterId: record?.clusterId ?? (damage === null ? '' : node.clusterId),
      shard: node.shard,
      kind: node.kind,
      version: node.version,
      newestEngineVersion: NEWEST_ENGINE_VERSION,
      formed: record !== null || damage !== null,
      record,
      damage,
      disk: { everFormed: node.everFormed, ...node.disk },
      role: roleOf(member, node.kind),
      ready: node.ready,
      term: raft?.term ?? 0,
      leader: raft?.leaderId ?? '',
      lease: member?.leaseHolds() ?? false,
      commitIndex: raft?.commitIndex ?? 0,
      appliedIndex: member?.applier.appliedIndex ?? 0,
      lastIndex: raft?.lastIndex ?? 0,
      lastTerm: raft?.termAt(raft.lastIndex) ?? 0,
      configIndex: raft?.configIndex ?? 0,
      voters: raft?.membership.voters ?? [],
      learners: raft?.membership.learners ?? [],
      followers: followersOf(node),
      slots: (member?.ownership.spans ?? []).map(([first, last]) => `${first}-${last}`),
      settingsRevision: member?.settings?.revision ?? 0,
      hasTokenTrust: member?.settings?.tokenTrust !== undefined,
      captures: member?.captures.status() ?? [],
      isAsync: member?.host.waitsForCommit === false,
      hasFeed: true,
      addressUnit: PROCESS_UNIT,
      following: { epoch, isFollowing },
      refusedUsers: member?.refusedUsers ?? [],
      clockSkewMs: Math.round(member?.time.skewMs() ?? 0),
      quorum: node.quorum,
      ...(node.isStopping === true && { isStopping: true }),
      keys: member?.keyspace.size ?? 0,
      furtherKeys: member === null ? 0 : member.keyspace.size - member.keyspace.sizeOf(0),
      memoryBytes: member?.keyspace.memoryBytes ?? 0,
      reservedBytes: member?.captures.reservedBytes ?? 0,
      isBuildingIndexes: member?.host.search.isBuildingIndexes ?? false,
      searchIndexBytes: member?.keyspace.searchIndexBytes ?? 0,
      maxmemoryBytes: node.maxmemoryBytes,
      maxmemoryPolicy: member?.host.settings.get('maxmemory-policy') ?? 'noeviction',
      maxResidentBytes: tier?.limitBytes ?? 0,
      measuredIneligibleBytes: tier?.ineligibleBytes ?? 0,
      ineligibleBytes:
        tier === undefined ? 0 : (tier.coldKeys > 0 && tier.ineligibleBytes) || tier.hotBytes,
      clientHost: node.clientHost,
      external: node.external,
      certificates: node.certificates,
      neededKeys: node.neededKeys,
      moves: member?.state === 'primary' ? member.slotMigration.status() : null,
      retired: member?.slotMigration.ledger.retired ?? false,
      seed: node.initialSnapshots?.held ?? null,
    };
  }

  get maxUnitBytes(): number {
    const { member } = this.#node;
    return member === null ? 0 : maxUnitBytes(member.host);
  }

  following(request: FollowingRequest): Promise<Answer<object>> {
    const { member } = this.#node;
    return member === null
      ? Promise.resolve({ refusal: NOT_FORMED })
      : answerFollowing(member, request);
  }

  async bootstrap(record: BootstrapRecord): Promise<Answer<Record<string, never>>> {
    const node = this.#node;
    const refusal = refusalFor(node, record);
    if (refusal !== null) return refusal;
    if (node.record !== null) return { ok: {} };
    if (!record.voters.some(({ memberId }) => memberId === node.memberId)) {
      return refuse('NotAVoter', `memberId ${node.memberId} is not among the record's voters`);
    }
    if (record.seed !== undefined) {
      const mismatch =
        node.initialSnapshots === null
          ? 'this disk belonged to a shard before'
          : node.initialSnapshots.mismatch(record);
      if (mismatch !== null) return refuse('OtherSeed', mismatch);
    }
    await node.form(record);
    return { ok: {} };
  }

  async join(record: BootstrapRecord): Promise<Answer<Record<string, never>>> {
    const node = this.#node;
    if (record.voters.some(({ memberId }) => memberId === node.memberId)) {
      return refuse('AVoter', `memberId ${node.memberId} is among the record's first voters`);
    }
    const refusal = refusalFor(node, record);
    if (refusal !== null) return refusal;
    if (node.record === null) await node.form(record);
    return { ok: {} };
  }

  async changeMembership(request: MembershipRequest): Promise<Answer<{ readonly index: number }>> {
    const { member } = this.#node;
    if (member === null) return { refusal: NOT_FORMED };
    const { change: kind, memberId: id, configIndex, term } = request;
    const result = await member.changeMembership({ kind, id }, configIndex, term);
    if ('index' in result) return { ok: result };
    if (result.refused !== 'Unknown') {
      const { raft } = member;
      return refuse(result.refused, `${kind} of ${id} refused: ${result.refused}`, {
        leader: raft.leaderId,
        configIndex: raft.configIndex,
        term: raft.term,
      });
    }
    const message = 'this member is no longer the leader; the change may or may not be committed';
    return { refusal: { status: 503, error: 'OutcomeUnknown', message } };
  }

  archiveData(request: ArchiveDataRequest): Promise<Answer<Record<string, never>>> {
    return Promise.resolve(this.#archiveData(request));
  }

  #archiveData(request: ArchiveDataRequest): Answer<Record<string, never>> {
    const { member, memberId, damage } = this.#node;
    if (member === null && damage === null) return { refusal: NOT_FORMED };
    if (request.memberId !== memberId) {
      return refuse('WrongMember', `this member is ${memberId}, not ${request.memberId}`);
    }
    if (member === null) {
      if (this.#isRestarting) return refuse('Restarting', 'the data is already being archived');
      this.#isRestarting = true;
      this.#node.archiveData();
      return { ok: {} };
    }
    if (request.reason === 'damaged')
      return refuse('NotDamaged', 'the data of this member is intact');
    const { raft } = member;
    if (generationOf(request.term) > generationOf(raft.term)) {
      // The shard was recovered into a new generation, so this member's own state is irrelevant.
      this.#node.archiveData();
      return { ok: {} };
    }
    if (raft.role === 'leader') return refuse('Leads', 'this member is the leader of its shard');
    if (request.term < raft.term) {
      return refuse('StaleTerm', `the request is stale: this member is in term ${raft.term}`, {
        term: raft.term,
      });
    }
    if (request.reason === 'removed' && hasNewerConfig(member, request)) {
      const { configIndex } = raft;
      const message = `cannot archive the data: the Raft configuration at index ${configIndex} still includes this member`;
      return refuse('StaleConfig', message, { configIndex });
    }
    this.#node.archiveData();
    return { ok: {} };
  }

  async recover(request: RecoverRequest): Promise<Answer<Record<string, never>>> {
    const { member, memberId, record, quorum } = this.#node;
    if (member === null || record === null) return { refusal: NOT_FORMED };
    if (request.clusterId !== record.clusterId || request.shard !== record.shard) {
      const message = `this member belongs to shard ${record.shard} of cluster ${record.clusterId}`;
      return refuse('WrongShard', message);
    }
    if (request.memberId !== memberId) {
      return refuse('WrongMember', `this member is ${memberId}, not ${request.memberId}`);
    }
    const { lastIndex } = member.raft;
    const outcome = quorum
      ? { refused: 'MajorityInTouch' as const }
      : await member.generations.begin(request);
    if (outcome === null) return { ok: {} };
    const { refused } = outcome;
    const lastTerm = member.raft.termAt(member.raft.lastIndex);
    const details = refused === 'OtherLog' ? { lastIndex, lastTerm } : {};
    return refuse(refused, WHY_NOT_RECOVERED[refused](lastIndex), details);
  }

  putMigrations({ to }: MigrationRequest): Promise<Answer<Record<string, never>>> {
    const { member, shard } = this.#node;
    if (member === null) return Promise.resolve({ refusal: NOT_FORMED });
    if (member.state !== 'primary') return Promise.resolve(notPrimary(member));
    if (to.length > 0 && member.host.following.mode.isFollowing) {
      return Promise.resolve(
        refuse('Following', 'the shard follows another database; promote it first'),
      );
    }
    member.slotMigration.migrations.setGoal(to.filter((goal) => goal.shard !== shard));
    return Promise.resolve({ ok: {} });
  }

  slotSizes(survey: number): Promise<Answer<SlotSizes | SlotSizesProgress>> {
    const { member } = this.#node;
    if (member === null) return Promise.resolve({ refusal: NOT_FORMED });
    if (member.state !== 'primary') return Promise.resolve(notPrimary(member));
    this.#survey ??= new SlotSurvey(member.keyspace, member.host.search, () =>
      this.#node.monotonicMs(),
    );
    const key = JSON.stringify([survey, member.ownership.ranges]);
    return Promise.resolve({ ok: this.#survey.ask(key) });
  }

  async retire(): Promise<Answer<Record<string, never>>> {
    const { member } = this.#node;
    if (member === null) return { refusal: NOT_FORMED };
    if (member.state !== 'primary') return notPrimary(member);
    if (await member.slotMigration.retire()) return { ok: {} };
    return refuse('HasSlots', 'the shard still owns slots or has a migration in progress');
  }

  async putPeers(peers: readonly PeerHint[]): Promise<Answer<Record<string, never>>> {
    await this.#node.keepPeers(peers);
    return { ok: {} };
  }

  async putSettings(
    settings: SettingsRequest,
  ): Promise<Answer<{ readonly revision: number; readonly index: number }>> {
    const { member } = this.#node;
    if (member === null) return { refusal: NOT_FORMED };
    const applied = member.settings;
    if (applied !== null && settings.revision < applied.revision) {
      return refuse('StaleRevision', `revision ${applied.revision} is already applied`, {
        revision: applied.revision,
      });
    }
    if (settings.revision === applied?.revision) {
      return { ok: { revision: settings.revision, index: member.applier.appliedIndex } };
    }
    const index = await member.propose(settings);
    if (index === null) return notPrimary(member);
    return { ok: { revision: settings.revision, index } };
  }

  async switchover(
    request: SwitchoverRequest,
  ): Promise<Answer<{ readonly refusedWriteMs: number }>> {
    const { member, handOverTimeoutMs } = this.#node;
    if (member === null) return { refusal: NOT_FORMED };
    const result = await member.switchover({
      configIndex: request.configIndex,
      term: request.term,
      target: request.target ?? '',
      timeoutMs: handOverTimeoutMs,
    });
    if (result.kind === 'done') return { ok: { refusedWriteMs: result.parkedMs } };
    if (result.kind === 'timeout') {
      return { refusal: { status: 503, error: 'Timeout', message: 'no member took over in time' } };
    }
    return refuse(result.reason, `switchover refused: ${result.reason}`);
  }

  async digest(): Promise<Answer<{ readonly index: number; readonly digest: string }>> {
    const { member } = this.#node;
    if (member === null) return { refusal: NOT_FORMED };
    this.#digest ??= new SlicedDigest(member);
    const digest = await this.#digest.compute();
    if (digest !== null) return { ok: digest };
    const message = 'writes are in progress; retry';
    return { refusal: { status: 503, error: 'Busy', message } };
  }

  checkpoint(): Promise<Answer<{ readonly index: number }>> {
    const { member } = this.#node;
    if (member === null) return Promise.resolve({ refusal: NOT_FORMED });
    const index = member.checkpoint();
    return Promise.resolve(index === null ? notPrimary(member) : { ok: { index } });
  }

  snapshots(awaitedIndex: number): Promise<Answer<SnapshotList>> {
    const { member } = this.#node;
    if (member === null) return Promise.resolve({ refusal: NOT_FORMED });
    const { snapshots } = member;
    snapshots.expedite(awaitedIndex);
    const files = snapshots.files.map(({ index, term, sizeBytes }) => ({ index, term, sizeBytes }));
    const { running } = snapshots;
    return Promise.resolve({ ok: running === null ? { files } : { files, running } });
  }

  snapshotPiece(index: number, offset: number, maxBytes: number): Promise<Answer<Piece>> {
    const { member } = this.#node;
    if (member === null) return Promise.resolve({ refusal: NOT_FORMED });
    return snapshotPiece(member.snapshots, this.#node.beginSnapshotRead(), index, offset, maxBytes);
  }

  async readLog(request: LogRequest): Promise<Answer<Piece>> {
    const { member, feedLog, shard, kind } = this.#node;
    const role = roleOf(member, kind);
    if (member === null || feedLog === null || role === 'unformed') return { refusal: NOT_FORMED };
    return { ok: await readLogPage(member, feedLog, { shard, role }, request) };
  }

  putInitialSnapshot(offset: number, octets: Uint8Array): Promise<Answer<Record<string, never>>> {
    const { initialSnapshots } = this.#node;
    return initialSnapshots === null
      ? Promise.resolve(NO_INITIAL_SNAPSHOTS)
      : initialSnapshots.put(offset, octets);
  }

  finishInitialSnapshot(
    sizeBytes: number,
  ): Promise<Answer<InitialSnapshot | InitialSnapshotCheck>> {
    const { initialSnapshots } = this.#node;
    return initialSnapshots === null
      ? Promise.resolve(NO_INITIAL_SNAPSHOTS)
      : initialSnapshots.finish(sizeBytes);
  }
}

const WHY_NOT_RECOVERED: Readonly<Record<RecoveryRefusal, (lastIndex: number) => string>> = {
  MajorityInTouch: () => 'the shard has a majority and does not need recovery',
  OtherLog: (lastIndex) =>
    `the log of this member ends at index ${lastIndex}, which does not match the request`,
  NotAMember: () => 'this member is not in the configuration of the shard',
  Busy: () => 'this member has entries that are not on disk yet; retry',
  BadTime: () =>
    'the timestamp of the request is wrong by many years; check the clock of the sender',
};

/** Returns the member's role as reported in status and metrics. */
export function roleOf(member: Member | null, kind: 'data' | 'log'): MemberStatus['role'] {
  if (member === null) return 'unformed';
  if (kind === 'log') return 'log';
  return member.state === 'primary' ? 'primary' : 'replica';
}

/** Returns why this disk cannot accept `record`, or null if it can or already has it. */
function refusalFor(
  node: AdminNode,
  record: BootstrapRecord,
): { readonly refusal: Refusal } | null {
  const { record: known, damage } = node;
  if (damage !== null) return refuse('Damaged', damage.message);
  if (known !== null) {
    if (sameRecord(known, record)) return null;
    return refuse('AlreadyFormed', 'this disk already belongs to a shard', {
      clusterId: known.clusterId,
      shard: known.shard,
    });
  }
  if (record.shard === node.shard) return null;
  return refuse('WrongShard', `this member belongs to shard ${node.shard}, not ${record.shard}`);
}

/** Returns whether the member's own configuration includes it and may be newer than the one in the request. */
function hasNewerConfig({ raft }: Member, request: ArchiveDataRequest): boolean {
  const { voters, learners } = raft.membership;
  if (!voters.includes(raft.id) && !learners.includes(raft.id)) return false;
  if (request.configIndex > raft.configIndex) return false;
  // An uncommitted configuration was truncated if the leader of a later term does not have it.
  return raft.configIndex <= raft.commitIndex || request.term <= raft.termAt(raft.configIndex);
}

function followersOf(node: AdminNode): FollowerStatus[] {
  const progress = node.member?.raft.progress() ?? [];
  return progress.map(({ id, caughtUp, lostLog }) => ({
    memberId: id,
    name: node.nameOf(id),
    caughtUp,
    lostLog,
  }));
}

function sameRecord(a: BootstrapRecord, b: BootstrapRecord): boolean {
  const key = (record: BootstrapRecord): string =>
    JSON.stringify([
      record.clusterId,
      record.shard,
      record.slots,
      record.voters.map(({ memberId, kind }) => [memberId, kind]),
      record.seed?.digest ?? '',
    ]);
  return key(a) === key(b);
}

function notPrimary({ raft }: Member): { readonly refusal: Refusal } {
  return refuse(
    'NotPrimary',
    'this member is not the primary, or lost that role during the request',
    {
      primary: raft.leaderId,
    },
  );
}

function refuse(
  error: string,
  message: string,
  details: Readonly<Record<string, string | number>> = {},
): { readonly refusal: Refusal } {
  return { refusal: { status: 409, error, message, details } };
}
