/** Implements `NodePort`, through which commands such as INFO, CLUSTER, CLIENT and ACL access the node. */
import { SLOT_COUNT } from '#base/slot.ts';
import type { CaptureStatus } from '#protocol/capture/status.ts';
import type { AclLog } from '#protocol/acl/log.ts';
import type { UserTable } from '#protocol/acl/users.ts';
import { CLIENT_LISTENER, endpointOf, nodeIdOf } from '#protocol/slots/descriptor.ts';
import type { MemberDescriptor, ShardDescriptor } from '#protocol/slots/descriptor.ts';
import type { CommandIndex } from '#engine/commands/command-index.ts';
import type {
  ClientFilter,
  ClusterMember,
  ClusterShard,
  NodePort,
  TestPort,
} from '#engine/commands/node-port.ts';
import { HotKeys } from '#engine/commands/server/hot-keys/tracker.ts';
import { renderInfo } from '#engine/commands/server/info.ts';
import type { InfoData } from '#engine/commands/server/info-data.ts';
import type { ServerSettings } from '#engine/commands/server/settings.ts';
import type { SlowCommands } from '#engine/commands/server/slow-commands.ts';
import type { EngineIdentity } from '#engine/commands/server/version.ts';
import type { SessionPort } from '#engine/commands/session-port.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import type { SearchService } from '#engine/search/distributed/service.ts';
import { matchesFilter } from '#node/session/connection/client-info.ts';
import type { Publisher } from '#node/session/push/publisher.ts';
import type { FunctionTable } from '#node/session/scripting/function-table.ts';
import type { ScriptCache } from '#node/session/scripting/script-cache.ts';
import type { Session } from '#node/session/session.ts';
import type { CommandStatistics } from '#node/session/statistics.ts';
import { reportsPrimary } from '#node/shard/clients/role-checks.ts';
import type { ServingView } from '#node/shard/clients/serving-view.ts';
import type { MemberState } from '#node/shard/member-state.ts';
import type { MemberOptions } from '#node/shard/options.ts';
import { advertisedPrimaryOf } from '#node/shard/slots/advertised-primary.ts';
import { TestCommands, type TestedHost, type TestedMember } from '#node/shard/test-commands.ts';
import {
  type InfoHost,
  type InfoMember,
  infoOf,
  persistenceOf,
  replicationOf,
  seenFrom,
} from './info.ts';
import { isConnectedReplica, isOnline } from './presence.ts';
import { MemoryGate } from '#engine/commands/memory-gate.ts';

export type ViewedMember = InfoMember &
  TestedMember &
  Pick<MemberState, 'captures' | 'shardTimeMs' | 'users'>;
type ViewedHost = InfoHost &
  TestedHost &
  Pick<
    ServingView,
    'electing' | 'gate' | 'keyspace' | 'owns' | 'search' | 'slowCommands' | 'turnMs'
  >;

export class NodeView implements NodePort {
  readonly commands: CommandIndex;
  readonly engine: EngineIdentity;
  readonly zone: string;
  readonly clusterMode: boolean;
  readonly nodeId: string;
  readonly settings: ServerSettings;
  readonly memory: MemoryGate;
  readonly slowCommands: SlowCommands;
  readonly hotKeys: HotKeys;
  readonly tests: TestPort | null;
  readonly #member: ViewedMember;
  readonly #host: ViewedHost;
  readonly #options: MemberOptions;

  constructor(member: ViewedMember, host: ViewedHost, options: MemberOptions) {
    this.#member = member;
    this.#host = host;
    this.#options = options;
    this.commands = options.commands;
    this.engine = options.engine;
    this.zone = options.zone ?? '';
    this.clusterMode = options.clusterMode;
    this.nodeId = nodeIdOf(options.identity.memberId);
    this.settings = host.settings;
    this.memory = new MemoryGate(host);
    this.slowCommands = host.slowCommands;
    this.hotKeys = new HotKeys(host.clock, this);
    const { stall } = options;
    this.tests = stall === undefined ? null : new TestCommands(member, host, stall);
  }

  captureStatus(): readonly CaptureStatus[] {
    return this.#member.captures.status();
  }

  get users(): UserTable {
    return this.#member.users;
  }

  get aclLog(): AclLog {
    return this.#host.aclLog;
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

  get statistics(): CommandStatistics {
    return this.#host.statistics;
  }

  get role(): 'master' | 'replica' {
    return this.#member.raft.role === 'leader' ? 'master' : 'replica';
  }

  reportsPrimary(command: string, { id }: SessionPort): boolean {
    const session = this.#host.sessions.get(id);
    if (this.clusterMode || session === undefined) return false;
    return reportsPrimary(command, session, this.#options.identity);
  }

  info(
    sections: readonly string[],
    client: Pick<SessionPort, 'listener' | 'localAddress'>,
  ): string {
    const data = infoOf(this.#member, this.#host, this.#options, client.listener);
    const replication = seenFrom(client, data.replication, this.#options);
    return renderInfo({ ...data, replication }, this.commands, sections);
  }

  replication(listener: string): InfoData['replication'] {
    return replicationOf(this.#member, this.#host, this.#options, listener);
  }

  get lastSnapshotSeconds(): number {
    const nowMs = this.#host.clock.monotonicMs();
    return persistenceOf(this.#member, this.#options.process(), nowMs).lastSnapshotSeconds;
  }

  infoData(): InfoData {
    return infoOf(this.#member, this.#host, this.#options, CLIENT_LISTENER);
  }

  randomBytes(count: number): Uint8Array {
    return this.#options.randomBytes(count);
  }

  /** `ok` when every slot has an owner with a known primary. */
  get clusterState(): 'ok' | 'fail' {
    const slots = this.#slotsByShard();
    let covered = 0;
    for (const descriptor of this.#options.map.shards()) {
      if (this.#primaryOf(descriptor) === '') continue;
      for (const [first, last] of slots.get(descriptor.shard) ?? []) covered += last - first + 1;
    }
    return covered === SLOT_COUNT ? 'ok' : 'fail';
  }

  get currentEpoch(): number {
    return Math.max(1, this.#options.map.currentEpoch());
  }

  clusterShards(listener: string): readonly ClusterShard[] {
    const slots = this.#slotsByShard();
    return this.#options.map
      .shards()
      .map((one) => this.#clusterShard(one, slots.get(one.shard) ?? [], listener));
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

  clients(filter: ClientFilter): readonly SessionPort[] {
    return this.#matching(filter);
  }

  killClients(filter: ClientFilter): number {
    const matching = this.#matching(filter);
    for (const session of matching) session.kill();
    return matching.length;
  }

  unblockClient(id: number, withError: boolean): boolean {
    const session = this.#host.sessions.get(id);
    if (session === undefined) return false;
    return this.#host.runner.waker.interrupt(session, withError ? ERRORS.unblockedByClient : null);
  }

  pauseClients(durationMs: number, reads: boolean): void {
    this.#host.gate.pause.begin(this.#host.turnMs, durationMs, reads);
  }

  unpauseClients(): void {
    this.#host.gate.pause.end();
  }

  holds(write: number): boolean {
    const { batches, raft } = this.#member;
    return raft.durableIndex >= batches.lastIndexOf(write);
  }

  replicasHolding(write: number): number {
    const { batches, raft } = this.#member;
    const index = batches.lastIndexOf(write);
    const nowMs = this.#host.clock.monotonicMs();
    let replicas = 0;
    for (const follower of raft.progress()) {
      if (follower.match >= index && isConnectedReplica(follower, this.#options, nowMs)) replicas++;
    }
    return replicas;
  }

  get shardTimeMs(): number {
    return this.#member.shardTimeMs();
  }

  #matching(filter: ClientFilter): Session[] {
    const { clock, sessions } = this.#host;
    const nowMs = clock.monotonicMs();
    return [...sessions.values()].filter((session) => matchesFilter(session, filter, nowMs));
  }

  /** The memberId of a shard's primary; '' when it has none or none is known. */
  #primaryOf(descriptor: ShardDescriptor): string {
    const own = descriptor.shard === this.#options.identity.shard;
    const leader = own ? this.#member.raft.leaderId : descriptor.primary;
    return dataVoters(descriptor).some(({ memberId }) => memberId === leader) ? leader : '';
  }

  /** Gives each slot one owner. This member's log takes precedence over gossip. */
  #slotsByShard(): ReadonlyMap<string, ClusterShard['slots']> {
    const { identity, ownership, map } = this.#options;
    const own = map.shard(identity.shard) ?? null;
    return map.rangesBy('shard', (slot) =>
      ownership.owns(slot) ? own : map.advertisedOwnerOf(slot),
    );
  }

  #clusterShard(
    descriptor: ShardDescriptor,
    slots: ClusterShard['slots'],
    listener: string,
  ): ClusterShard {
    const primary = this.#primaryOf(descriptor);
    const first = primary || this.#advertisedPrimary(descriptor, listener);
    const nowMs = this.#host.clock.monotonicMs();
    const members = dataVoters(descriptor)
      .map((member) => {
        const online = isOnline(member, this.#options, nowMs);
        return clusterMember(member, member.memberId === first, online, listener);
      })
      .filter((member) => member !== null)
      .sort((a, b) => (a.role === b.role ? 0 : a.role === 'master' ? -1 : 1));
    return {
      slots,
      epoch: Math.max(1, ...descriptor.slots.map(({ epoch }) => epoch)),
      shardId: descriptor.shard.padStart(40, '0'),
      hasPrimary: primary !== '',
      members,
    };
  }

  #advertisedPrimary(descriptor: ShardDescriptor, listener: string): string {
    const { shard, memberId } = this.#options.identity;
    if (descriptor.shard !== shard) return '';
    const candidates = dataVoters(descriptor)
      .filter((member) => endpointOf(member, listener) !== undefined)
      .map((member) => member.memberId);
    return advertisedPrimaryOf(candidates, descriptor.primary, memberId, this.#host.electing);
  }
}

/** The members that may be primary. */
function dataVoters({ members }: ShardDescriptor): MemberDescriptor[] {
  return members.filter(({ kind, role }) => kind === 'data' && role !== 'learner');
}

function clusterMember(
  member: MemberDescriptor,
  isPrimary: boolean,
  online: boolean,
  listener: string,
): ClusterMember | null {
  const endpoint = endpointOf(member, listener);
  if (endpoint === undefined) return null;
  return {
    nodeId: nodeIdOf(member.memberId),
    host: endpoint.host,
    ip: endpoint.host,
    port: endpoint.port,
    tls: endpoint.tls,
    busPort: member.peerPort,
    role: isPrimary ? 'master' : 'replica',
    online,
    replicationOffset: 0,
  };
}
