/**
 * Defines and encodes the shard descriptor: a shard's slots, primary, members and their addresses. The shard's leader
 * writes the descriptor, and gossip distributes it to all members of the cluster. Until then, members use a placeholder
 * with term 0 and no primary.
 *
 * Invariants: of two descriptors of one shard, the one with the higher `(term, version)` is newer; slot ranges are
 * ascending and disjoint.
 */
import { ByteReader, ByteWriter } from '#base/bytes.ts';
import { SLOT_COUNT } from '#base/slot.ts';

/** The listener that every data member has. */
export const CLIENT_LISTENER = 'client';
/** The listener on which a data member serves the Sentinel protocol. Only single-shard clusters have it. */
export const SENTINEL_LISTENER = 'sentinel';

/** Returns the Redis node ID of a member: its memberId padded with zeros to 40 hexadecimal digits. */
export function nodeIdOf(memberId: string): string {
  return memberId.padEnd(40, '0');
}

/** The address of one listener of a member. A redirect names the same listener that the client connected to. */
export interface Endpoint {
  /** Name of the listener: {@link CLIENT_LISTENER}, {@link SENTINEL_LISTENER} or `external`. */
  readonly listener: string;
  readonly host: string;
  readonly port: number;
  readonly tls: boolean;
}

export type MemberKind = 'data' | 'log';
/** `unknown` means that the primary has received nothing from the member in this term. */
export type MemberRole = 'primary' | 'replica' | 'log' | 'learner' | 'unknown';
export type MemberState = 'online' | 'loading' | 'offline';

export interface MemberDescriptor {
  /** 16 lower-case hexadecimal digits. */
  readonly memberId: string;
  readonly name: string;
  readonly kind: MemberKind;
  readonly role: MemberRole;
  readonly state: MemberState;
  readonly peerHost: string;
  readonly peerPort: number;
  /** Empty for log members. */
  readonly endpoints: readonly Endpoint[];
}

/** Returns the address of `listener` on `member`, or undefined if the member has no such listener. */
export function endpointOf(member: MemberDescriptor, listener: string): Endpoint | undefined {
  return member.endpoints.find((candidate) => candidate.listener === listener);
}

/** The inclusive range of slots [first, last], assigned to the shard at `epoch`. */
export interface AssignedRange {
  readonly first: number;
  readonly last: number;
  readonly epoch: number;
}

export interface ShardDescriptor {
  readonly shard: string;
  /** Raft term of the primary that wrote this. */
  readonly term: number;
  /** Increases with every change within a term. */
  readonly version: number;
  /** memberId, or '' when the shard has no primary. */
  readonly primary: string;
  readonly slots: readonly AssignedRange[];
  /** Empty if the shard has been removed. */
  readonly members: readonly MemberDescriptor[];
}

/** Thrown by {@link decodeDescriptor} for malformed bytes. */
export class DescriptorError extends Error {
  readonly code = 'DESCRIPTOR_MALFORMED';
}

const FORMAT = 1;
const KINDS: readonly MemberKind[] = ['data', 'log'];
const ROLES: readonly MemberRole[] = ['primary', 'replica', 'log', 'learner', 'unknown'];
const STATES: readonly MemberState[] = ['online', 'loading', 'offline'];

/** Appends `descriptor` with a length prefix, so that older nodes can skip a newer format. */
export function encodeDescriptor(descriptor: ShardDescriptor, writer: ByteWriter): void {
  const lengthAt = writer.length;
  writer.uint32(0);
  writer.uint8(FORMAT);
  writer.string(descriptor.shard);
  writer.uint53(descriptor.term);
  writer.uint53(descriptor.version);
  writer.string(descriptor.primary);
  encodeSlots(descriptor.slots, writer);
  writer.uint16(descriptor.members.length);
  for (const member of descriptor.members) encodeMember(member, writer);
  writer.setUint32(lengthAt, writer.length - lengthAt - 4);
}

/**
 * Reads what {@link encodeDescriptor} wrote; null for a newer format, which is skipped. Throws
 * {@link DescriptorError} or `TruncatedError`.
 */
export function decodeDescriptor(reader: ByteReader): ShardDescriptor | null {
  const body = reader.block();
  const inner = new ByteReader(body);
  if (inner.uint8() !== FORMAT) return null;
  const shard = inner.string();
  const term = inner.uint53();
  const version = inner.uint53();
  const primary = inner.string();
  const slots = decodeSlots(inner);
  const members: MemberDescriptor[] = [];
  for (let count = inner.uint16(); count > 0; count--) members.push(decodeMember(inner));
  if (inner.left > 0) throw new DescriptorError(`${inner.left} bytes too many`);
  return { shard, term, version, primary, slots, members };
}

/** Encodes one descriptor. Equal bytes imply equal descriptors. */
export function descriptorBytes(descriptor: ShardDescriptor): Uint8Array {
  const writer = new ByteWriter();
  encodeDescriptor(descriptor, writer);
  return writer.copy();
}

export function encodeSlots(slots: readonly AssignedRange[], writer: ByteWriter): void {
  writer.uint16(slots.length);
  for (const { first, last, epoch } of slots) {
    writer.uint16(first);
    writer.uint16(last);
    writer.uint53(epoch);
  }
}

/** The inverse of {@link encodeSlots}. Throws {@link DescriptorError} or `TruncatedError`. */
export function decodeSlots(reader: ByteReader): AssignedRange[] {
  const slots: AssignedRange[] = [];
  for (let count = reader.uint16(); count > 0; count--) {
    slots.push(decodeRange(reader, slots.at(-1)));
  }
  return slots;
}

function decodeRange(reader: ByteReader, before: AssignedRange | undefined): AssignedRange {
  const range = { first: reader.uint16(), last: reader.uint16(), epoch: reader.uint53() };
  const low = before === undefined ? 0 : before.last + 1;
  if (range.first < low || range.last < range.first || range.last >= SLOT_COUNT) {
    throw new DescriptorError(`slots ${range.first}-${range.last} out of order`);
  }
  return range;
}

function encodeMember(member: MemberDescriptor, writer: ByteWriter): void {
  writer.string(member.memberId);
  writer.string(member.name);
  writer.uint8(KINDS.indexOf(member.kind));
  writer.uint8(ROLES.indexOf(member.role));
  writer.uint8(STATES.indexOf(member.state));
  writer.string(member.peerHost);
  writer.uint16(member.peerPort);
  writer.uint8(member.endpoints.length);
  for (const { listener, host, port, tls } of member.endpoints) {
    writer.string(listener);
    writer.string(host);
    writer.uint16(port);
    writer.uint8(tls ? 1 : 0);
  }
}

function decodeMember(reader: ByteReader): MemberDescriptor {
  const memberId = reader.string();
  const name = reader.string();
  const kind = enumValue(KINDS, reader.uint8());
  const role = enumValue(ROLES, reader.uint8());
  const state = enumValue(STATES, reader.uint8());
  const peerHost = reader.string();
  const peerPort = reader.uint16();
  const endpoints: Endpoint[] = [];
  for (let count = reader.uint8(); count > 0; count--) {
    endpoints.push({
      listener: reader.string(),
      host: reader.string(),
      port: reader.uint16(),
      tls: reader.uint8() === 1,
    });
  }
  return { memberId, name, kind, role, state, peerHost, peerPort, endpoints };
}

function enumValue<T>(words: readonly T[], index: number): T {
  if (index >= words.length) throw new DescriptorError(`unknown enum value ${index}`);
  return words[index];
}
