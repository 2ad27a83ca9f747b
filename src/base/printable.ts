/** Makes text from clients and scripts safe to show in a terminal or to write to a log. */

const SHOWN_BYTES = 200;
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

/** Quotes the start of a key or another Latin-1 name for a message, with escapes that redis-cli accepts. */
export function quote(name: string): string {
  const shown = name
    .slice(0, SHOWN_BYTES)
    .replaceAll(
      /[^ -~]|["\\]/g,
      (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`,
    );
  return `"${shown}"${name.length > SHOWN_BYTES ? '…' : ''}`;
}

/** Describes a property that differs between the two sides of a copy. */
export function contrast(source: string | number, target: string | number): string {
  return `${source} in the source, ${target} in the target`;
}
