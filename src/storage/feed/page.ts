/** Encodes a page of the change feed, the response of `GET /v1/log`: `[head length u32][head as JSON][frames]`. */
import { ByteReader, ByteWriter, text } from '#base/bytes.ts';
import { FeedError } from './errors.ts';
import { isPosition, type Position } from './position.ts';

/** The most bytes of entries that a reader can request. A page is larger only if it has a single, larger entry. */
export const MAX_PAGE_BYTES = 4 << 20;

/** The state of the member that served a page. */
export interface PageHead {
  readonly memberId: string;
  readonly shard: string;
  readonly role: 'primary' | 'replica' | 'log';
  readonly term: number;
  /** memberIds. */
  readonly voters: readonly string[];
  /** The member can serve the entries from `firstIndex` to `lastIndex`; none if `firstIndex` is greater. */
  readonly firstIndex: number;
  readonly lastIndex: number;
  /** On a primary that holds its lease, the highest committed index of the whole shard. Otherwise null. */
  readonly shardCommitIndex: number | null;
  /** The entry that the page follows. Null if the member cannot serve that entry; the page is then empty. */
  readonly previous: Position | null;
}

export interface Page extends PageHead {
  readonly frames: Uint8Array;
}

export function encodePageHead(head: PageHead): Uint8Array {
  const writer = new ByteWriter();
  writer.string(JSON.stringify(head));
  return writer.written;
}

/** Throws if `bytes` does not start with a valid head. The frames are a view of `bytes`. */
export function decodePage(bytes: Uint8Array): Page {
  const reader = new ByteReader(bytes);
  const head = JSON.parse(text(reader.block())) as PageHead;
  const isValid =
    [head.term, head.firstIndex, head.lastIndex].every(Number.isSafeInteger) &&
    Array.isArray(head.voters) &&
    (head.previous === null || isPosition(head.previous));
  if (!isValid) throw new FeedError('FEED_DAMAGED', 'the head of the page is invalid');
  return { ...head, frames: bytes.subarray(bytes.length - reader.left) };
}
