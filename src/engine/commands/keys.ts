/**
 * Finds the key arguments of a command from its key specs. The slot check, the ACL check and COMMAND GETKEYS all use
 * this, so shared code needs no knowledge of individual commands.
 */
import type { Arguments } from '#protocol/resp/arguments.ts';
import type { CommandSpec, KeySpec } from './spec.ts';

/** Arrays with more positions than this are truncated before the next command. */
const KEPT_POSITIONS = 1024;

/**
 * The result of {@link extractKeys}. The object is reused, so it is valid only until the next call with it. For k below
 * `count`, `positions[k]` is an argument index and `specs[k]` is the key spec that matched it.
 */
export class KeyPositions {
  count = 0;
  readonly positions: number[] = [];
  readonly specs: KeySpec[] = [];

  /**
   * Truncates the arrays only if they are large, because truncated arrays must be allocated again for the next command.
   */
  clear(): void {
    if (this.count > KEPT_POSITIONS) {
      this.positions.length = 0;
      this.specs.length = 0;
    }
    this.count = 0;
  }

  add(position: number, spec: KeySpec): void {
    this.positions[this.count] = position;
    this.specs[this.count++] = spec;
  }
}

/**
 * Finds the keys of a command whose arity has been checked. Specs flagged `not_key` are included, because their
 * arguments determine the slot; a caller that wants only real keys must check the flags. Returns false and leaves `out`
 * empty if the arguments are malformed (a key count that is not a number, is 0, or exceeds the arguments).
 */
export function extractKeys(
  spec: Pick<CommandSpec, 'keys'>,
  args: Arguments,
  out: KeyPositions,
): boolean {
  out.clear();
  for (const keys of spec.keys) {
    if (!extractFromSpec(keys, args, out)) {
      out.clear();
      return false;
    }
  }
  return true;
}

function extractFromSpec(spec: KeySpec, args: Arguments, out: KeyPositions): boolean {
  const begin = findBegin(spec, args);
  if (begin < 0) return true;
  const { find } = spec;
  if ('unknown' in find) {
    out.add(begin, spec);
    return true;
  }
  if ('keyNumIndex' in find) {
    const at = begin + find.keyNumIndex;
    const keyCount = at < args.count ? args.clampedInteger(at) : undefined;
    if (keyCount === undefined || keyCount <= 0) return false;
    const first = begin + find.first;
    if (first + (keyCount - 1) * find.step >= args.count) return false;
    for (let k = 0; k < keyCount; k++) out.add(first + k * find.step, spec);
    return true;
  }
  let last: number;
  if (find.last >= 0) {
    last = begin + find.last;
  } else {
    last = args.count + find.last;
    if (find.limit > 1) last = begin + Math.floor((args.count - begin) / find.limit) + find.last;
  }
  if (last >= args.count) return false;
  for (let at = begin; at <= last; at += find.step) out.add(at, spec);
  return true;
}

/** Returns the index of the spec's first argument, or -1 if it or its keyword is absent. */
function findBegin(spec: KeySpec, args: Arguments): number {
  const { begin } = spec;
  if ('index' in begin) return begin.index < args.count ? begin.index : -1;
  if (!('keyword' in begin)) return begin.locate(args);
  if (begin.locate !== undefined) return begin.locate(args);
  if (begin.startFrom >= 0) {
    for (let at = begin.startFrom; at < args.count - 1; at++) {
      if (args.equalsIgnoreCase(at, begin.keyword)) return at + 1;
    }
    return -1;
  }
  for (let at = args.count + begin.startFrom; at > 0; at--) {
    if (args.equalsIgnoreCase(at, begin.keyword)) return at + 1;
  }
  return -1;
}
