/**
 * Runs the gossip, slot maps and link plan of 500 shards, each with one data member and two log members, in simulated
 * time. The tests print how long a change takes to spread, and how many bytes it costs.
 */
import { beforeAll, expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { Gossip } from '#node/cluster/gossip.ts';
import { membersToDial } from '#node/cluster/link-plan.ts';
import { SlotMap } from '#node/cluster/slot-map.ts';
import { descriptorBytes, type ShardDescriptor } from '#protocol/slots/descriptor.ts';
import { World } from './parts/world.ts';

const SHARDS = 500;
const KINDS = ['data', 'log', 'log'] as const;
/** The interval between the ticks of a resting member. */
const TICK_MS = 1070;
const MAX_DELAY_MS = 2;

const world = new World(1);
const byId = new Map<string, Peer>();
let lossChance = 0;

/** The network shares equal descriptors among the maps, which would otherwise need gigabytes. */
class SharingMap extends SlotMap {
  static readonly #known = new Map<string, ShardDescriptor>();

  override apply(descriptor: ShardDescriptor): boolean {
    const key = `${descriptor.shard}/${descriptor.term}`;
    const shared = SharingMap.#known.get(key) ?? descriptor;
    SharingMap.#known.set(key, shared);
    return super.apply(shared);
  }
}

class Peer {
  readonly memberId: string;
  readonly name: string;
  readonly shard: string;
  readonly kind: 'data' | 'log';
  readonly links = new Set<string>();
  map = new SharingMap();
  gossip: Gossip;
  receivedBytes = 0;
  sentBytes = 0;

  constructor(number: number) {
    this.memberId = number.toString(16).padStart(16, '0');
    this.shard = String(Math.floor(number / KINDS.length) + 1).padStart(4, '0');
    this.name = `orders-${this.shard}-00${number % KINDS.length}`;
    this.kind = KINDS[number % KINDS.length];
    this.gossip = this.newGossip();
    byId.set(this.memberId, this);
  }

  newGossip(): Gossip {
    return new Gossip({
      shard: this.shard,
      map: this.map,
      random: new Prng(world.random.uint32()),
      intervalMs: 1000,
      ports: {
        send: (to, bytes) => this.#send(to, bytes),
        linked: () => [...this.links],
        isLinked: (memberId) => this.links.has(memberId),
        changed: () => {},
      },
    });
  }

  tick(): void {
    this.gossip.tick(world.nowMs);
    world.after(TICK_MS, () => this.tick());
  }

  #send(to: string, bytes: Uint8Array): void {
    this.sentBytes += bytes.length;
    const peer = byId.get(to);
    if (peer === undefined || world.random.chance(lossChance)) return;
    world.after(world.between(0.2, MAX_DELAY_MS), () => {
      peer.receivedBytes += bytes.length;
      peer.gossip.receive(this.memberId, bytes);
    });
  }
}

const peers = Array.from({ length: SHARDS * KINDS.length }, (_, number) => new Peer(number));
const dataMembers = peers.filter(({ kind }) => kind === 'data');

function descriptorOf(leader: Peer, term: number): ShardDescriptor {
  const boundary = (shards: number): number => Math.floor((shards * SLOT_COUNT) / SHARDS);
  const number = Number(leader.shard);
  const members = peers.filter(({ shard }) => shard === leader.shard);
  return {
    shard: leader.shard,
    term,
    version: 1,
    primary: leader.memberId,
    slots: [{ first: boundary(number - 1), last: boundary(number) - 1, epoch: 1 }],
    members: members.map(({ memberId, name, kind }) => {
      const host = `${name}.orders-members.production.svc.cluster.local`;
      const endpoints = kind === 'log' ? [] : [{ listener: 'client', host, port: 6379, tls: true }];
      const role = kind === 'log' ? 'log' : 'primary';
      return {
        memberId,
        name,
        kind,
        role,
        state: 'online',
        peerHost: host,
        peerPort: 16379,
        endpoints,
      };
    }),
  };
}

/** Lets all members become calm, and resets their counters. */
function calmDown(): void {
  world.runUntil(world.nowMs + 8000);
  for (const peer of peers) peer.receivedBytes = peer.sentBytes = 0;
}

/** Returns the milliseconds until `knows` holds for all of `some`. */
function timeUntil(some: readonly Peer[], knows: (peer: Peer) => boolean, sinceMs: number): number {
  while (!some.every(knows) && world.nowMs - sinceMs < 60_000) {
    world.runUntil(world.nowMs + (world.nowMs - sinceMs < 10 ? 1 : 100));
  }
  return Math.round(world.nowMs - sinceMs);
}

/** Makes `leader` announce a new term, and measures how the announcement spreads. */
function announce(title: string, leader: Peer) {
  calmDown();
  const sinceMs = world.nowMs;
  leader.gossip.publish(descriptorOf(leader, 2));
  const knows = ({ map }: Peer): boolean => map.shard(leader.shard)?.term === 2;
  const dataMs = timeUntil(dataMembers, knows, sinceMs);
  const allMs = timeUntil(peers, knows, sinceMs);
  world.runUntil(world.nowMs + 6000);
  const meanBytes = Math.round(peers.reduce((sum, one) => sum + one.sentBytes, 0) / peers.length);
  const result = { dataMs, allMs, meanBytes, leaderBytes: leader.sentBytes };
  console.log(title, result);
  return result;
}

beforeAll(() => {
  const descriptors = dataMembers.map((leader) => descriptorOf(leader, 1));
  for (const peer of peers) {
    for (const descriptor of descriptors) peer.map.apply(descriptor);
    for (const other of membersToDial(peer, peers)) {
      peer.links.add(other.memberId);
      other.links.add(peer.memberId);
    }
    world.after(world.between(0, TICK_MS), () => peer.tick());
  }
}, 120_000);

test('without changes, a member sends about one byte per second', () => {
  calmDown();
  world.runUntil(world.nowMs + 60_000);
  const most = Math.max(...peers.map(({ sentBytes }) => sentBytes));
  console.log('bytes in an idle minute', most);
  expect(most).toBeGreaterThan(0);
  expect(most).toBeLessThanOrEqual(65);
});

test('all data members know a new primary after one network delay', () => {
  const { dataMs, allMs, meanBytes } = announce('new primary', dataMembers[7]);
  expect(dataMs).toBeLessThanOrEqual(MAX_DELAY_MS);
  expect(allMs).toBeLessThanOrEqual(2 * MAX_DELAY_MS);
  expect(meanBytes).toBeLessThan(2000);
});

test('the announcement of a log member needs one more network delay', () => {
  const { dataMs } = announce('log member leads', peers[301]);
  expect(dataMs).toBeLessThanOrEqual(2 * MAX_DELAY_MS);
});

test('comparisons repair an announcement if a fifth of all messages are lost', () => {
  lossChance = 0.2;
  const { dataMs } = announce('20% loss', dataMembers[300]);
  lossChance = 0;
  expect(dataMs).toBeLessThan(10_000);
});

test('a restarted data member receives the map a few times, not once from each peer', () => {
  calmDown();
  const [restarted, other] = dataMembers;
  const mapBytes = other.map
    .descriptors()
    .reduce((sum, one) => sum + descriptorBytes(one).length, 0);
  restarted.map = new SharingMap();
  restarted.gossip = restarted.newGossip();
  const sinceMs = world.nowMs;
  const memberIds = [...restarted.links];
  restarted.links.clear();
  for (const memberId of memberIds) {
    // The shortest delay before a dial is 25 to 75 ms.
    world.after(world.between(25, 75), () => {
      restarted.links.add(memberId);
      restarted.gossip.linkUp(memberId);
      byId.get(memberId)?.gossip.linkUp(restarted.memberId);
    });
  }
  const tookMs = timeUntil([restarted], ({ map }) => map.descriptors().length === SHARDS, sinceMs);
  world.runUntil(world.nowMs + 6000);
  console.log('restart', {
    tookMs,
    mapBytes,
    receivedBytes: restarted.receivedBytes,
    sentBytes: restarted.sentBytes,
  });
  expect(tookMs).toBeLessThan(200);
  expect(restarted.receivedBytes + restarted.sentBytes).toBeLessThan(8 * mapBytes);
});
