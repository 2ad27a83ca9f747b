/**
 * Distributes shard descriptors (a shard's slots, primary and member addresses) by gossip. A change to this node's own
 * shard is sent to every linked member immediately. Each node also compares its descriptors with random members, which
 * repairs lost messages: with a few members in each interval after a change, and rarely otherwise.
 *
 * There are four messages. UPDATE carries complete descriptors. DIGEST lists (shard, term, version) of all known
 * descriptors; it is unrelated to the keyspace digest. The receiver of a DIGEST replies with an UPDATE of the
 * descriptors that the sender lacks. If the sender has newer ones, the receiver also requests them by sending its own
 * list as a DIGEST_REPLY. A DIGEST_REPLY is answered only with an UPDATE, so the exchange terminates. SUMMARY is a
 * checksum of the digest. Its receiver replies with a DIGEST if its own differs, so a comparison of equal maps costs
 * the same in a cluster of any size.
 */
import { ByteReader, ByteWriter } from '#base/bytes.ts';
import { crc32c } from '#base/crc32c.ts';
import type { Prng } from '#base/prng.ts';
import { DescriptorError, decodeDescriptor, encodeDescriptor } from '#protocol/slots/descriptor.ts';
import type { ShardDescriptor } from '#protocol/slots/descriptor.ts';
import { primaryOf, type SlotMap } from './slot-map.ts';

const UPDATE = 1;
const DIGEST = 2;
/** A digest that must not be answered with another one. */
const DIGEST_REPLY = 3;
const SUMMARY = 4;

/** The number of comparisons in each interval after a change. */
const FANOUT = 3;
/** The number of intervals with comparisons after a change, and between the single comparisons that follow. */
const ROUNDS = 5;

export interface GossipPorts {
  /** Best effort; `bytes` are not changed afterwards. */
  send(memberId: string, bytes: Uint8Array): void;
  /** Returns the memberIds of the linked members, excluding this member. */
  linked(): readonly string[];
  isLinked(memberId: string): boolean;
  /** Called when a descriptor from another member has changed the slot map. */
  changed(descriptor: ShardDescriptor): void;
}

export interface GossipOptions {
  /** This member's shard. */
  readonly shard: string;
  readonly map: SlotMap;
  readonly random: Prng;
  readonly ports: GossipPorts;
  readonly intervalMs: number;
}

export class Gossip {
  readonly #options: GossipOptions;
  /** Spreads the members' single comparisons over time, because they also find failed peers (`../net/liveness.ts`). */
  readonly #phase: number;
  #nextMs = 0;
  /** The number of intervals since the map changed or a link came up. */
  #calmRounds = 0;
  /** The map's revision in the last interval. */
  #revision = 0;
  #summary: { readonly revision: number; readonly bytes: Uint8Array } = {
    revision: -1,
    bytes: new Uint8Array(0),
  };

  constructor(options: GossipOptions) {
    this.#options = options;
    this.#phase = options.random.below(ROUNDS);
  }

  /** Applies the newest descriptor of this node's own shard, and sends it to all linked members if it is new. */
  publish(own: ShardDescriptor): void {
    if (this.#options.map.apply(own)) this.#broadcast(own);
  }

  /** Call it about every `intervalMs` or more often; does nothing in between. */
  tick(nowMs: number): void {
    if (nowMs < this.#nextMs) return;
    const { map, ports, random, intervalMs } = this.#options;
    // The rate stays the same if ticks are rare, and a pause causes no burst.
    this.#nextMs = (nowMs < this.#nextMs + intervalMs ? this.#nextMs : nowMs) + intervalMs;
    if (map.revision !== this.#revision) this.#calmRounds = 0;
    this.#revision = map.revision;
    const round = ++this.#calmRounds;
    if (round > ROUNDS && round % ROUNDS !== this.#phase) return;
    const linked = [...ports.linked()];
    const count = Math.min(round > ROUNDS ? 1 : FANOUT, linked.length);
    for (let i = 0; i < count; i++) {
      const chosen = i + random.below(linked.length - i);
      [linked[i], linked[chosen]] = [linked[chosen], linked[i]];
      ports.send(linked[i], this.#ownSummary());
    }
  }

  /**
   * Informs a member as soon as its link is up. Only a member with few links starts a comparison, because a new
   * member would otherwise receive the whole map from each of its peers.
   */
  linkUp(memberId: string): void {
    const { map, ports, shard } = this.#options;
    const own = map.shard(shard);
    if (own !== undefined) ports.send(memberId, encodeUpdate([own]));
    this.#calmRounds = 0;
    if (ports.linked().length <= FANOUT) ports.send(memberId, this.#ownSummary());
  }

  /** Handles a message from another member. Throws {@link DescriptorError} or `TruncatedError` if it is malformed. */
  receive(fromMemberId: string, bytes: Uint8Array): void {
    const reader = new ByteReader(bytes);
    const type = reader.uint8();
    if (type === UPDATE) this.#update(fromMemberId, reader);
    else if (type === DIGEST || type === DIGEST_REPLY) {
      this.#compare(fromMemberId, reader, type === DIGEST);
    } else if (type === SUMMARY && this.#ownSummary().some((byte, at) => byte !== bytes[at])) {
      this.#options.ports.send(fromMemberId, encodeDigest(this.#options.map, DIGEST));
    }
    // Message types of newer versions are ignored.
  }

  #broadcast(descriptor: ShardDescriptor): void {
    const { ports } = this.#options;
    const bytes = encodeUpdate([descriptor]);
    for (const memberId of ports.linked()) ports.send(memberId, bytes);
  }

  #ownSummary(): Uint8Array {
    const { map } = this.#options;
    if (this.#summary.revision !== map.revision) {
      const writer = new ByteWriter();
      writer.uint8(SUMMARY);
      writer.uint32(crc32c(encodeDigest(map, DIGEST)) >>> 0);
      this.#summary = { revision: map.revision, bytes: writer.copy() };
    }
    return this.#summary.bytes;
  }

  #update(fromMemberId: string, reader: ByteReader): void {
    const { map, ports } = this.#options;
    const news: ShardDescriptor[] = [];
    for (let count = reader.uint32(); count > 0; count--) {
      const descriptor = decodeDescriptor(reader);
      if (descriptor === null || !map.apply(descriptor)) continue;
      ports.changed(descriptor);
      // A log member that leads its shard has few links (`link-plan.ts`), so its peers pass its changes on.
      const isFromLogMember =
        descriptor.primary === fromMemberId && primaryOf(descriptor)?.kind === 'log';
      if (isFromLogMember) this.#broadcast(descriptor);
      else news.push(descriptor);
    }
    if (news.length > 0) this.#informLogMembers(fromMemberId, news);
  }

  /** Passes descriptors from other shards on to this shard's log members, which most primaries have no link to. */
  #informLogMembers(fromMemberId: string, news: readonly ShardDescriptor[]): void {
    const { map, ports, shard } = this.#options;
    const members = map.shard(shard)?.members ?? [];
    if (members.some(({ memberId }) => memberId === fromMemberId)) return;
    for (const { memberId, kind } of members) {
      if (kind === 'log' && ports.isLinked(memberId)) ports.send(memberId, encodeUpdate(news));
    }
  }

  #compare(fromMemberId: string, reader: ByteReader, mayAsk: boolean): void {
    const { map, ports } = this.#options;
    const theirs = decodeDigest(reader);
    const newer: ShardDescriptor[] = [];
    for (const descriptor of map.descriptors()) {
      const known = theirs.get(descriptor.shard);
      if (known === undefined || isAfter(descriptor, known)) newer.push(descriptor);
    }
    if (newer.length > 0) ports.send(fromMemberId, encodeUpdate(newer));
    if (!mayAsk) return;
    for (const [shard, known] of theirs) {
      const ours = map.shard(shard);
      if (ours !== undefined && !isAfter(known, ours)) continue;
      ports.send(fromMemberId, encodeDigest(map, DIGEST_REPLY));
      return;
    }
  }
}

interface Version {
  readonly term: number;
  readonly version: number;
}

function isAfter(a: Version, b: Version): boolean {
  return a.term > b.term || (a.term === b.term && a.version > b.version);
}

function encodeUpdate(descriptors: readonly ShardDescriptor[]): Uint8Array {
  const writer = new ByteWriter();
  writer.uint8(UPDATE);
  writer.uint32(descriptors.length);
  for (const descriptor of descriptors) encodeDescriptor(descriptor, writer);
  return writer.copy();
}

function encodeDigest(map: SlotMap, type: number): Uint8Array {
  const writer = new ByteWriter();
  writer.uint8(type);
  const descriptors = map.descriptors();
  writer.uint32(descriptors.length);
  for (const { shard, term, version } of descriptors) {
    writer.string(shard);
    writer.uint53(term);
    writer.uint53(version);
  }
  return writer.copy();
}

function decodeDigest(reader: ByteReader): Map<string, Version> {
  const digest = new Map<string, Version>();
  for (let count = reader.uint32(); count > 0; count--) {
    const shard = reader.string();
    digest.set(shard, { term: reader.uint53(), version: reader.uint53() });
  }
  if (reader.left > 0) throw new DescriptorError(`${reader.left} bytes too many`);
  return digest;
}
