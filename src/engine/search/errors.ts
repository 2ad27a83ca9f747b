/** Defines the error that ends a search command. Parsers throw it, because they detect faults deep in a recursion. */
import { fromLatin1, text } from '#base/bytes.ts';
import { printable } from '#base/printable.ts';

/** The message is the complete error reply, usually starting with `ERR`. */
export class SearchError extends Error {}

const MAX_QUOTED_BYTES = 64;

/** Formats a client's Latin-1 byte string for an error message. */
export function quoted(bytes: string): string {
  return `'${printable(text(fromLatin1(bytes.slice(0, MAX_QUOTED_BYTES))))}'`;
}
