/** Parses the cursor and options of SCAN, CLUSTERSCAN, SSCAN, HSCAN and ZSCAN. */
import { globMatches } from '#base/glob.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { slotAt } from './cluster/cluster-slot.ts';
import type { CommandContext } from './spec.ts';

const UINT64_MAX = 0xffff_ffff_ffff_ffffn;
/**
 * A cursor holds a 32-bit hash and a table number (`#storage/keyspace/databases.ts`). There are more tables than slots.
 */
const CURSOR_BITS = 47;
const DEFAULT_COUNT = 10;
/** The maximum number of keys examined in one call, regardless of COUNT (rule W9 in docs/internals/write-path.md). */
const MAX_COUNT = 1_000_000;

export interface ScanOptions {
  count: number;
  /** The argument index of the pattern, or 0 if everything matches. */
  patternAt: number;
  /** The type name in lowercase, or null for all types. */
  type: string | null;
  /** NOVALUES or NOSCORES was given. */
  namesOnly: boolean;
  /** The only slot to scan, or null for all. */
  slot: number | null;
}

/** The option that a command accepts besides COUNT and MATCH. */
export type ExtraOption = 'TYPE' | 'TYPE and SLOT' | 'NOVALUES' | 'NOSCORES' | null;

/**
 * Parses argument `i` as a cursor. Writes an error and returns undefined if it is invalid. Like strtoul, it accepts
 * digits with an optional sign, or an empty string. A cursor that Holdfast did not issue is truncated to its low bits,
 * because any hash is a valid position.
 */
export function readCursor({ args, reply }: CommandContext, i: number): number | undefined {
  const text = args.latin1(i);
  const match = /^([+-]?)(\d+)$/.exec(text);
  const value = BigInt(match?.[2] ?? 0);
  if ((match === null && text !== '') || value > UINT64_MAX) {
    reply.error(ERRORS.invalidCursor);
    return undefined;
  }
  return Number(BigInt.asUintN(CURSOR_BITS, match?.[1] === '-' ? -value : value));
}

/** Parses the options starting at argument `from`. Writes an error and returns undefined if they are invalid. */
export function readScanOptions(
  { args, reply }: CommandContext,
  from: number,
  extra: ExtraOption,
): ScanOptions | undefined {
  const options: ScanOptions = {
    count: DEFAULT_COUNT,
    patternAt: 0,
    type: null,
    namesOnly: false,
    slot: null,
  };
  const scansKeys = extra === 'TYPE' || extra === 'TYPE and SLOT';
  for (let i = from; i < args.count; i += 2) {
    const hasValue = i + 1 < args.count;
    if (hasValue && args.equalsIgnoreCase(i, 'COUNT')) {
      const count = args.clampedInteger(i + 1);
      if (count === undefined || count < 1) {
        reply.error(count === undefined ? ERRORS.notInteger : ERRORS.syntax);
        return undefined;
      }
      options.count = Math.min(count, MAX_COUNT);
    } else if (hasValue && args.equalsIgnoreCase(i, 'MATCH')) {
      options.patternAt = matchesAll(args, i + 1) ? 0 : i + 1;
    } else if (hasValue && scansKeys && args.equalsIgnoreCase(i, 'TYPE')) {
      options.type = args.latin1(i + 1).toLowerCase();
    } else if (hasValue && extra === 'TYPE and SLOT' && args.equalsIgnoreCase(i, 'SLOT')) {
      const isRepeated = options.slot !== null;
      options.slot = slotAt(args, i + 1);
      if (isRepeated || options.slot === null) {
        reply.error(isRepeated ? ERRORS.slotRepeated : ERRORS.slotOutOfRange);
        return undefined;
      }
    } else if (extra !== null && !scansKeys && args.equalsIgnoreCase(i, extra)) {
      options.namesOnly = true;
      // This option has no value.
      i--;
    } else {
      reply.error(ERRORS.syntax);
      return undefined;
    }
  }
  return options;
}

/** Is argument `i` the pattern `*`? */
export function matchesAll(args: Arguments, i: number): boolean {
  return args.length(i) === 1 && args.bytes[args.start(i)] === 0x2a;
}

/** Returns true if the key bytes[start, end) with this type passes the TYPE and MATCH options. */
export function isWanted(
  args: Arguments,
  { patternAt, type: wanted }: ScanOptions,
  bytes: Uint8Array,
  start: number,
  end: number,
  type: string,
): boolean {
  if (wanted !== null && type.toLowerCase() !== wanted) return false;
  return (
    patternAt === 0 ||
    globMatches(args.bytes, args.start(patternAt), args.end(patternAt), bytes, start, end)
  );
}
