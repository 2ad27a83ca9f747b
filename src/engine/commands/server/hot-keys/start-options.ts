/** Parses the arguments of HOTKEYS START, with the limits and the errors of Redis 8.8. */
import { SLOT_COUNT, type SlotRange } from '#base/slot.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import type { CollectionOptions } from './tracker.ts';

const DEFAULT_COUNT = 10;
const NUMBERS = [
  { token: 'COUNT', max: 64, error: 'ERR COUNT must be between 1 and 64' },
  { token: 'DURATION', max: 1_000_000, error: 'ERR DURATION must be between 1 and 1000000' },
  { token: 'SAMPLE', max: 2 ** 31 - 1, error: 'ERR SAMPLE ratio must be positive' },
] as const;

/**
 * Returns the options, or an error reply.
 *
 * @param owned the slots of this shard, or null in standalone mode
 */
export function parseStart(
  args: Arguments,
  owned: readonly SlotRange[] | null,
): CollectionOptions | string {
  if (args.count < 4 || !args.equalsIgnoreCase(2, 'METRICS'))
    return 'ERR METRICS parameter is required';
  const metricCount = integerIn(args, 3, 1, 2);
  if (metricCount === null) return 'ERR METRICS count must be > 0 and <= 2';
  let at = 4 + metricCount;
  if (at > args.count) return 'ERR METRICS count does not match number of metric types provided';
  const metrics = ['CPU', 'NET'].map(
    (name) => [4, 5].filter((i) => i < 4 + metricCount && args.equalsIgnoreCase(i, name)).length,
  );
  if (metrics.includes(2))
    return `ERR METRICS ${metrics[0] === 2 ? 'CPU' : 'NET'} defined more than once!`;
  if (!metrics.includes(1)) return 'ERR METRICS no valid metrics passed. Supported: CPU|NET';
  const numbers = { COUNT: DEFAULT_COUNT, DURATION: Infinity, SAMPLE: 1 };
  let slots: Uint8Array | null = null;
  while (at < args.count) {
    if (at + 1 === args.count) return ERRORS.syntax;
    const tokenAt = at;
    const option = NUMBERS.find(({ token }) => args.equalsIgnoreCase(tokenAt, token));
    if (option !== undefined) {
      const value = integerIn(args, at + 1, 1, option.max);
      if (value === null) return option.error;
      numbers[option.token] = value;
      at += 2;
      continue;
    }
    if (!args.equalsIgnoreCase(at, 'SLOTS')) return ERRORS.syntax;
    if (owned === null) return 'ERR SLOTS parameter cannot be used in non-cluster mode';
    if (slots !== null) return 'ERR SLOTS parameter already specified';
    const count = integerIn(args, at + 1, 1, SLOT_COUNT);
    if (count === null) return `ERR SLOTS count must be between 1 and ${SLOT_COUNT}`;
    const parsed = parseSlots(args, at + 2, count, owned);
    if (typeof parsed === 'string') return parsed;
    slots = parsed;
    at += 2 + count;
  }
  return {
    tracksCpu: metrics[0] === 1,
    tracksNetwork: metrics[1] === 1,
    count: numbers.COUNT,
    durationMs: 1000 * numbers.DURATION,
    sampleRatio: numbers.SAMPLE,
    slots,
  };
}

function parseSlots(
  args: Arguments,
  first: number,
  count: number,
  owned: readonly SlotRange[],
): Uint8Array | string {
  if (first + count > args.count) return 'ERR not enough slot numbers provided';
  const slots = new Uint8Array(SLOT_COUNT);
  for (let at = first; at < first + count; at++) {
    const slot = integerIn(args, at, 0, SLOT_COUNT - 1);
    if (slot === null) return 'ERR Invalid or out of range slot';
    if (!owned.some(([low, high]) => low <= slot && slot <= high))
      return `ERR slot ${slot} not handled by this node`;
    if (slots[slot] === 1) return 'ERR duplicate slot number';
    slots[slot] = 1;
  }
  return slots;
}

function integerIn(args: Arguments, at: number, min: number, max: number): number | null {
  const value = args.clampedInteger(at);
  return value !== undefined && value >= min && value <= max ? value : null;
}
