/**
 * Decodes a manifest file as kubectl does: as UTF-8, or as UTF-16 with a byte order mark, which PowerShell's `>`
 * writes. Any other encoding would corrupt names and passwords, so it is an error with a line number.
 */
import { isUtf8 } from 'node:buffer';

export type ManifestText =
  | { readonly text: string }
  /** The line's content is not shown, because it may contain a password. */
  | { readonly problem: string; readonly line: number };

const LF = 0x0a;
const CR = 0x0d;

/** Decodes the file and normalizes line endings to LF. */
export function manifestText(bytes: Uint8Array): ManifestText {
  const encoding = encodingOf(bytes);
  let text: string;
  try {
    text = new TextDecoder(encoding, { fatal: true }).decode(bytes).replaceAll(/\r\n?/g, '\n');
  } catch {
    const line = encoding === 'utf-8' ? firstLineNotUtf8(bytes) : 1;
    return { problem: `not ${encoding.toUpperCase()}: save the file as UTF-8`, line };
  }
  const nul = text.indexOf('\0');
  if (nul === -1) return { text };
  const line = text.slice(0, nul).split('\n').length;
  return { problem: 'a NUL byte: save the file as UTF-8, not as UTF-16 or UTF-32', line };
}

/** Detects the encoding from the byte order mark. */
function encodingOf([first, second]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  if (first === 0xfe && second === 0xff) return 'utf-16be';
  return 'utf-8';
}

function firstLineNotUtf8(bytes: Uint8Array): number {
  let line = 1;
  let start = 0;
  for (let at = 0; at < bytes.length; at++) {
    const isEnd = bytes[at] === LF || (bytes[at] === CR && bytes[at + 1] !== LF);
    if (!isEnd) continue;
    if (!isUtf8(bytes.subarray(start, at))) break;
    start = at + 1;
    line++;
  }
  return line;
}
