/**
 * Wires up a member's communication with its peers: peer links, heartbeats, gossip about all shards, and the directory
 * of its own shard's members. No safety decision is made here.
 */
import { randomInt } from 'node:crypto';
import type { Logger } from 'pino';
import { unreachable } from '#base/invariant.ts';
import { type LinksDown, NO_LINKS_DOWN, OFFLINE_TIMEOUTS } from '#node/cluster/links-down.ts';
import { Prng } from '#base/prng.ts';
import type { BootstrapRecord, PeerHint } from '#protocol/admin/wire.ts';
import { type Endpoint, endpointOf } from '#protocol/slots/descriptor.ts';
import { Gossip } from '#node/cluster/gossip.ts';
import { membersToDial } from '#node/cluster/link-plan.ts';
import { SlotMap } from '#node/cluster/slot-map.ts';
import type { Options } from '#protocol/config/options.ts';
import {
  type HostedProgram,
  type HeartbeatEvent,
  HeartbeatThread,
} from '#node/net/heartbeat/heartbeat.ts';
import { heartbeatIntervalMs } from '#node/net/heartbeat/heartbeat-side.ts';
import type { Transport } from '#node/io/transport.ts';
import type { PeerIdentity } from '#node/net/hello.ts';
import { DIAL_TIMEOUT_MS, type PeerEvents, PeerLinks } from '#node/net/peers.ts';
import { ProxiedConnections } from '#node/net/proxied-connections.ts';
import type { PeerTarget } from '#node/net/target.ts';
import type { TlsFiles } from '#node/net/tls-files.ts';
import type { Membership } from '#node/raft/membership.ts';
import type { Raft } from '#node/raft/raft.ts';
import { type ClientAddresses, Directory } from '#node/shard/directory.ts';
import { PEER_FRAME_GOSSIP } from '#node/shard/ports.ts';
import type { Ownership } from '#node/shard/slots/ownership.ts';

/** What bootstrap records and hints have in common. */
type Reachable = Pick<PeerHint, 'name' | 'kind' | 'host' | 'address' | 'peerPort'> & {
  readonly shard?: string;
};

export interface PeerNetworkOptions {
  readonly self: PeerIdentity;
  readonly options: Options;
  readonly transport: Transport;
  readonly tls: TlsFiles | null;
  /** Called when gossip has changed the slot map. */
  readonly mapChanged: () => void;
  /** Called when a link within the shard, its addresses or its descriptor have changed, which ticks follow up. */
  readonly shardChanged: () => void;
  readonly clientTls: boolean;
  readonly log: Logger;
  /** Returns the probe server's setup, which also runs on the heartbeat thread. */
  readonly hostedProgram: () => HostedProgram;
  /** Called for each frame that is not gossip. */
  readonly frame: (fromMemberId: string, frameType: number, payload: Uint8Array) => void;
  /** Called when another member proxies a client to this one; see {@link PeerEvents.client}. */
  readonly client: NonNullable<PeerEvents['client']>;
  /** The link to a member is down. */
  readonly lost: (memberId: string) => void;
}

export class PeerNetwork {
  readonly links: PeerLinks;
  /** The clients that this member proxies to other members. */
  readonly proxiedConnections: ProxiedConnections;
  readonly heartbeat: HeartbeatThread;
  readonly map = new SlotMap();
  linksDown: LinksDown = NO_LINKS_DOWN;
  readonly #options: PeerNetworkOptions;
  readonly #gossip: Gossip;
  /** The directory revision and the membership that were last sent to the heartbeat thread. */
  #heartbeatRevision = 0;
  #heartbeatMembership: Membership | null = null;
  #record: BootstrapRecord | null = null;
  #directory: Directory | null = null;
  /** The addresses of this shard's members, by name. */
  readonly #addresses = new Map<string, Pick<PeerTarget, 'host' | 'address'>>();

  constructor(given: PeerNetworkOptions) {
    this.#options = given;
    const { options, log } = given;
    this.links = new PeerLinks(
      {
        transport: given.transport,
        self: given.self,
        host: options.peerHost,
        port: options.peerPort,
        tls: given.tls,
        maxFrameBytes: options.peerMaxFrameBytes,
        maxQueuedBytes: options.peerMaxQueuedBytes,
        silenceMs: options.peerSilenceMs,
        dialTimeoutMs: Math.max(DIAL_TIMEOUT_MS, options.peerSilenceMs / 3),
        random: Math.random,
      },
      {
        frame: (from, frameType, payload) => this.#frame(from, frameType, payload),
        linkUp: (identity) => this.#linkUp(identity),
        linkDown: (memberId, reason) => {
          log.info({ memberId, reason }, 'peer link down');
          this.linksDown = new Map(this.linksDown).set(memberId, performance.now());
          if (this.nameOf(memberId) !== '') given.shardChanged();
          this.proxiedConnections.lost(memberId);
          given.lost(memberId);
        },
        client: (introduction, take) => given.client(introduction, take),
        refused: (address, reason) => log.warn({ address, reason }, 'peer link refused'),
      },
    );
    this.proxiedConnections = new ProxiedConnections(this.links);
    this.heartbeat = newHeartbeatThread(given);
    this.#gossip = new Gossip({
      shard: given.self.shard,
      map: this.map,
      random: new Prng(randomInt(2 ** 32)),
      intervalMs: options.gossipMs,
      ports: {
        send: (memberId, bytes) => this.links.send(memberId, PEER_FRAME_GOSSIP, bytes),
        linked: () => this.links.linked,
        isLinked: (memberId) => this.links.isUp(memberId),
        changed: ({ shard }) => {
          if (shard === given.self.shard) given.shardChanged();
          given.mapChanged();
        },
      },
    });
  }

  /** Starts accepting and dialing. Rejects with the system error. */
  async listen(): Promise<void> {
    await this.links.listen(await this.heartbeat.start());
  }

  async close(): Promise<void> {
    // Stop the heartbeats first, so that no peer considers this member alive after its Raft core is disconnected.
    await this.heartbeat.close();
    this.links.close();
  }

  /**
   * Creates and returns the member directory once the shard is formed. Hints and hellos override the addresses in the
   * bootstrap record.
   */
  formed(record: BootstrapRecord, ownership: Ownership, hints: readonly PeerHint[]): Directory {
    const { self, options, clientTls } = this.#options;
    this.#record = record;
    const directory = new Directory({
      shard: record.shard,
      ownership,
      clientTls,
      offlineMs: options.electionTimeoutMs * OFFLINE_TIMEOUTS,
      linksDown: () => this.linksDown,
    });
    this.#directory = directory;
    // Add the members whose hello arrived before the shard was formed.
    for (const identity of this.links.identities) {
      if (identity.shard === record.shard) directory.learn(identity);
    }
    for (const voter of record.voters) directory.learn({ ...voter, clientPort: 0, pulsePort: 0 });
    this.use(hints);
    directory.learn(self);
    this.map.apply(directory.initial(record.voters.map(({ memberId }) => memberId)));
    return directory;
  }

  /** The name of a member of this shard, '' when unknown. */
  nameOf(memberId: string): string {
    return this.#directory?.nameOf(memberId) ?? '';
  }

  /** Returns the address that is advertised to the clients of `listener` for this member, if there is one. */
  advertised(listener: string): Endpoint | undefined {
    const { shard, memberId } = this.#options.self;
    const self = this.map.shard(shard)?.members.find((member) => member.memberId === memberId);
    return self && endpointOf(self, listener);
  }

  /** Dials the members in the bootstrap record and in `hints` that this member needs. Hints take precedence. */
  use(hints: readonly PeerHint[]): void {
    const { self } = this.#options;
    const targets = new Map<string, PeerTarget & Pick<PeerHint, 'kind'>>();
    const voters: readonly Reachable[] = this.#record?.voters ?? [];
    for (const one of [...voters, ...hints]) {
      const { name, shard = self.shard, kind, host, address, peerPort: port } = one;
      if (name !== self.name) targets.set(name, { name, shard, kind, host, address, port });
    }
    this.#addresses.clear();
    for (const { name, shard, host, address } of targets.values()) {
      if (shard === self.shard) this.#addresses.set(name, { host, address });
    }
    this.links.setMembers(membersToDial(self, [...targets.values()]));
    this.#options.shardChanged();
    const assigned = new Map<string, ClientAddresses>();
    for (const { name, shard, clientHost: host, external } of hints) {
      if (shard === self.shard) assigned.set(name, { host, external: external?.address });
    }
    this.#directory?.setClientAddresses(assigned);
    for (const hint of hints) {
      if (hint.shard !== self.shard || hint.memberId === undefined) continue;
      this.#directory?.learn({ ...hint, memberId: hint.memberId, pulsePort: 0 });
    }
  }

  /** Publishes changes to this shard if this member leads it, runs gossip, and updates the heartbeat thread. */
  tick(raft: Raft, nowMs: number): void {
    this.publish(raft, nowMs);
    this.#gossip.tick(nowMs);
    this.#updateHeartbeatThread(raft);
  }

  /** Sends this shard's descriptor to all members if it has changed and this member is the leader. */
  publish(raft: Raft, nowMs: number): void {
    const descriptor = this.#directory?.changed(raft, nowMs) ?? null;
    if (descriptor !== null) this.#gossip.publish(descriptor);
  }

  #updateHeartbeatThread(raft: Raft): void {
    const directory = this.#directory;
    if (directory === null) return;
    const same = directory.revision === this.#heartbeatRevision;
    if (same && raft.membership === this.#heartbeatMembership) return;
    this.#heartbeatRevision = directory.revision;
    this.#heartbeatMembership = raft.membership;
    // Heartbeat links use the same addresses as peer links, so hints apply to both.
    const heartbeats = directory.heartbeatAddresses(raft);
    this.heartbeat.setMembers(
      heartbeats.map((heartbeat) => ({ ...heartbeat, ...this.#addresses.get(heartbeat.name) })),
    );
  }

  #frame(from: string, frameType: number, payload: Uint8Array): void {
    if (frameType === PEER_FRAME_GOSSIP) this.#gossip.receive(from, payload);
    else this.#options.frame(from, frameType, payload);
  }

  #linkUp(identity: PeerIdentity): void {
    const { log, self } = this.#options;
    log.info({ memberId: identity.memberId, peer: identity.name }, 'peer link up');
    this.linksDown = new Map([...this.linksDown].filter(([id]) => id !== identity.memberId));
    if (identity.shard === self.shard) {
      this.#directory?.learn(identity);
      this.#options.shardChanged();
    }
    this.#gossip.linkUp(identity.memberId);
  }
}

function newHeartbeatThread({
  self,
  options,
  transport,
  log,
  hostedProgram,
}: PeerNetworkOptions): HeartbeatThread {
  const { electionTimeoutMs, maxStallMs } = options;
  const heartbeatMs = heartbeatIntervalMs(electionTimeoutMs, options.leasePercent);
  return new HeartbeatThread({
    self,
    host: options.peerHost,
    port: options.pulsePort,
    tlsDir: options.peerTlsDir,
    tlsReloadMs: options.tlsReloadMs,
    ioPath: transport.path,
    silenceMs: options.peerSilenceMs,
    timing: { electionTimeoutMs, heartbeatMs, maxStallMs },
    onEvent: (news) => logHeartbeatEvent(log, news),
    hostedProgram,
  });
}

function logHeartbeatEvent(log: Logger, news: HeartbeatEvent): void {
  switch (news.what) {
    case 'died':
      log.error(news, 'the heartbeat thread died; starting a new one');
      return;
    case 'refused':
    case 'certificates':
    case 'left out':
      log.warn(news, 'heartbeat thread event');
      return;
    case 'up':
    case 'down':
    case 'listening':
      log.info(news, 'heartbeat thread event');
      return;
    default:
      unreachable(news);
  }
}
