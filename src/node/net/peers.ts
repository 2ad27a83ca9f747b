/**
 * Maintains one connection (link) to each listed member, and to each member that dials this one.
 *
 * Both sides dial while no link is up. If two links to the same member exist, both sides apply the same rule. The newer
 * link wins if the same side dialed both, or if the older one has been up for a while (its peer may have died
 * silently). If both sides dialed simultaneously, the link dialed by the smaller memberId wins. Links therefore do not
 * flap, and a dead link does not block a new one. Messages sent while duplicates are resolved may be lost.
 *
 * A member is identified by its hello (the first message on a link) and, with TLS, its certificate. The addresses in
 * `setMembers` are only hints for where to dial.
 */
import type { Stream, Transport } from '#node/io/transport.ts';
import { PEER_FRAME_MESSAGE_LOST, type Peers } from '#node/shard/ports.ts';
import { Addresses } from './addresses.ts';
import { DialQueue } from './dial-queue.ts';
import type { PeerIdentity } from './hello.ts';
import { hostAndPort } from './host-and-port.ts';
import { Link } from './link.ts';
import type { LinkOwner } from './link.ts';
import { QUIET_TICKS } from './liveness.ts';
import { MessageLinks } from './pubsub/message-links.ts';
import { PeerStreams } from './peer-streams.ts';
import { decodeIntroduction, type Introduction } from './proxy-handshake.ts';
import { Target } from './target.ts';
import type { PeerTarget } from './target.ts';
import type { TlsFiles } from './tls-files.ts';
import { Tunnels } from './tunnel/tunnels.ts';

export interface PeerLinksOptions {
  readonly transport: Transport;
  readonly self: PeerIdentity;
  readonly host: string;
  /** With 0, any free port is used and announced in the hello. */
  readonly port: number;
  /** Null for unauthenticated plaintext, which is intended for tests. */
  readonly tls: TlsFiles | null;
  readonly maxFrameBytes: number;
  readonly maxQueuedBytes: number;
  /** A link on which expected input is this late is closed. */
  readonly silenceMs: number;
  /** Longest time for connecting, handshake and hello. Default 2000. */
  readonly dialTimeoutMs?: number;
  /** Uniform in [0, 1), for jitter. */
  readonly random: () => number;
  readonly addresses?: Addresses;
}

/** Events of peer links. They are called from socket events, never from within `send`. */
export interface PeerEvents {
  /** `payload` is valid only during the call. */
  frame(fromMemberId: string, type: number, payload: Uint8Array): void;
  /** Called again, without a `linkDown`, if a newer connection replaces an older one. */
  linkUp(identity: PeerIdentity): void;
  linkDown(memberId: string, reason: string): void;
  /**
   * Called when another member proxies a client to this one. The handler either calls `take` and immediately sets the
   * stream's handler, or returns the reason for refusing. If absent, no proxied client is accepted.
   */
  client?(introduction: Introduction, take: () => Stream): string | null;
  /** Called when either side refuses a connection. It is not repeated for the same reason within a minute. */
  refused(address: string, reason: string): void;
}

export const DIAL_TIMEOUT_MS = 2000;
/** The maximum number of connections that have not sent a hello yet. */
const MAX_GREETING = 512;
/** The refusal of a duplicate link. It is part of the peer protocol, because the other member compares it. */
const ANOTHER_LINK = 'another link is up';
const REFUSED_REPEAT_MS = 60_000;
const REFUSED_REMEMBERED = 256;

export class PeerLinks implements Peers, LinkOwner {
  /** Frames dropped because a link was down or its queue full. */
  droppedFrames = 0;
  /** The traffic of closed links. */
  readonly #past = { inputBytes: 0, outputBytes: 0 };
  readonly #options: PeerLinksOptions;
  readonly #events: PeerEvents;
  readonly #streams: PeerStreams;
  readonly #tunnels: Tunnels;
  readonly #messages: MessageLinks;
  readonly #addresses: Addresses;
  readonly #links = new Map<string, Link>();
  /** Connections without a hello yet, with the target that was dialed. */
  readonly #greeting = new Map<Link, Target | null>();
  readonly #targets = new Map<string, Target>();
  readonly #dials = new DialQueue();
  readonly #refusedAtMs = new Map<string, number>();
  #self: PeerIdentity;
  #tickTimer: NodeJS.Timeout | null = null;
  #closed = false;

  constructor(options: PeerLinksOptions, events: PeerEvents) {
    this.#options = options;
    this.#events = events;
    this.#self = options.self;
    this.#addresses = options.addresses ?? new Addresses();
    const { transport, tls, host, port, self } = options;
    this.#streams = new PeerStreams({
      transport,
      host,
      port,
      clusterId: self.clusterId,
      tls,
      timeoutMs: options.dialTimeoutMs ?? DIAL_TIMEOUT_MS,
      accepted: (stream) => this.#greet(stream, null),
      refused: (remote, reason) => this.#refused(hostAndPort(remote), reason),
    });
    this.#tunnels = new Tunnels(this.#streams, options.silenceMs);
    this.#messages = new MessageLinks(self, this.#links, options.silenceMs / 2, (from, notice) =>
      events.frame(from, PEER_FRAME_MESSAGE_LOST, notice),
    );
  }

  /**
   * Starts accepting and dialing, and resolves with the port. Rejects with the system error.
   *
   * @param pulsePort the heartbeat port to announce in hellos; defaults to that of `self`.
   */
  async listen(pulsePort = this.#self.pulsePort): Promise<number> {
    const port = await this.#streams.listen();
    if (this.#closed) return port;
    this.#self = { ...this.#self, peerPort: port, pulsePort };
    const tickMs = Math.ceil(this.#options.silenceMs / QUIET_TICKS);
    this.#tickTimer = setInterval(() => this.#tick(), tickMs);
    for (const target of this.#targets.values()) this.#dialSoon(target);
    return port;
  }

  /**
   * Replaces the list of members to dial, which may include this member. Existing links stay up even to unlisted
   * members, because those members may have newer information.
   */
  setMembers(members: readonly PeerTarget[]): void {
    const wanted = new Map(members.map((member) => [`${member.shard}/${member.name}`, member]));
    wanted.delete(`${this.#self.shard}/${this.#self.name}`);
    for (const [key, target] of this.#targets) {
      if (wanted.has(key)) continue;
      target.stop();
      this.#targets.delete(key);
    }
    for (const [key, member] of wanted) {
      const known = this.#targets.get(key);
      if (known?.moveTo(member)) continue;
      const target = known ?? new Target(member, this.#options.random, (t) => void this.#dial(t));
      this.#targets.set(key, target);
      this.#dialSoon(target);
    }
    this.#addresses.keepOnly(new Set(members.map(({ host }) => host)));
  }

  /** False when the frame was dropped. */
  send(toMemberId: string, frameType: number, bytes: Uint8Array): boolean {
    const sent = this.#links.get(toMemberId)?.send(frameType, bytes) ?? false;
    if (!sent) this.droppedFrames++;
    return sent;
  }

  flush(): void {
    for (const link of this.#links.values()) link.flush();
  }

  /** Sends to every member with a link. */
  broadcast(frameType: number, bytes: Uint8Array): void {
    for (const link of this.#links.values()) {
      if (!link.send(frameType, bytes)) this.droppedFrames++;
    }
  }

  relay(bytes: Uint8Array): void {
    this.#messages.relay(bytes);
  }

  get hasRelayTargets(): boolean {
    return this.#messages.hasTargets;
  }

  /** Pub/Sub messages dropped because a link's queue was full. */
  get droppedMessages(): number {
    return this.#messages.dropped;
  }

  /** Closes the link to a member that violated the protocol. The member may reconnect. */
  drop(memberId: string, reason: string): void {
    this.#links.get(memberId)?.close(reason);
  }

  /** memberIds with a link. */
  get linked(): string[] {
    return [...this.#links.keys()];
  }

  /** The identities of the linked members. */
  get identities(): PeerIdentity[] {
    return [...this.#links.values()].flatMap(({ identity }) => identity ?? []);
  }

  isUp(memberId: string): boolean {
    return this.#links.has(memberId);
  }

  /** Bytes queued for a member and not yet taken by the kernel. */
  bufferedBytes(memberId: string): number {
    return this.#links.get(memberId)?.bufferedBytes ?? 0;
  }

  /** Bytes read from and written to members since the start. */
  get traffic(): { readonly inputBytes: number; readonly outputBytes: number } {
    let { inputBytes, outputBytes } = this.#past;
    for (const link of this.#links.values()) {
      inputBytes += link.inputBytes;
      outputBytes += link.outputBytes;
    }
    return { inputBytes, outputBytes };
  }

  /** Names of the configured members, and whether each has a link: for metrics. */
  linkStates(): Record<string, number> {
    const up = new Set([...this.#links.values()].map((link) => link.identity?.name));
    const states: Record<string, number> = {};
    for (const { member } of this.#targets.values())
      states[member.name] = up.has(member.name) ? 1 : 0;
    return states;
  }

  /** Closes everything; no event follows. */
  close(): void {
    this.#closed = true;
    if (this.#tickTimer !== null) clearInterval(this.#tickTimer);
    for (const target of this.#targets.values()) target.stop();
    this.#messages.close();
    for (const link of [...this.#greeting.keys(), ...this.#links.values()]) link.close('stopping');
    this.#tunnels.close();
    this.#streams.close();
  }

  /** False if there is no link, or without TLS, because the other member could not trust a client's identity. */
  canProxyTo(memberId: string): boolean {
    return this.#links.get(memberId)?.peerAddress !== undefined && this.#options.tls !== null;
  }

  /** Opens a tunnel channel for one proxied client. Unless {@link canProxyTo} holds, it only returns false. */
  dialFor(memberId: string, done: (result: Stream | Error) => void): boolean {
    const link = this.#links.get(memberId);
    if (link === undefined || !this.canProxyTo(memberId)) return false;
    this.#tunnels.open(link, done);
    return true;
  }

  get memberId(): string {
    return this.#self.memberId;
  }

  // LinkOwner implementation.

  client(link: Link, introduction: Uint8Array): void {
    const decoded = this.#options.tls === null ? null : decodeIntroduction(introduction);
    if (decoded === null || decoded.to !== this.#self.memberId) {
      link.refuse('no client for this member');
      return;
    }
    const take = (): Stream => {
      this.#greeting.delete(link);
      return link.give();
    };
    const refusal = this.#events.client?.(decoded, take) ?? null;
    if (refusal !== null) link.refuse(refusal);
  }

  tunnel(link: Link): void {
    this.#greeting.delete(link);
    this.#tunnels.accept(link.give(), (channel) => this.#greet(channel, null));
  }

  accept(link: Link, identity: PeerIdentity): string | null {
    const existing = this.#links.get(identity.memberId);
    if (existing === undefined || existing.dialled === link.dialled) return null;
    // This member dials only while it has no link, so its own dial began before the existing link came up. The peer's
    // dial did so only if its hello arrived within the connect and hello timeouts.
    const longestDialMs = 2 * (this.#options.dialTimeoutMs ?? DIAL_TIMEOUT_MS);
    const simultaneous = link.dialled || performance.now() - existing.upSinceMs < longestDialMs;
    if (!simultaneous) return null;
    const smallerDialled = this.#self.memberId < identity.memberId === link.dialled;
    return smallerDialled ? null : ANOTHER_LINK;
  }

  up(link: Link): void {
    const { identity } = link;
    if (identity === null) return;
    this.#greeting.delete(link);
    const replaced = this.#links.get(identity.memberId);
    this.#links.set(identity.memberId, link);
    if (replaced !== undefined) this.#keepTraffic(replaced);
    replaced?.close('replaced by a newer link');
    this.#targets.get(`${identity.shard}/${identity.name}`)?.reached();
    this.#messages.up(link);
    this.#events.linkUp(identity);
  }

  frame(link: Link, type: number, payload: Uint8Array): void {
    if (link.identity === null || this.#messages.receive(link, type, payload)) return;
    this.#events.frame(link.identity.memberId, type, payload);
  }

  alarmed(): void {
    for (const link of this.#links.values()) link.check(false);
  }

  closed(link: Link, reason: string): void {
    const target = this.#greeting.get(link);
    this.#greeting.delete(link);
    if (this.#closed) return;
    target?.failed();
    const { identity } = link;
    if (identity !== null && this.#links.get(identity.memberId) === link) {
      this.#links.delete(identity.memberId);
      this.#keepTraffic(link);
      this.#messages.down(link);
      this.#events.linkDown(identity.memberId, reason);
      const known = this.#targets.get(`${identity.shard}/${identity.name}`);
      if (known !== undefined) this.#dialSoon(known);
    } else if (link.upSinceMs === 0 && link.refusal !== ANOTHER_LINK) {
      // A link that was replaced or is a duplicate is no fault.
      this.#refused(link.address, reason);
    }
  }

  // Dialing.

  #dialSoon(target: Target): void {
    if (this.#closed || this.#tickTimer === null || this.#isReached(target)) return;
    target.dialSoon();
  }

  #isReached({ member }: Target): boolean {
    for (const { identity } of this.#links.values()) {
      if (identity?.name === member.name && identity.shard === member.shard) return true;
    }
    return false;
  }

  async #dial(target: Target): Promise<void> {
    const { host, port } = target.member;
    let address: string;
    try {
      address = target.seenAt() ?? target.choose(await this.#addresses.resolve(host));
    } catch {
      target.failed();
      return;
    }
    const queue = target.member.shard === this.#self.shard ? null : this.#dials;
    if (queue !== null) await queue.enter();
    if (this.#closed || target.stopped || this.#isReached(target)) {
      queue?.leave();
      target.reached();
      return;
    }
    this.#streams.dial({ host: address, port }, (result) => {
      queue?.leave();
      if (result instanceof Error) {
        // The peer was reached but failed authentication, as opposed to being unreachable.
        const isRefusal = result.code?.startsWith('ERR_TLS') === true;
        if (isRefusal) this.#refused(hostAndPort({ host, port }), result.message);
        target.failed();
        return;
      }
      this.#addresses.worked(host, address);
      if (target.stopped || this.#isReached(target)) {
        result.destroy();
        target.reached();
      } else {
        this.#greet(result, target);
      }
    });
  }

  #greet(stream: Stream, target: Target | null): void {
    if (this.#closed || this.#greeting.size >= MAX_GREETING) {
      stream.destroy();
      target?.failed();
      return;
    }
    const link = new Link(
      {
        stream,
        dialled: target !== null,
        self: this.#self,
        maxFrameBytes: this.#options.maxFrameBytes,
        maxQueuedBytes: this.#options.maxQueuedBytes,
        greetingTimeoutMs: this.#options.dialTimeoutMs ?? DIAL_TIMEOUT_MS,
      },
      this,
    );
    this.#greeting.set(link, target);
  }

  /** Saves the traffic counters of a link that has been removed. */
  #keepTraffic({ inputBytes, outputBytes }: Link): void {
    this.#past.inputBytes += inputBytes;
    this.#past.outputBytes += outputBytes;
  }

  #refused(address: string, reason: string): void {
    const key = `${address.replace(/:\d+$/, '')} ${reason}`;
    const nowMs = performance.now();
    if (nowMs - (this.#refusedAtMs.get(key) ?? -Infinity) < REFUSED_REPEAT_MS) return;
    if (this.#refusedAtMs.size >= REFUSED_REMEMBERED) this.#refusedAtMs.clear();
    this.#refusedAtMs.set(key, nowMs);
    this.#events.refused(address, reason);
  }

  #tick(): void {
    this.#messages.tick();
    let isOverdue = false;
    for (const link of this.#links.values()) if (link.tick()) isOverdue = true;
    if (!isOverdue) return;
    for (const link of this.#links.values()) link.check(true);
  }
}
