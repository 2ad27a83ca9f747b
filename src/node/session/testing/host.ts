/**
 * Hosts the tests of sessions and commands on a real one-voter member, so that they pass its routing, write gate and
 * log. Each input of a client ends an event-loop iteration. Sessions, scripts and searches that wait for the next
 * iteration continue only when the test calls `turn`, and periodic work runs only in `member.tick`.
 */
import { latin1, utf8 } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import { slotOfKey } from '#base/slot.ts';
import { sha256 } from '#protocol/acl/sha256.ts';
import type { UserDefinition } from '#protocol/acl/users.ts';
import { CommandIndex } from '#engine/commands/command-index.ts';
import type { EngineIdentity } from '#engine/commands/server/version.ts';
import { COMMANDS } from '#engine/commands/table.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import { MemoryTierFile, testTier } from '#storage/keyspace/testing/memory-file.ts';
import type { ClientConnection } from '#node/session/connection/connection.ts';
import type { Refusal } from '#node/session/host.ts';
import { Session } from '#node/session/session.ts';
import { ServingHost } from '#node/shard/clients/serving.ts';
import type { MemberLimits } from '#node/shard/options.ts';
import type { ClientHandler } from '#node/shard/ports.ts';
import { LIMITS } from '#node/shard/testing/settings.ts';
import { SoloMember, STARTUP_MS } from '#node/shard/testing/solo-member.ts';
import { luaParts } from './lua-parts.ts';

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

/** Returns the commands, as if the one with this name created data of format level 9. */
export function withNewFormat(name: string): CommandIndex {
  return new CommandIndex(
    COMMANDS.map((spec) => (spec.name === name ? { ...spec, formatLevel: 9 } : spec)),
  );
}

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
  readonly #beforeTake: (() => void) | undefined;

  constructor(id: number, beforeTake?: () => void) {
    this.#beforeTake = beforeTake;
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
    this.#beforeTake?.();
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
  readonly handler: ClientHandler;
  readonly #host: TestHost;

  constructor(host: TestHost, id: number) {
    this.#host = host;
    // The test may have resumed the session directly.
    this.connection = new TestConnection(id, () => host.endTurn());
    this.session = new Session(this.connection, host.serving);
    this.handler = host.serving.serve(this.session);
  }

  /** Sends one command and returns the output that is available immediately. */
  send(...words: readonly (string | number | Uint8Array)[]): string {
    this.raw(request(...words));
    return this.connection.take();
  }

  raw(bytes: Uint8Array): void {
    this.handler.data(bytes, 0, bytes.length);
    this.#host.endTurn();
    this.#host.awaitTier(this.session);
  }
}

export class TestHost {
  readonly member: SoloMember;
  readonly serving: ServingHost;
  readonly keyspace: Keyspace;
  readonly node: ServingHost['node'];
  readonly runner: ServingHost['runner'];
  readonly sessions: ServingHost['sessions'];
  readonly statistics: ServingHost['statistics'];
  readonly pushes: ServingHost['pushes'];
  readonly search: ServingHost['search'];
  nowMs = 1_700_000_000_000 - STARTUP_MS;
  readonly clock = { monotonicMs: (): number => this.nowMs, wallMs: (): number => this.nowMs };
  /** If true, the batch stays open until {@link commit}. Otherwise each iteration commits it. */
  durable = false;
  /** With a tier, its reads and spills finish in the iteration that starts them, unless this is set to null. */
  settledFile: MemoryTierFile | null;
  /** Slots that are refused as if another member served them. The member routes all other commands. */
  readonly refusals = new Map<number, Refusal>();
  /** The number of replicas that WAIT counts. */
  replicas = 0;
  /** For each execution unit, the batch that its reply waits for. */
  readonly units: number[] = [];
  /** The messages that scripts have logged. */
  readonly logged: string[] = [];
  /** The addresses of the HTTP clients that were refused. */
  readonly webRequests: string[] = [];
  /** The number of times that the keyspace was rebuilt from the log. */
  reloads = 0;
  #nextId = 1;

  /** @param commandIndex the commands that the node admits */
  constructor(
    users: readonly UserDefinition[] = [OPEN_USER],
    commandIndex = commands,
    tier = testTier(),
    limits: Partial<MemberLimits> = {},
  ) {
    this.member = new SoloMember({
      clock: this.clock,
      sleep: (durationMs) => (this.nowMs += durationMs),
      commands: commandIndex,
      limits,
      tier: tier ?? undefined,
      lua: luaParts((level, text) => this.logged.push(`${level} ${text}`)),
      events: {
        keyspaceRebuilding: () => this.reloads++,
        webRequestRefused: (address) => this.webRequests.push(address),
      },
    });
    const serving = this.member.host;
    this.serving = serving;
    this.keyspace = serving.keyspace;
    this.node = serving.node;
    this.runner = serving.runner;
    this.sessions = serving.sessions;
    this.statistics = serving.statistics;
    this.pushes = serving.pushes;
    this.search = serving.search;
    this.settledFile = tier?.file instanceof MemoryTierFile ? tier.file : null;
    this.setUsers(users);
    if (limits.memoryLimitBytes === undefined)
      this.limits = { ...this.limits, queryBufferBytes: 1 << 20 };
    this.#intercept(serving);
  }

  /** Records the units, and adds the answers that would need other members. */
  #intercept(serving: ServingHost): void {
    const route = serving.route.bind(serving);
    const owns = serving.owns.bind(serving);
    const endUnit = serving.endUnit.bind(serving);
    serving.route = (slot, ...rest) => this.refusals.get(slot) ?? route(slot, ...rest);
    serving.owns = (slot) => !this.refusals.has(slot) && owns(slot);
    serving.node.replicasHolding = () => this.replicas;
    serving.endUnit = (batch) => {
      this.units.push(batch);
      endUnit(batch);
    };
  }

  /** Disables {@link refusals} and {@link units}, which allocate for each command. */
  stopIntercepting(): void {
    const { serving } = this;
    serving.route = ServingHost.prototype.route.bind(serving);
    serving.endUnit = ServingHost.prototype.endUnit.bind(serving);
  }

  /** A change of the parameters or users restores the member's own limits. */
  get limits(): ServingHost['limits'] {
    return this.serving.limits;
  }

  set limits(limits: ServingHost['limits']) {
    this.serving.limits = limits;
  }

  get formatLevel(): number {
    return this.member.formatLevel;
  }

  set formatLevel(level: number) {
    this.member.formatLevel = level;
  }

  get clusterMode(): boolean {
    return this.serving.clusterMode;
  }

  set clusterMode(clusterMode: boolean) {
    for (const part of [this.member.options, this.serving, this.node])
      Object.assign(part, { clusterMode });
  }

  get engine(): EngineIdentity {
    return this.node.engine;
  }

  set engine(engine: EngineIdentity) {
    for (const part of [this.member.options, this.node]) Object.assign(part, { engine });
  }

  get overloaded(): boolean {
    return this.serving.overloaded;
  }

  /** Lowers the limit on pending replies so that it is always exceeded, or restores it. */
  set overloaded(isOn: boolean) {
    Object.assign(this.member.options.limits, {
      maxPendingBytes: isOn ? -1 : LIMITS.maxPendingBytes,
    });
    this.endTurn();
  }

  /** Makes the write gate find no free memory or disk space. */
  runOutOf(resource: 'disk' | 'memory'): void {
    if (resource === 'disk') this.member.gate.measureDisks(0);
    else this.serving.settings.maxmemoryBytes = 1;
  }

  connect(): TestClient {
    return new TestClient(this, this.#nextId++);
  }

  /** Runs the next event-loop iteration. */
  turn(): void {
    this.serving.turnStarted();
    this.endTurn();
  }

  /** Sends the replies that may be sent, and renews the time budget of slow commands and scripts. */
  endTurn(): void {
    if (this.durable) this.member.react();
    else this.member.commit();
    this.runner.ticked();
  }

  /** See {@link settledFile}. */
  awaitTier(session: Session): void {
    const { tier } = this.keyspace;
    if (tier === null || this.settledFile === null) return;
    while (session.coldWait?.waiter.pending || (session.parked && tier.mustWait)) {
      do this.settledFile.settle();
      while (tier.mustWait && tier.work());
      session.resume();
      this.endTurn();
    }
  }

  /** Sets the number of replicas that have every write, and retries the blocked commands. */
  wake(replicas: number): void {
    this.replicas = replicas;
    this.serving.refreshTime();
    for (const session of this.sessions.values()) {
      if (session.blockedCommand !== null) this.runner.waker.wake(session, this.nowMs);
    }
    this.endTurn();
  }

  /** Commits the open batch even if it is empty, which sends all replies and pushes. */
  commit(): void {
    this.member.batches.awaited = true;
    this.member.commit();
  }

  /** Commits new users through the log. The open batch stays open. */
  setUsers(users: readonly UserDefinition[]): void {
    const { member } = this;
    void member.propose({ revision: member.users.revision + 1, users, parameters: {} });
    member.sync();
    invariant(member.refusedUsers.length === 0, 'the test users are well-formed');
  }
}
