/**
 * Tracks the lists that have shrunk from `quicklist` to `listpack` in Holdfast. Redis converts such a list only if one
 * node remains, so the encodings of these lists may differ (docs/reference/differences-from-redis.md).
 */
import { KEYS, type Line } from './draw.ts';

const MAY_SHRINK = /^(b?[lr]m?pop|b?rpoplpush|b?lmove|lrem|lset|ltrim)$/i;
const MAY_COPY = /^(copy|rename|renamenx)$/i;

type Run = (line: Line) => string;

export class ShrunkLists {
  readonly #keys = new Set<string>();

  /** Runs the command on Holdfast, and returns the reply. */
  run(line: Line, run: Run): string {
    const has = (encoding: string) => (key: string) =>
      run(['OBJECT', 'ENCODING', key]).includes(encoding);
    const named = MAY_SHRINK.test(line[0]) ? KEYS.filter((key) => line.includes(key)) : [];
    const large = named.filter(has('quicklist'));
    const reply = run(line);
    if (MAY_COPY.test(line[0]) && this.#keys.has(line[1])) large.push(...line.slice(2, 3));
    for (const key of large) this.#keys.add(key);
    for (const key of this.#keys) if (!has('listpack')(key)) this.#keys.delete(key);
    return reply;
  }

  /** True if the command asks for the encoding of such a list. */
  isAskedBy(line: Line): boolean {
    return /^object encoding$/i.test(`${line[0]} ${line[1]}`) && this.#keys.has(line[2]);
  }
}
