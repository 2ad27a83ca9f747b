/** Formats replies as redis-cli does, and marks each truncation. */
import { fromLatin1, latin1, text } from '#base/bytes.ts';
import { printable } from '#base/printable.ts';
import { escapeBytes, quoteBytes } from '#protocol/resp/escapes.ts';
import { itemsOf, omittedOf, type Reply } from './reply.ts';

/** A string, which may lack its end, an empty container, or punctuation. */
const JSON_TOKEN = /"(?:[^"\\]|\\.)*"?|\{\}|\[\]|[{}[\],:]/g;
const MAX_JSON_INDENT = 20;

export function formatReply(reply: Reply): string {
  switch (reply.kind) {
    case 'nil':
      return '(nil)';
    case 'status':
      return reply.text;
    case 'bulk':
      return quoteBytes(reply.bytes) + omission(reply, 'bytes');
    case 'array':
      return reply.length === 0 ? '(empty array)' : formatItems(reply);
    default:
      return `(${reply.kind}) ${reply.text}`;
  }
}

/** Formats the multi-line text of a command such as INFO without quotes. */
export function formatReport(reply: Reply): string {
  if (reply.kind !== 'bulk') return formatReply(reply);
  const lines = latin1(reply.bytes).split(/\r?\n/).map(fromLatin1).map(escapeBytes);
  return lines.join('\n').trimEnd() + omission(reply, 'bytes');
}

function formatItems(array: Reply): string {
  const items = itemsOf(array);
  const width = `${items.length}) `.length;
  const lines = items.map(
    (item, at) =>
      `${at + 1}) `.padStart(width) + formatReply(item).replaceAll('\n', `\n${' '.repeat(width)}`),
  );
  if (omittedOf(array) > 0) lines.push(omission(array, 'elements'));
  return lines.join('\n');
}

function omission(reply: Reply, unit: string): string {
  const count = omittedOf(reply);
  return count === 0 ? '' : `… (${count.toLocaleString('en')} more ${unit})`;
}

/** Indents compact JSON without parsing it, so it may be truncated, and numbers keep their precision. */
export function indentJson(compact: Uint8Array): string {
  let depth = 0;
  const newLine = (change: number): string => {
    depth = Math.max(0, depth + change);
    return `\n${'  '.repeat(Math.min(depth, MAX_JSON_INDENT))}`;
  };
  return printable(text(compact)).replace(JSON_TOKEN, (token) => {
    if (token === '{' || token === '[') return token + newLine(1);
    if (token === '}' || token === ']') return newLine(-1) + token;
    if (token === ',') return token + newLine(0);
    return token === ':' ? ': ' : token;
  });
}
