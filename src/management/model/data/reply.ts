/** Declares RESP2 replies that may be truncated. The accessors return an empty value for a reply of another kind. */
import { escapeBytes } from '#protocol/resp/escapes.ts';
import type { Excerpt } from './views.ts';

/** `length` is the length before truncation. */
export type Reply =
  | { readonly kind: 'nil' }
  | { readonly kind: 'status' | 'error' | 'integer'; readonly text: string }
  | { readonly kind: 'bulk'; readonly bytes: Uint8Array; readonly length: number }
  | { readonly kind: 'array'; readonly items: readonly Reply[]; readonly length: number };

export function itemsOf(reply: Reply | undefined): readonly Reply[] {
  return reply?.kind === 'array' ? reply.items : [];
}

export function bytesOf(reply: Reply | undefined): Uint8Array {
  return reply?.kind === 'bulk' ? reply.bytes : new Uint8Array();
}

/** Returns escaped text. */
export function textOf(reply: Reply | undefined): string {
  return reply !== undefined && 'text' in reply ? reply.text : escapeBytes(bytesOf(reply));
}

/** Returns the number of bytes or items that truncation removed. */
export function omittedOf(reply: Reply | undefined): number {
  if (reply?.kind === 'bulk') return reply.length - reply.bytes.length;
  return reply?.kind === 'array' ? reply.length - reply.items.length : 0;
}

export function excerptOf(reply: Reply | undefined): Excerpt {
  return { text: textOf(reply), omittedBytes: omittedOf(reply) };
}

/** Returns the first word of an error, such as `NOPERM`. */
export function errorCodeOf(reply: Reply): string {
  return reply.kind === 'error' ? reply.text.split(' ', 1)[0] : '';
}

/** Splits a flat array into rows. Truncation can leave the last row short. */
export function rowsOf(reply: Reply | undefined, width: number): Reply[][] {
  const items = itemsOf(reply);
  return Array.from({ length: Math.ceil(items.length / width) }, (_, row) =>
    items.slice(row * width, (row + 1) * width),
  );
}

/** Reads an array of alternating names and values. */
export function mapOf(reply: Reply | undefined): ReadonlyMap<string, Reply> {
  return new Map(rowsOf(reply, 2).map(([name, value]) => [textOf(name), value]));
}
