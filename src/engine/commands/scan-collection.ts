/** Shared implementation of SSCAN, HSCAN and ZSCAN: one step of a cursor-based scan over the elements of a key. */
import type { ByteRange } from '#base/byte-range.ts';
import { globMatches } from '#base/glob.ts';
import { type ExtraOption, readCursor, readScanOptions } from './scan-options.ts';
import type { CommandContext } from './spec.ts';

/** An iterator over the collection being scanned. */
export interface Elements {
  /** The part of the current element that MATCH is applied to. */
  readonly name: ByteRange;
  /** As in Redis, a small collection is returned in full, regardless of the cursor and COUNT. */
  readonly isSmall: boolean;
  first(): boolean;
  next(): boolean;
  scan(cursor: number, count: number, visit: () => void): number;
  /** Writes the current element and returns the number of reply items written. */
  reply(): number;
}

/** Runs the command. Argument 1 is the key, argument 2 is the cursor, and the options follow. */
export function scanCollection(
  context: CommandContext,
  find: (context: CommandContext) => 'found' | 'none' | 'refused',
  open: (context: CommandContext) => Elements,
  extra: ExtraOption = null,
): void {
  const { args, reply } = context;
  const cursor = readCursor(context, 2);
  if (cursor === undefined) return;
  const found = find(context);
  if (found === 'refused') return;
  if (found === 'none') {
    reply.array(2);
    reply.bulkInteger(0);
    reply.array(0);
    return;
  }
  const options = readScanOptions(context, 3, extra);
  if (options === undefined) return;
  const { patternAt } = options;
  const patternStart = patternAt === 0 ? 0 : args.start(patternAt);
  const patternEnd = patternAt === 0 ? 0 : args.end(patternAt);
  const elements = open(context);
  const { name } = elements;
  reply.array(2);
  const at = reply.beginArray();
  let count = 0;
  const visit = (): void => {
    const { bytes, start, end } = name;
    if (patternAt !== 0 && !globMatches(args.bytes, patternStart, patternEnd, bytes, start, end)) {
      return;
    }
    if (options.namesOnly) reply.bulk(bytes, start, end);
    count += options.namesOnly ? 1 : elements.reply();
  };
  let next = 0;
  if (elements.isSmall) for (let more = elements.first(); more; more = elements.next()) visit();
  else next = elements.scan(cursor, options.count, visit);
  reply.endArray(at, count);
  reply.insertBulkInteger(at, next);
}
