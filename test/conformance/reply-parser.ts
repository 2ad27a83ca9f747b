/** Splits a RESP2 or RESP3 stream into replies and parses them. Replies are Latin-1 strings, one character per byte. */

/** A parsed reply. An aggregate is an array (a map alternates keys and values); any other reply is its raw text. */
export type ReplyValue = string | ReplyValue[];

export class ReplyParser {
  #text = '';

  feed(text: string): void {
    this.#text += text;
  }

  /** Returns the raw text of the next reply, or null if it has not fully arrived. */
  next(): string | null {
    const end = endOfReply(this.#text, 0);
    if (end < 0) return null;
    const reply = this.#text.slice(0, end);
    this.#text = this.#text.slice(end);
    return reply;
  }
}

/** Parses one complete reply. */
export function parseReply(reply: string): ReplyValue {
  return parseAt(reply, 0)[0];
}

function parseAt(text: string, at: number): [ReplyValue, number] {
  const children = childCount(text, at);
  if (children <= 0) {
    const end = endOfReply(text, at);
    return [children === 0 ? [] : text.slice(at, end), end];
  }
  const values: ReplyValue[] = [];
  let next = text.indexOf('\r\n', at) + 2;
  for (let i = 0; i < children; i++) {
    const [value, end] = parseAt(text, next);
    values.push(value);
    next = end;
  }
  return [values, next];
}

/** Returns the number of elements in the aggregate at `at`, or -1 if the reply there is not an aggregate. */
function childCount(text: string, at: number): number {
  const type = text[at];
  if (type !== '*' && type !== '%' && type !== '~' && type !== '>') return -1;
  const count = Number(text.slice(at + 1, text.indexOf('\r\n', at)));
  return type === '%' ? count * 2 : count;
}

/** Returns the end offset of the reply at `at`, or -1 if it is incomplete. */
function endOfReply(text: string, at: number): number {
  const lineEnd = text.indexOf('\r\n', at);
  if (lineEnd < 0) return -1;
  const type = text[at];
  if (type === '$' || type === '=') {
    const length = Number(text.slice(at + 1, lineEnd));
    const end = length < 0 ? lineEnd + 2 : lineEnd + 2 + length + 2;
    return end <= text.length ? end : -1;
  }
  let next = lineEnd + 2;
  for (let left = childCount(text, at); left > 0; left--) {
    next = endOfReply(text, next);
    if (next < 0) return -1;
  }
  return next;
}

/** Returns the content of a bulk string, or null for any other reply. */
export function bulkContent(reply: string): string | null {
  if (!/^\$\d/.test(reply)) return null;
  return reply.slice(reply.indexOf('\r\n') + 2, -2);
}
