/** Estimates the memory of lists and streams by following how storage/data fills their nodes during a load. */
import type { ByteRange } from '#base/byte-range.ts';
import { ByteReader, TruncatedError } from '#base/bytes.ts';
import { crc32c } from '#base/crc32c.ts';
import { lebBytes } from '#base/leb.ts';
import { blockBytes } from '#storage/data/arena.ts';
import {
  entryBytesOf,
  HEADER,
  LONG_HEADER,
  MAX_INLINE,
  NODE_BYTES,
} from '#storage/data/list/blocks.ts';
import { FULL_NODE } from '#storage/data/stream/entries.ts';
import { EntryContent } from '#storage/data/stream/entry-content.ts';
import { halfAt } from '#storage/data/stream/id.ts';
import { NODE_HEADER } from '#storage/data/stream/id-chain.ts';
import { endOfContent, ID_BYTES, PART } from '#storage/data/stream/parts.ts';
import { ENTRY_BYTES, FIRST_ENTRIES, MAX_ENTRIES } from '#storage/data/stream/pending-entries.ts';
import { ROOT_BYTES } from '#storage/data/stream/stream.ts';

const STREAM_BYTES = { root: ROOT_BYTES, group: 96, consumer: 64, nodeIndex: 16 };
const PENDING = { entryBytes: ENTRY_BYTES, firstEntries: FIRST_ENTRIES, nodeEntries: MAX_ENTRIES };

function pendingNodeBytes(entries: number): number {
  return blockBytes(NODE_HEADER + Math.min(entries, PENDING.nodeEntries) * PENDING.entryBytes);
}

/** The first node of a group's pending entries doubles until it is full. The others begin at their full size. */
function pendingBytes(count: number): number {
  if (count === 0 || count > PENDING.nodeEntries)
    return Math.ceil(count / PENDING.nodeEntries) * pendingNodeBytes(count);
  let entries = PENDING.firstEntries;
  while (entries < count) entries = 2 * (entries + 1);
  return pendingNodeBytes(entries);
}

export class ChainSize {
  /** XDEL has removed entries, so a load groups the others into different nodes. */
  hasGaps = false;
  /** Everything except the last node. */
  #closedBytes = 0;
  /** The last node. */
  #usedBytes = 0;
  #entries = 0;
  /** A stream node is full when its entries would fill a listpack in Redis. */
  #listpackBytes = 0;
  /** The first entry of a stream node: later entries share its field names, and their IDs are relative to it. */
  #names = new DataView(new ArrayBuffer(0));
  #firstMs = 0;
  #firstSequence = 0;
  /** The number of pending entries in the last group, and the checksum of its name. */
  #pending = 0;
  #groupCrc = 0;
  readonly #content = new EntryContent();

  get bytes(): number {
    return this.#closedBytes + blockBytes(this.#usedBytes) + pendingBytes(this.#pending);
  }

  reset(): void {
    this.#closedBytes = this.#usedBytes = this.#entries = this.#pending = 0;
    this.hasGaps = false;
  }

  addListElement(length: number): void {
    const bytes = entryBytesOf(length);
    if (length > MAX_INLINE) this.#closedBytes += blockBytes(LONG_HEADER + length);
    this.#usedBytes ||= HEADER;
    if (this.#usedBytes + bytes > NODE_BYTES) {
      this.#closedBytes += NODE_BYTES;
      this.#usedBytes = HEADER;
    }
    this.#usedBytes += bytes;
  }

  /** Returns false if the part is truncated. */
  addStreamPart(part: ByteRange): boolean {
    try {
      this.#addStreamPart(part);
      return true;
    } catch (error) {
      if (error instanceof TruncatedError) return false;
      throw error;
    }
  }

  #addStreamPart(part: ByteRange): void {
    const kind = part.bytes[part.start];
    const length = endOfContent(part) - part.start;
    if (kind === PART.entry) this.#addStreamEntry(part);
    else if (kind === PART.pending) this.#addPending(part);
    else if (kind === PART.ids) this.#addRoot(part);
    else if (kind === PART.consumer) this.#closedBytes += STREAM_BYTES.consumer + length;
    else this.#closedBytes += STREAM_BYTES.group + length;
  }

  #addRoot({ bytes, view, start, end }: ByteRange): void {
    const deletedIdAt = new ByteReader(bytes, start + 1, end).skip(2 * ID_BYTES) + ID_BYTES;
    this.hasGaps = halfAt(view, deletedIdAt) + halfAt(view, deletedIdAt + ID_BYTES / 2) > 0;
    this.#closedBytes += STREAM_BYTES.root;
  }

  #addPending({ bytes, start, end }: ByteRange): void {
    const reader = new ByteReader(bytes, start + 1, end);
    const groupCrc = crc32c(bytes, reader.skipShortBlock(), reader.at);
    if (groupCrc !== this.#groupCrc) {
      this.#closedBytes += pendingBytes(this.#pending);
      this.#pending = 0;
      this.#groupCrc = groupCrc;
    }
    this.#pending++;
  }

  #addStreamEntry({ bytes, view, start, end }: ByteRange): void {
    const content = this.#content;
    // `EntryContent` checks no bounds.
    const reader = new ByteReader(bytes, start + 1, end);
    const contentAt = reader.skip(ID_BYTES) + ID_BYTES;
    for (let left = reader.leb128() * 2; left > 0; left--) reader.skipShortBlock();
    const ms = halfAt(view, start + 1);
    const sequence = halfAt(view, start + 1 + ID_BYTES / 2);
    content.set(bytes, contentAt);
    content.measure();
    if (
      this.#entries % FULL_NODE.entries === 0 ||
      this.#listpackBytes + content.rawBytes >= FULL_NODE.bytes
    ) {
      this.#openStreamNode();
      this.#firstMs = ms;
      this.#firstSequence = sequence;
    }
    const sharesNames = content.hasNames(this.#names, 0);
    const msAbove = ms - this.#firstMs;
    const sequenceAbove = sequence - this.#firstSequence;
    const idBytes =
      Math.max(ms, sequence) > Number.MAX_SAFE_INTEGER
        ? ID_BYTES
        : lebBytes(msAbove) + lebBytes(msAbove > 0 ? sequence : sequenceAbove);
    const entryBytes = 1 + idBytes + (sharesNames ? content.valueBytes : end - contentAt);
    this.#entries++;
    this.#listpackBytes += content.listpackBytes(sharesNames, msAbove, sequenceAbove);
    this.#usedBytes += lebBytes(entryBytes) + entryBytes;
  }

  #openStreamNode(): void {
    const previousBytes = this.#usedBytes;
    const { namesBytes, listpackHeadBytes } = this.#content;
    if (previousBytes > 0) this.#closedBytes += blockBytes(previousBytes) + STREAM_BYTES.nodeIndex;
    // The comparison with a later entry of this node may read past the names.
    const bufferBytes = namesBytes + 2 * FULL_NODE.bytes;
    if (this.#names.byteLength < bufferBytes)
      this.#names = new DataView(new ArrayBuffer(bufferBytes));
    this.#content.writeNames(this.#names, 0);
    this.#usedBytes = NODE_HEADER + namesBytes;
    this.#listpackBytes = listpackHeadBytes;
    this.#entries = 0;
  }
}
