/** Makes text from clients and scripts safe to show in a terminal or to write to a log. */

/** Control characters, Unicode line separators, and the marks that change the direction of text. */
const UNSAFE = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;

/** Replaces each unsafe character by its `\uXXXX` escape. A line of JSON stays valid and keeps its value. */
export function printable(text: string): string {
  return text.replace(
    UNSAFE,
    (unsafe) => `\\u${unsafe.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** As {@link printable}, but line feeds are kept. */
export function printableLines(text: string): string {
  return text.split('\n').map(printable).join('\n');
}
