/**
 * Encodes and decodes Raft messages. All messages have the same layout: type, term, from, to, then the fields of the
 * type in the order of message.ts. Integers are encoded by ByteWriter. The connection between members handles framing
 * and, with TLS, integrity and authentication. A decoded message is well-formed: its entries follow prevIndex and their
 * terms do not decrease.
 */
import { ByteReader, type ByteWriter, latin1 } from '#base/bytes.ts';
import { invariant, unreachable } from '#base/invariant.ts';
import type { Entry } from '#protocol/log/entry.ts';
import { decodeMembership, encodeMembership } from './membership.ts';
import type { Append, Message, Offer } from './message.ts';

/** Thrown by {@link decodeMessage} if the peer uses another protocol or the bytes are corrupt. */
export class MalformedMessageError extends Error {
  readonly code = 'MALFORMED_MESSAGE';
}

/** The type codes on the wire. Existing codes must never change. */
const TYPE_CODES = {
  'pre-vote': 1,
  'pre-vote-reply': 2,
  vote: 3,
  'vote-reply': 4,
  append: 5,
  'append-reply': 6,
  heartbeat: 7,
  'heartbeat-reply': 8,
  'timeout-now': 9,
  offer: 10,
  commit: 11,
} as const satisfies Record<Message['type'], number>;

const TYPES: (Message['type'] | undefined)[] = [];
for (const [type, code] of Object.entries(TYPE_CODES)) TYPES[code] = type as Message['type'];

/** The longest memberId in bytes. */
const ID_BYTES_MAX = 255;

/** Interns the memberIds in messages, so that each string is created once per member. */
export class MemberIds {
  #known: string[] = [];

  /** The id in bytes[start, end). */
  of(bytes: Uint8Array, start: number, end: number): string {
    for (const id of this.#known) if (equalsBytes(id, bytes, start, end)) return id;
    const id = latin1(bytes, start, end);
    if (this.#known.length === MEMBER_IDS_MAX) this.#known = [];
    this.#known.push(id);
    return id;
  }
}

const MEMBER_IDS_MAX = 16;

function equalsBytes(id: string, bytes: Uint8Array, start: number, end: number): boolean {
  if (id.length !== end - start) return false;
  for (let i = 0; i < id.length; i++) if (id.charCodeAt(i) !== bytes[start + i]) return false;
  return true;
}

/** Appends `message` to `writer`. */
export function encodeMessage(message: Message, writer: ByteWriter): void {
  writer.uint8(TYPE_CODES[message.type]);
  writer.uint53(message.term);
  writeId(writer, message.from);
  writeId(writer, message.to);
  switch (message.type) {
    case 'pre-vote':
    case 'vote':
      writer.uint53(message.lastIndex);
      writer.uint53(message.lastTerm);
      if (message.type === 'vote') writer.uint8(message.leadershipTransfer ? 1 : 0);
      return;
    case 'pre-vote-reply':
    case 'vote-reply':
      writer.uint8(message.granted ? 1 : 0);
      return;
    case 'append':
      encodeAppend(message, writer);
      return;
    case 'append-reply':
      writer.float64(message.sentMs);
      writer.uint8(message.accepted ? 1 : 0);
      writer.uint53(message.index);
      writer.uint53(message.hintIndex);
      writer.uint53(message.hintTerm);
      writer.uint53(message.freeBytes);
      return;
    case 'heartbeat':
      writer.uint53(message.commit);
      writer.uint53(message.commitTerm);
      writer.float64(message.sentMs);
      return;
    case 'commit':
      writer.uint53(message.commit);
      writer.uint53(message.commitTerm);
      return;
    case 'heartbeat-reply':
      writer.float64(message.sentMs);
      writer.uint53(message.freeBytes);
      return;
    case 'offer':
      encodeOffer(message, writer);
      return;
    case 'timeout-now':
      return;
    default:
      unreachable(message);
  }
}

/**
 * Decodes a message that spans all of `bytes`. Payloads are views of `bytes`; Raft copies those that it keeps. Throws
 * {@link MalformedMessageError}, or TruncatedError if the input is too short.
 */
export function decodeMessage(bytes: Uint8Array, ids: MemberIds): Message {
  const reader = new ByteReader(bytes);
  const message = readMessage(reader, ids);
  if (reader.left !== 0)
    throw new MalformedMessageError(`Raft message has ${reader.left} trailing bytes`);
  return message;
}

function readMessage(reader: ByteReader, ids: MemberIds): Message {
  const code = reader.uint8();
  const type = TYPES[code];
  if (type === undefined) throw new MalformedMessageError(`unknown Raft message type ${code}`);
  const term = readInteger(reader);
  const from = readId(reader, ids);
  const to = readId(reader, ids);
  switch (type) {
    case 'pre-vote':
      return {
        type,
        from,
        to,
        term,
        lastIndex: readInteger(reader),
        lastTerm: readInteger(reader),
      };
    case 'vote': {
      const lastIndex = readInteger(reader);
      const lastTerm = readInteger(reader);
      return { type, from, to, term, lastIndex, lastTerm, leadershipTransfer: readFlag(reader) };
    }
    case 'pre-vote-reply':
    case 'vote-reply':
      return { type, from, to, term, granted: readFlag(reader) };
    case 'append':
      return decodeAppend(reader, from, to, term);
    case 'append-reply': {
      const sentMs = readTime(reader);
      const accepted = readFlag(reader);
      const index = readInteger(reader);
      const hintIndex = readInteger(reader);
      return {
        type,
        from,
        to,
        term,
        sentMs,
        accepted,
        index,
        hintIndex,
        hintTerm: readInteger(reader),
        freeBytes: readInteger(reader),
      };
    }
    case 'heartbeat': {
      const commit = readInteger(reader);
      const commitTerm = readInteger(reader);
      return { type, from, to, term, commit, commitTerm, sentMs: readTime(reader) };
    }
    case 'commit':
      return { type, from, to, term, commit: readInteger(reader), commitTerm: readInteger(reader) };
    case 'heartbeat-reply':
      return { type, from, to, term, sentMs: readTime(reader), freeBytes: readInteger(reader) };
    case 'offer':
      return decodeOffer(reader, from, to, term);
    case 'timeout-now':
      return { type, from, to, term };
    default:
      return unreachable(type);
  }
}

function encodeAppend(message: Append, writer: ByteWriter): void {
  writer.uint53(message.prevIndex);
  writer.uint53(message.prevTerm);
  writer.uint53(message.commit);
  writer.float64(message.sentMs);
  writer.uint32(message.entries.length);
  for (const { term, kind, payload } of message.entries) {
    writer.uint53(term);
    writer.uint8(kind);
    writer.block(payload);
  }
}

function decodeAppend(reader: ByteReader, from: string, to: string, term: number): Append {
  const prevIndex = readInteger(reader);
  const prevTerm = readInteger(reader);
  const commit = readInteger(reader);
  const sentMs = readTime(reader);
  const count = reader.uint32();
  const entries: Entry[] = [];
  let lastTerm = prevTerm;
  for (let i = 1; i <= count; i++) {
    const entryTerm = readInteger(reader);
    if (entryTerm < lastTerm)
      throw new MalformedMessageError('entry terms in an append message decrease');
    lastTerm = entryTerm;
    const kind = reader.uint8();
    entries.push({ index: prevIndex + i, term: entryTerm, kind, payload: reader.block() });
  }
  if (lastTerm > term)
    throw new MalformedMessageError('an entry has a higher term than its append message');
  return { type: 'append', from, to, term, prevIndex, prevTerm, commit, sentMs, entries };
}

function encodeOffer({ meta, sentMs }: Offer, writer: ByteWriter): void {
  writer.uint53(meta.index);
  writer.uint53(meta.term);
  writer.uint53(meta.configIndex);
  writer.block(encodeMembership(meta.membership));
  writer.uint53(meta.sizeBytes);
  writer.float64(sentMs);
}

function decodeOffer(reader: ByteReader, from: string, to: string, term: number): Offer {
  const meta = {
    index: readInteger(reader),
    term: readInteger(reader),
    configIndex: readInteger(reader),
    membership: decodeMembership(reader.block()),
    sizeBytes: readInteger(reader),
  };
  if (meta.term > term)
    throw new MalformedMessageError('an offered snapshot has a higher term than its message');
  if (meta.index === 0 || meta.configIndex > meta.index) {
    throw new MalformedMessageError(
      'an offered snapshot has index 0 or an index below its config index',
    );
  }
  return { type: 'offer', from, to, term, meta, sentMs: readTime(reader) };
}

function writeId(writer: ByteWriter, id: string): void {
  invariant(id.length <= ID_BYTES_MAX, 'a memberId must not exceed 255 bytes');
  writer.uint8(id.length);
  for (let i = 0; i < id.length; i++) writer.uint8(id.charCodeAt(i));
}

function readId(reader: ByteReader, ids: MemberIds): string {
  const length = reader.uint8();
  const start = reader.skip(length);
  return ids.of(reader.bytes, start, start + length);
}

function readInteger(reader: ByteReader): number {
  const value = reader.uint53();
  if (!Number.isSafeInteger(value))
    throw new MalformedMessageError('an integer in a Raft message is too large');
  return value;
}

function readTime(reader: ByteReader): number {
  const value = reader.float64();
  if (!Number.isFinite(value))
    throw new MalformedMessageError('a time in a Raft message is not finite');
  return value;
}

function readFlag(reader: ByteReader): boolean {
  const value = reader.uint8();
  if (value > 1) throw new MalformedMessageError('a flag in a Raft message is neither 0 nor 1');
  return value === 1;
}
