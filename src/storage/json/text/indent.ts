/** Formats compact text with the INDENT, NEWLINE and SPACE options of JSON.GET. */
import type { Budget } from '#storage/json/limits.ts';
import type { TextOutput } from './output.ts';
import { COLON, COMMA, isClosing, isOpening, valueEnd } from './scan.ts';

export interface Layout {
  indent: Uint8Array;
  newline: Uint8Array;
  space: Uint8Array;
}

export function writeIndented(
  text: Uint8Array,
  layout: Layout,
  out: TextOutput,
  budget: Budget,
): void {
  budget.charge(text.length);
  let depth = 0;
  for (let at = 0; at < text.length; at++) {
    const byte = text[at];
    if (byte === COLON) {
      out.byte(byte);
      out.write(layout.space);
    } else if (isClosing(byte)) {
      startLine(--depth, layout, out);
      out.byte(byte);
    } else if (byte === COMMA || (isOpening(byte) && !isClosing(text[at + 1]))) {
      budget.charge(2 * depth);
      out.byte(byte);
      startLine(byte === COMMA ? depth : ++depth, layout, out);
    } else {
      const end = valueEnd(text, at, text.length);
      out.write(text, at, end);
      at = end - 1;
    }
  }
}

function startLine(depth: number, { newline, indent }: Layout, out: TextOutput): void {
  out.write(newline);
  if (indent.length === 0) return;
  for (let level = 0; level < depth; level++) out.write(indent);
}
