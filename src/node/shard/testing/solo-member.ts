/** Runs a real member as the only voter of a shard with all slots. Its ports are simulated, and the test drives it. */
import type { Clock } from '#base/clock.ts';
import { invariant } from '#base/invariant.ts';
import { Prng } from '#base/prng.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import type { CommandIndex } from '#engine/commands/command-index.ts';
import { engineOf } from '#engine/commands/server/version.ts';
import { testPlatform } from '#engine/vectors/testing/platform.ts';
import { SlotMap } from '#node/cluster/slot-map.ts';
import { NO_HEARTBEAT_THREAD } from '#node/raft/options.ts';
import type { Persist } from '#node/raft/raft.ts';
import { SimulatedDisk } from '#node/raft/testing/simulated-disk.ts';
import type { MemberEvents } from '#node/shard/info/events.ts';
import { Member } from '#node/shard/member.ts';
import type { MemberLimits, MemberOptions, MemberPorts } from '#node/shard/options.ts';
import type { Disk, Peers, SnapshotFiles } from '#node/shard/ports.ts';
import { BatchCloser } from '#node/shard/replication/batch-closer.ts';
import { Ownership } from '#node/shard/slots/ownership.ts';
import { FORMAT_LEVEL } from '#protocol/log/entry.ts';
import { CLIENT_LISTENER, type MemberDescriptor } from '#protocol/slots/descriptor.ts';
import { LIMITS, PROCESS, RAFT_SETTINGS, SESSION_LIMITS } from './settings.ts';

export interface SoloOptions extends Pick<MemberPorts, 'lua' | 'tier'> {
  readonly clock: Clock;
  /** Advances the clock. */
  readonly sleep: (durationMs: number) => void;
  readonly commands: CommandIndex;
  readonly limits: Partial<MemberLimits>;
  readonly events: Partial<MemberEvents>;
}

const MEMBER_ID = 'a'.repeat(16);
const SHARD = '0001';
const ELECTION_TIMEOUT_MS = 200;
const TICK_MS = ELECTION_TIMEOUT_MS / 2;
/** The time that the constructor lets pass for the election. */
export const STARTUP_MS = 5 * ELECTION_TIMEOUT_MS;

function ignore(): void {}

const NO_PEERS: Peers = {
  send: ignore,
  relay: ignore,
  flush: ignore,
  hasRelayTargets: false,
  isUp: () => false,
};

function noSnapshot(): never {
  throw new Error('a solo member has no snapshot files; use the simulator');
}

const NO_SNAPSHOTS: SnapshotFiles = {
  files: [],
  read: noSnapshot,
  readAhead: noSnapshot,
  create: noSnapshot,
  remove: noSnapshot,
};

class SoloDisk extends SimulatedDisk implements Disk {
  freeBytes = 2 ** 40;
  unsyncedCount = 0;
  readonly totalBytes = 2 ** 40;

  readonly maxFillerBytes = 0;
  readonly retainedBytes = 0;
  readonly holdFree = ignore;
  readonly dropBefore = ignore;
  readonly retain = ignore;

  persist(request: Persist): void {
    this.write(request);
    this.unsyncedCount++;
  }

  oldestUnsyncedMs(): number {
    return 0;
  }
}

export class SoloMember extends Member {
  /** The lease is valid only during {@link commit}, so that reads also wait for it. */
  delaysLease = false;
  readonly disk: SoloDisk;
  readonly options: MemberOptions;
  readonly #closer: BatchCloser;

  /** Returns a primary at the newest format level. It serves clients once it has settings. */
  constructor(given: SoloOptions) {
    const disk = new SoloDisk();
    const options = optionsOf(given, disk);
    super(options, portsOf(given, disk), disk.recover({ voters: [MEMBER_ID], learners: [] }));
    this.disk = disk;
    this.options = options;
    this.#closer = new BatchCloser(this, given.clock);
    for (let passedMs = 0; passedMs < STARTUP_MS; passedMs += TICK_MS) {
      given.sleep(TICK_MS);
      this.tick();
      this.commit();
    }
    invariant(this.serves && this.formatLevel === FORMAT_LEVEL, 'the only voter elects itself');
  }

  /** Closes the open batch, completes all disk writes and sends the replies. It resumes no session. */
  commit(): void {
    if (this.keyspace.effects.length > 0 || this.batches.awaited) this.#closer.close();
    const { delaysLease } = this;
    this.delaysLease = false;
    this.sync();
    this.delaysLease = delaysLease;
  }

  override leaseHolds(): boolean {
    return !this.delaysLease && super.leaseHolds();
  }

  /** Like {@link commit}, but leaves the batch open. */
  sync(): void {
    const { disk } = this;
    do {
      for (; disk.unsyncedCount > 0; disk.unsyncedCount--) this.persisted(disk.sync());
      this.react();
    } while (disk.unsyncedCount > 0 || !this.applier.caughtUp);
  }
}

function portsOf({ clock, lua, tier, events }: SoloOptions, disk: Disk): MemberPorts {
  return {
    clock,
    disk,
    lua,
    tier,
    snapshots: NO_SNAPSHOTS,
    peers: NO_PEERS,
    vectors: testPlatform,
    events: new Proxy(events, {
      get: (_events, name: keyof MemberEvents) => events[name] ?? ignore,
    }) as MemberEvents,
    wake: ignore,
    wakeAtOnce: ignore,
    wakeAt: ignore,
  };
}

function optionsOf({ commands, limits, sleep }: SoloOptions, disk: SoloDisk): MemberOptions {
  const map = new SlotMap();
  const ownership = new Ownership([[0, SLOT_COUNT - 1]]);
  // Gossip also lists a replica, so that the replies of CLUSTER have one.
  const members = [descriptorOf(MEMBER_ID, 1), descriptorOf('c'.repeat(16), 2)];
  const slots = ownership.ranges;
  map.apply({ shard: SHARD, term: 1, version: 1, primary: MEMBER_ID, slots, members });
  return {
    identity: {
      clusterId: 'c',
      cluster: 'shop',
      shard: SHARD,
      name: members[0].name,
      memberId: MEMBER_ID,
      kind: 'data',
      logMembers: new Set(),
      formatLevels: new Map([[MEMBER_ID, FORMAT_LEVEL]]),
      version: '0.0.0',
    },
    limits: { ...LIMITS, ...limits },
    durability: 'sync',
    reads: 'lease',
    clusterMode: true,
    sessionLimits: { ...SESSION_LIMITS, unauthenticatedQueryBufferBytes: 1 << 16 },
    parameters: (logged) => new Map(Object.entries(logged)),
    engine: engineOf('redis', '7.2'),
    raft: {
      ...RAFT_SETTINGS,
      id: MEMBER_ID,
      random: new Prng(1),
      electionTimeoutMs: ELECTION_TIMEOUT_MS,
      heartbeatMs: ELECTION_TIMEOUT_MS / 8,
      reader: disk,
      freeBytes: () => disk.freeBytes,
      votePort: NO_HEARTBEAT_THREAD,
    },
    hashSeed: [1, 2],
    commands,
    ownership,
    map,
    process: () => PROCESS,
    randomBytes: (count) => new Uint8Array(count).fill(0x5a),
    stall: sleep,
  };
}

function descriptorOf(memberId: string, number: number): MemberDescriptor {
  const name = `shop-${SHARD}-00${number}`;
  const host = `${name}-0.shop-nodes.default.svc`;
  return {
    memberId,
    name,
    kind: 'data',
    role: memberId === MEMBER_ID ? 'primary' : 'replica',
    state: 'online',
    peerHost: host,
    peerPort: 16379,
    endpoints: [{ listener: CLIENT_LISTENER, host, port: 6379, tls: false }],
  };
}
