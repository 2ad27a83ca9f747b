/** Checks the framing of RESP2 and RESP3 replies without building them. */
import { latin1 } from '#base/bytes.ts';

const CR = 0x0d;
const LF = 0x0a;

/** Returns the end of the reply that starts at `at`, or -1 if it is malformed or does not end by `end`. */
export function endOfReply(bytes: Uint8Array, at: number, end: number): number {
  let next = at;
  for (let left = 1; left > 0; left--) {
    const type = String.fromCharCode(bytes[next]);
    let lineEnd = next;
    while (lineEnd < end && bytes[lineEnd] !== CR && bytes[lineEnd] !== LF) lineEnd++;
    if (lineEnd + 2 > end || bytes[lineEnd] !== CR || bytes[lineEnd + 1] !== LF) return -1;
    const count = '$=*~%>'.includes(type) ? Number(latin1(bytes, next + 1, lineEnd)) : 0;
    if (!Number.isInteger(count) || !'+-:_#,($=*~%>'.includes(type)) return -1;
    next = lineEnd + 2;
    if (count < 0) continue;
    if (type === '$' || type === '=') {
      next += count + 2;
      if (next > end || bytes[next - 2] !== CR) return -1;
    } else {
      left += type === '%' ? 2 * count : count;
    }
  }
  return next;
}
