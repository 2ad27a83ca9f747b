/**
 * Relays Pub/Sub messages over the peer links, and detects every message that does not arrive.
 *
 * A link delivers its frames in order, so a message is lost only if the link is down or its queue is full. Both sides
 * therefore count the messages. The sender reports its count when a link comes up, after it has dropped a message
 * silently, and when it shuts down.
 *
 * Invariant: the owner gets a loss notice if a count differs, or if a peer disappears without reporting its last count.
 */
import { randomInt } from 'node:crypto';
import { ByteReader, ByteWriter } from '#base/bytes.ts';
import {
  encodeLossNotice,
  isLossNotice,
  lossNoticeFor,
  scopeOf,
  TO_ALL,
  TO_SHARD,
} from '#node/cluster/relayed-message.ts';
import {
  PEER_FRAME_MESSAGE,
  PEER_FRAME_MESSAGE_COUNT,
  PEER_FRAME_MESSAGE_LOST,
} from '#node/shard/ports.ts';
import type { PeerIdentity } from '#node/net/hello.ts';
import type { Link } from '#node/net/link.ts';

/** The parts of a link's queue that messages and loss notices may fill. The rest is for Raft and other frames. */
const MESSAGE_SHARE = 0.25;
const NOTICE_SHARE = 0.3;

/** The state of the messages from one process of a peer. */
interface Sender {
  readonly processId: number;
  count: number;
  /** Runs while the link is down. */
  timer: NodeJS.Timeout | null;
}

export class MessageLinks {
  /** The number of messages that did not fit a link's queue. */
  dropped = 0;
  readonly #self: PeerIdentity;
  readonly #links: ReadonlyMap<string, Link>;
  readonly #graceMs: number;
  readonly #onLoss: (memberId: string, notice: Uint8Array) => void;
  readonly #processId = randomInt(2 ** 47);
  /** The numbers of relayed messages and notices, for all members and for this shard only. */
  #allCount = 0;
  #shardCount = 0;
  /** The links that must be sent the count. */
  readonly #owed = new Set<Link>();
  readonly #senders = new Map<string, Sender>();

  /**
   * @param links a live map of the links that are up, by memberId.
   * @param graceMs how long a link may be down before its messages count as lost.
   */
  constructor(
    self: PeerIdentity,
    links: ReadonlyMap<string, Link>,
    graceMs: number,
    onLoss: (memberId: string, notice: Uint8Array) => void,
  ) {
    this.#self = self;
    this.#links = links;
    this.#graceMs = graceMs;
    this.#onLoss = onLoss;
  }

  get hasTargets(): boolean {
    for (const link of this.#links.values()) if (takesMessages(link)) return true;
    return false;
  }

  /** Sends a message or a loss notice to the members of its scope. */
  relay(bytes: Uint8Array): void {
    const isForAll = scopeOf(bytes) === TO_ALL;
    if (isForAll) this.#allCount++;
    else this.#shardCount++;
    for (const link of this.#links.values()) {
      if (!takesMessages(link) || !(isForAll || this.#isOwnShard(link))) continue;
      if (!isLossNotice(bytes)) {
        if (link.offer(PEER_FRAME_MESSAGE, bytes, MESSAGE_SHARE)) continue;
        this.dropped++;
      }
      const notice = lossNoticeFor(bytes);
      if (!link.offer(PEER_FRAME_MESSAGE_LOST, notice, NOTICE_SHARE)) this.#owed.add(link);
    }
  }

  up(link: Link): void {
    if (takesMessages(link)) this.#sendCount(link, false);
  }

  down(link: Link): void {
    this.#owed.delete(link);
    const sender = this.#senders.get(link.identity?.memberId ?? '');
    if (sender !== undefined) sender.timer ??= setTimeout(() => this.#lost(link), this.#graceMs);
  }

  /** Counts a received frame. Returns true if the frame concerns only this class. */
  receive(link: Link, type: number, payload: Uint8Array): boolean {
    if (type === PEER_FRAME_MESSAGE || type === PEER_FRAME_MESSAGE_LOST) {
      const sender = this.#senders.get(link.identity?.memberId ?? '');
      if (sender !== undefined) sender.count++;
    } else if (type === PEER_FRAME_MESSAGE_COUNT) {
      this.#compare(link, new ByteReader(payload));
      return true;
    }
    return false;
  }

  tick(): void {
    for (const link of this.#owed)
      if (!link.isUp || this.#sendCount(link, false)) this.#owed.delete(link);
  }

  /** Reports the last count, so that the peers keep their subscribers. No message may follow. */
  close(): void {
    for (const { timer } of this.#senders.values()) if (timer !== null) clearTimeout(timer);
    for (const link of this.#links.values())
      if (takesMessages(link) && this.#sendCount(link, true)) link.flush();
  }

  #sendCount(link: Link, isLast: boolean): boolean {
    if (!takesMessages({ identity: this.#self })) return true;
    const writer = new ByteWriter(24);
    writer.uint53(this.#processId);
    writer.uint53(this.#allCount + (this.#isOwnShard(link) ? this.#shardCount : 0));
    writer.uint8(isLast ? 1 : 0);
    return link.send(PEER_FRAME_MESSAGE_COUNT, writer.written);
  }

  #compare(link: Link, reader: ByteReader): void {
    const memberId = link.identity?.memberId ?? '';
    const processId = reader.uint53();
    const count = reader.uint53();
    const known = this.#senders.get(memberId) ?? { processId, count: 0, timer: null };
    if (known.timer !== null) clearTimeout(known.timer);
    if (reader.uint8() === 1) this.#senders.delete(memberId);
    else this.#senders.set(memberId, { processId, count, timer: null });
    if (known.processId !== processId || known.count !== count) this.#lost(link);
  }

  #lost(link: Link): void {
    const memberId = link.identity?.memberId ?? '';
    this.#onLoss(memberId, encodeLossNotice(TO_ALL, null));
    if (this.#isOwnShard(link)) this.#onLoss(memberId, encodeLossNotice(TO_SHARD, null));
  }

  #isOwnShard({ identity }: Link): boolean {
    return identity?.shard === this.#self.shard;
  }
}

/** A heartbeat link carries only heartbeats, and its peer closes it after a larger frame. */
function takesMessages({ identity }: Pick<Link, 'identity'>): boolean {
  return identity?.link === 'peer' && identity.kind !== 'log';
}
