/**
 * Writes and reads the payload of FUNCTION DUMP and FUNCTION RESTORE: the source of each library, then the DUMP footer.
 */
import type { ByteWriter } from '#base/bytes.ts';
import { RdbInput } from './input.ts';
import { writeLength } from './lengths.ts';
import { endPayload, FOOTER_BYTES } from './payload.ts';
import { Piece } from './piece.ts';

/** The opcode that precedes the source of each library. */
const LIBRARY = 245;

export function writeFunctionPayload(out: ByteWriter, sources: Iterable<Uint8Array>): void {
  for (const source of sources) {
    out.uint8(LIBRARY);
    writeLength(out, source.length);
    out.raw(source);
  }
  endPayload(out);
}

/**
 * Returns copies of the library sources in bytes[start, end), which must have passed `isPayload`. Returns 'other' if
 * the payload contains anything except libraries. Throws DamagedError or TooLargeError.
 */
export function readFunctionPayload(
  bytes: Uint8Array,
  start: number,
  end: number,
): Uint8Array[] | 'other' {
  const input = new RdbInput(bytes, start, end - FOOTER_BYTES);
  const piece = new Piece();
  const sources: Uint8Array[] = [];
  while (input.at < input.end) {
    if (input.uint8() !== LIBRARY) return 'other';
    input.string(piece);
    sources.push(piece.bytes.slice(piece.start, piece.end));
  }
  return sources;
}
