/**
 * Implements a minimal session host for tests of sessions and commands. It has a real keyspace and real users, owns all
 * slots, and commits batches when the test calls `commit`.
 */
import { latin1, utf8 } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import { slotOfKey } from '#base/slot.ts';
import { isAccessError } from '#protocol/acl/access-string.ts';
import { AclLog } from '#protocol/acl/log.ts';
import { sha256 } from '#protocol/acl/sha256.ts';
import { type UserDefinition, UserTable } from '#protocol/acl/users.ts';
import { type CommandEntry, CommandIndex } from '#engine/commands/command-index.ts';
import type { ClientFilter, ClusterShard, NodePort, TestPort } from '#engine/commands/node-port.ts';
import { HotKeys } from '#engine/commands/server/hot-keys/tracker.ts';
import { renderInfo } from '#engine/commands/server/info.ts';
import type { InfoData } from '#engine/commands/server/info-data.ts';
import { ServerSettings } from '#engine/commands/server/settings.ts';
import { SlowCommands } from '#engine/commands/server/slow-commands.ts';
import { type EngineIdentity, engineOf } from '#engine/commands/server/version.ts';
import { COMMANDS } from '#engine/commands/table.ts';
import { infoData } from '#engine/commands/testing/info-data.ts';
import { Keyspace } from '#storage/keyspace/keyspace.ts';
import { MemoryTierFile, testTier } from '#storage/keyspace/testing/memory-file.ts';
import { FORMAT_LEVEL } from '#protocol/log/entry.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { ReplyWriter } from '#protocol/resp/reply.ts';
import { matchesFilter } from '#node/session/connection/client-info.ts';
import { ClientMemory } from '#node/session/connection/client-memory.ts';
import type { ClientConnection } from '#node/session/connection/connection.ts';
import { Logins } from '#node/session/connection/logins.ts';
import { LEAVES_AT_ONCE } from '#node/session/connection/pending-replies.ts';
import type { Refusal, ShardState, Shortage, WriteRules } from '#node/session/host.ts';
import { ClientTracking } from '#node/session/push/client-tracking.ts';
import { publishKeyEvents } from '#node/session/push/keyspace-notifications.ts';
import { Monitors } from '#node/session/push/monitors.ts';
import { Publisher } from '#node/session/push/publisher.ts';
import { PUSH_LIMITS } from '#node/session/push/push-queue.ts';
import { Pushes } from '#node/session/push/pushes.ts';
import { SearchService } from '#engine/search/distributed/service.ts';
import { Runner, type RunnerHost } from '#node/session/runner.ts';
import { FunctionTable } from '#node/session/scripting/function-table.ts';
import { ScriptCache } from '#node/session/scripting/script-cache.ts';
import { Session, type SessionHost } from '#node/session/session.ts';
import { CommandStatistics } from '#node/session/statistics.ts';
import { luaParts } from './lua-parts.ts';
import { searchHostOf } from './search-host.ts';

export const OPEN_USER: UserDefinition = {
  name: 'default',
  on: true,
  passwordSha256: [],
  noPassword: true,
  accessString: '~* &* +@all',
};

export const CLOSED_DEFAULT: UserDefinition = { ...OPEN_USER, noPassword: false };

/** May run every command except FLUSHALL, on keys that begin with `app:`. */
export const APP_USER: UserDefinition = {
  name: 'app',
  on: true,
  passwordSha256: [sha256(utf8('secret'))],
  noPassword: false,
  accessString: '~app:* +@all -flushall',
};

const commands = new CommandIndex(COMMANDS);
const NODE_ID = 'a'.repeat(40);

/** A connection that records its output. */
export class TestConnection implements ClientConnection {
  readonly id: number;
  readonly remoteAddress: string;
  readonly localAddress = '127.0.0.1:6379';
  readonly tls = false;
  readonly listener = 'client';
  bufferedBytes = 0;
  paused = false;
  state: 'open' | 'closed' | 'destroyed' = 'open';
  #sent: Uint8Array[] = [];

  constructor(id: number) {
    this.id = id;
    this.remoteAddress = `127.0.0.1:${40_000 + id}`;
  }

  send(bytes: Uint8Array, start: number, end: number): void {
    invariant(this.state === 'open', 'nothing is sent on a closed connection');
    this.#sent.push(bytes.slice(start, end));
  }

  close(): void {
    this.state = 'closed';
  }

  destroy(): void {
    this.state = 'destroyed';
  }

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    this.paused = false;
  }

  /** Returns the output since the last call, as a Latin-1 string. */
  take(): string {
    let out = '';
    for (const bytes of this.#sent) out += latin1(bytes);
    this.#sent = [];
    return out;
  }
}

export function slotOfText(key: string): number {
  const bytes = utf8(key);
  return slotOfKey(bytes, 0, bytes.length);
}

/** `words` as a RESP array of bulk strings. */
export function request(...words: readonly (string | number | Uint8Array)[]): Uint8Array {
  const parts: Uint8Array[] = [utf8(`*${words.length}\r\n`)];
  for (const word of words) {
    const bytes = typeof word === 'object' ? word : utf8(String(word));
    parts.push(utf8(`$${bytes.length}\r\n`), bytes, utf8('\r\n'));
  }
  let length = 0;
  for (const part of parts) length += part.length;
  const out = new Uint8Array(length);
  let at = 0;
  for (const part of parts) {
    out.set(part, at);
    at += part.length;
  }
  return out;
}

/** A session and the other end of its connection. */
export class TestClient {
  readonly session: Session;
  readonly connection: TestConnection;

  constructor(host: TestHost, id: number) {
    this.connection = new TestConnection(id);
    this.session = new Session(this.connection, host);
    host.sessions.set(id, this.session);
  }

  /** Sends one command and returns the output that is available immediately. */
  send(...words: readonly (string | number | Uint8Array)[]): string {
    this.raw(request(...words));
    return this.connection.take();
  }

  raw(bytes: Uint8Array): void {
    this.session.feed(bytes, 0, bytes.length);
  }
}

export class TestHost implements SessionHost, RunnerHost {
  readonly keyspace: Keyspace;
  /** With a tier, its reads finish in the iteration that starts them, unless this is set to null. */
  settledFile: MemoryTierFile | null;
  readonly sessions = new Map<number, Session>();
  limits: ShardState['limits'] = {
    bulkBytes: 512 << 20,
    keyBytes: 512 << 20,
    queryBufferBytes: 1 << 20,
    replyBytes: 1 << 30,
    writeBytes: 1 << 30,
    overshootBytes: Number.POSITIVE_INFINITY,
    unauthenticatedQueryBufferBytes: 1 << 16,
    pendingReplyBytes: 1 << 20,
    pushes: PUSH_LIMITS,
    maxUnreadBytes: Number.POSITIVE_INFINITY,
    subscriptionBytes: 1 << 20,
    scriptStallMs: 2500,
  };
  engine: EngineIdentity = engineOf('redis', '7.2');
  readonly statistics: CommandStatistics;
  readonly aclLog = new AclLog();
  users: UserTable;
  loaded = true;
  /** The result of `gate.findShortage`. */
  shortage: Shortage | null = null;
  readonly gate: WriteRules = gateOf(this);
  overloaded = false;
  clusterMode = true;
  waitsForCommit = true;
  formatLevel = FORMAT_LEVEL;
  readonly replies = new ReplyWriter();
  /** Call `clientMemory.refresh` after a change. */
  clientLimits = { clientBytes: Infinity, replyBytes: 1 << 30, unusedBytes: 0, sharedBytes: 0 };
  readonly clientMemory = new ClientMemory(() => this.clientLimits);
  readonly pushes = new Pushes(this);
  readonly publisher = new Publisher(this.pushes, () => undefined, 1 << 20);
  readonly clientTracking: ClientTracking;
  readonly monitors = new Monitors(this);
  readonly lua = luaParts((level, text) => this.logged.push(`${level} ${text}`));
  /** The messages that scripts have logged. */
  readonly logged: string[] = [];
  nowMs = 1_700_000_000_000;
  /** If true, replies wait for {@link commit} as on a real primary. Otherwise a unit is committed when it ends. */
  durable = false;
  /** The result of {@link route} for each slot. Commands for other slots run. */
  refusals = new Map<number, Refusal>();
  /** The result of {@link routeToPrimary}. */
  primaryRefusal: Refusal | null = null;
  shards: ClusterShard[];
  readonly ended = (session: Session): void => {
    this.sessions.delete(session.id);
  };
  servesWaiting = true;
  readonly later = new Set<Session>();
  readonly blocked = new Set<Session>();
  /** The number of replicas that have every write on disk. */
  replicas = 0;
  readonly units: number[] = [];
  /** Calls of {@link reloadKeyspace}; this host has no log to reload from. */
  reloads = 0;
  #inUnit = false;
  /** Sessions with replies to release when the running connection's iteration ends, including woken ones. */
  readonly #answered: Session[] = [];
  readonly webRequests: string[] = [];
  readonly node: TestNode;
  readonly runner: Runner;
  readonly scripts: ScriptCache;
  readonly functions: FunctionTable;
  readonly clock = { monotonicMs: (): number => this.nowMs, wallMs: (): number => this.nowMs };
  /** Replace it to verify tokens or to record the audit trail. */
  logins = new Logins({ clock: this.clock, wake: () => undefined });
  /** Its jobs advance only when the test calls `search.run`. */
  readonly search: SearchService;
  #nextId = 1;

  /** @param commandIndex the commands that the node admits */
  constructor(
    users: readonly UserDefinition[] = [OPEN_USER],
    commandIndex = commands,
    tier = testTier(),
  ) {
    this.keyspace = new Keyspace({ hashSeed: [1, 2], tier });
    this.settledFile = tier?.file instanceof MemoryTierFile ? tier.file : null;
    this.clientTracking = new ClientTracking(this);
    this.search = new SearchService(searchHostOf(this));
    this.statistics = new CommandStatistics(commandIndex.size);
    this.users = usersOf(1, users);
    this.keyspace.openBatch = 1;
    this.keyspace.nowMs = this.nowMs;
    this.shards = [ownShard()];
    this.node = new TestNode(this, commandIndex);
    this.runner = new Runner(this);
    this.scripts = new ScriptCache(this, this.runner);
    this.functions = new FunctionTable(this, this.runner);
    publishKeyEvents(this);
  }

  connect(): TestClient {
    return new TestClient(this, this.#nextId++);
  }

  get newestBatch(): number {
    const open = this.keyspace.effects.length > 0;
    return open ? this.keyspace.openBatch : this.keyspace.openBatch - 1;
  }

  route(slot: number, _write: boolean, _session: Session, entry: CommandEntry): Refusal | null {
    const { scripts } = this.runner;
    if (scripts.paused && !scripts.isLong && !entry.isAboutChannels) return { kind: 'park' };
    return this.refusals.get(slot) ?? null;
  }

  routeToPrimary(): Refusal | null {
    return this.primaryRefusal;
  }

  owns(slot: number): boolean {
    return !this.refusals.has(slot);
  }

  scriptPaused(): void {
    this.#inUnit = false;
  }

  reloadKeyspace(): void {
    this.reloads++;
  }

  get turnMs(): number {
    return this.nowMs;
  }

  refreshTime(): void {
    this.keyspace.nowMs = this.nowMs;
  }

  beginUnit(): void {
    invariant(!this.runner.scripts.paused, 'no unit starts while a script is paused');
    this.#inUnit = true;
    this.keyspace.nowMs = this.nowMs;
    this.keyspace.beginCommand();
  }

  endUnit(awaitedBatch: number): void {
    this.#inUnit = false;
    this.units.push(awaitedBatch);
    if (!this.durable) this.#commitBatch();
  }

  /** Each piece of input counts as one event-loop iteration. */
  awaitTurn(session: Session): void {
    this.#answered.push(session);
    if (!this.#inUnit) this.#endTurn();
    if (this.settledFile === null || !session.coldWait?.waiter.pending) return;
    this.settledFile.settle();
    this.later.delete(session);
    session.resume();
  }

  /** Serves commands blocked on keys, as a real host does at the end of an iteration. */
  serveWaiting(): void {
    this.runner.waker.serve();
    this.#endTurn();
  }

  #endTurn(): void {
    const batch = this.durable ? LEAVES_AT_ONCE : this.keyspace.openBatch;
    for (const one of this.#answered.splice(0)) one.release(batch);
    this.replies.clear();
    this.runner.ticked();
    this.clientTracking.broadcast();
    this.pushes.release(batch);
  }

  awaitWake(session: Session): void {
    this.blocked.add(session);
  }

  awaitUnpause(): void {}

  awaitNoWake(session: Session): void {
    this.blocked.delete(session);
  }

  /** Sets the number of replicas that have every write, and retries the blocked commands. */
  wake(replicas: number): void {
    this.replicas = replicas;
    for (const session of this.blocked) this.runner.waker.wake(session, this.nowMs);
  }

  replicaRead(): void {}

  webRequestRefused(address: string): void {
    this.webRequests.push(address);
  }

  resumeLater(session: Session): void {
    this.later.add(session);
  }

  /** Commits the open batch with a valid lease, which sends all replies and pushes. */
  commit(): void {
    const batch = this.#commitBatch();
    for (const session of this.sessions.values()) session.release(batch);
    this.clientTracking.broadcast();
    this.pushes.release(batch);
  }

  /** Returns the number of the batch that was open. */
  #commitBatch(): number {
    const batch = this.keyspace.openBatch;
    this.keyspace.effects.clear();
    this.keyspace.openBatch = batch + 1;
    this.keyspace.committed(batch);
    return batch;
  }

  setUsers(definitions: readonly UserDefinition[]): void {
    this.users = usersOf(this.users.revision + 1, definitions);
    for (const session of this.sessions.values()) session.usersChanged();
  }

  /** Returns the sessions that match a filter of CLIENT LIST or CLIENT KILL. */
  matching(filter: ClientFilter): Session[] {
    const nowMs = this.clock.monotonicMs();
    return [...this.sessions.values()].filter((session) => matchesFilter(session, filter, nowMs));
  }
}

/** The node as commands see it. */
class TestNode implements NodePort {
  readonly commands: CommandIndex;
  readonly settings: ServerSettings;
  readonly slowCommands = new SlowCommands();
  readonly hotKeys: HotKeys;
  readonly tests: TestPort;
  readonly role = 'master';
  readonly nodeId = NODE_ID;
  readonly clusterState = 'ok';
  readonly currentEpoch = 1;
  readonly aclLog: AclLog;
  readonly #host: TestHost;

  constructor(host: TestHost, commandIndex: CommandIndex) {
    this.#host = host;
    this.commands = commandIndex;
    this.settings = new ServerSettings(host.keyspace.limits);
    this.tests = testPort(host);
    this.hotKeys = new HotKeys(host.clock, this);
    this.aclLog = host.aclLog;
  }

  get publisher(): Publisher {
    return this.#host.publisher;
  }

  get scripts(): ScriptCache {
    return this.#host.scripts;
  }

  get search(): SearchService {
    return this.#host.search;
  }

  get functions(): FunctionTable {
    return this.#host.functions;
  }

  get engine(): EngineIdentity {
    return this.#host.engine;
  }

  get formatLevel(): number {
    return this.#host.formatLevel;
  }

  get clusterMode(): boolean {
    return this.#host.clusterMode;
  }

  get users(): UserTable {
    return this.#host.users;
  }

  get shardTimeMs(): number {
    return this.#host.nowMs;
  }

  get statistics(): CommandStatistics {
    return this.#host.statistics;
  }

  info(sections: readonly string[]): string {
    return renderInfo(this.infoData(), this.commands, sections);
  }

  replication(): InfoData['replication'] {
    return this.infoData().replication;
  }

  get lastSnapshotSeconds(): number {
    return this.infoData().persistence.lastSnapshotSeconds;
  }

  infoData(): InfoData {
    const data = infoData(this.statistics);
    const databases = this.#host.keyspace.databases();
    const keyspace = { ...data.keyspace, databases };
    return { ...data, clusterMode: this.clusterMode, keyspace };
  }

  randomBytes(count: number): Uint8Array {
    return new Uint8Array(count).fill(0x5a);
  }

  clusterShards(): readonly ClusterShard[] {
    return this.#host.shards;
  }

  holds(): boolean {
    return true;
  }

  replicasHolding(): number {
    return this.#host.replicas;
  }

  countKeysInSlot(slot: number): number {
    return this.#host.keyspace.countKeysInSlot(slot);
  }

  owns(slot: number): boolean {
    return this.#host.owns(slot);
  }

  keysInSlot(slot: number, limit: number): readonly Uint8Array[] {
    return this.#host.keyspace.keysInSlot(slot, limit);
  }

  clients(filter: ClientFilter): readonly Session[] {
    return this.#host.matching(filter);
  }

  unblockClient(id: number, withError: boolean): boolean {
    const session = this.#host.sessions.get(id);
    if (session === undefined) return false;
    return this.#host.runner.waker.interrupt(session, withError ? ERRORS.unblockedByClient : null);
  }

  pauseClients(): void {}

  unpauseClients(): void {}

  killClients(filter: ClientFilter): number {
    const matching = this.#host.matching(filter);
    for (const session of matching) session.kill();
    return matching.length;
  }
}

function gateOf(host: TestHost): WriteRules {
  return {
    get isLocked() {
      return host.runner.scripts.paused;
    },
    pauseMode: null,
    allows: () => !host.runner.scripts.paused,
    admitWrite: () => null,
    holdsWrites: () => false,
    findShortage: () => host.shortage,
  };
}

/** Implements the test commands: settings are applied, sleep advances the fake clock, and reload does nothing. */
function testPort(host: TestHost): TestPort {
  return {
    activeExpire: true,
    scriptsMayDebug: false,
    settingsChanged: () => {
      const bulkBytes = host.node.settings.maxStringBytes;
      host.limits = { ...host.limits, bulkBytes };
      host.node.slowCommands.settingsChanged(host.node.settings);
      host.keyspace.events.flags = host.node.settings.eventClasses;
      for (const session of host.sessions.values()) session.limitsChanged();
    },
    sleep: (durationMs) => {
      host.nowMs += durationMs;
    },
    resetStatistics: () => host.statistics.reset(),
    reload: () => 0,
  };
}

function usersOf(revision: number, definitions: readonly UserDefinition[]): UserTable {
  const table = UserTable.of(revision, definitions, commands.catalog);
  invariant(!isAccessError(table), 'the test users are well-formed');
  return table;
}

function ownShard(): ClusterShard {
  return {
    slots: [[0, 16383]],
    epoch: 1,
    shardId: 'b'.repeat(40),
    hasPrimary: true,
    members: [
      {
        nodeId: NODE_ID,
        host: 'shop-0001-001-0.shop-nodes.default.svc',
        ip: '10.0.0.1',
        port: 6379,
        tls: false,
        busPort: 16379,
        role: 'master',
        online: true,
        replicationOffset: 7,
      },
      {
        nodeId: 'c'.repeat(40),
        host: 'shop-0001-002-0.shop-nodes.default.svc',
        ip: '10.0.0.2',
        port: 6379,
        tls: false,
        busPort: 16379,
        role: 'replica',
        online: true,
        replicationOffset: 6,
      },
    ],
  };
}
