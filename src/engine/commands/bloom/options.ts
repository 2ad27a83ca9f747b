/** Parses the options with which BF.RESERVE and BF.INSERT create a filter. The defaults and ranges are Redis'. */
import { type Header, newHeader } from '#storage/data/bloom/header.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { BLOOM_ERRORS } from './command.ts';

export interface Options {
  errorRate: number;
  capacity: number;
  expansion: number;
  isScaling: boolean;
  mayCreate: boolean;
  /** The position of the first item among the arguments. */
  itemsAt: number;
}

export const DEFAULTS: Readonly<Options> = {
  errorRate: 0.01,
  capacity: 100,
  expansion: 2,
  isScaling: true,
  mayCreate: true,
  itemsAt: 2,
};

/** A higher rate is accepted and lowered to this one. */
const MAX_ERROR_RATE = 0.25;
const MAX_RESERVE_ARGUMENTS = 7;

const isErrorRate = (rate: number): boolean => rate > 0 && rate < 1;
const isCapacity = (capacity: number): boolean => capacity >= 1 && capacity <= 2 ** 30;
const isExpansion = (expansion: number): boolean => expansion >= 0 && expansion <= 32_768;

export function headerOf({ capacity, errorRate, expansion, isScaling }: Options): Header {
  const rate = Math.min(errorRate, MAX_ERROR_RATE);
  return newHeader(capacity, rate, expansion, isScaling && expansion > 0);
}

/** Returns the options of BF.RESERVE, or an error. */
export function reserveOptions(args: Arguments): Options | string {
  if (args.count > MAX_RESERVE_ARGUMENTS) return ERRORS.wrongArity('bf.reserve');
  const errorRate = args.float(2);
  if (errorRate === undefined) return BLOOM_ERRORS.badErrorRate;
  if (!isErrorRate(errorRate)) return BLOOM_ERRORS.errorRateRange;
  const capacity = args.clampedInteger(3);
  if (capacity === undefined) return BLOOM_ERRORS.badCapacity;
  if (!isCapacity(capacity)) return BLOOM_ERRORS.capacityRange;
  let isScaling = true;
  let expansion: number | undefined;
  for (let at = 4; at < args.count; at++) {
    if (args.equalsIgnoreCase(at, 'NONSCALING')) {
      isScaling = false;
      continue;
    }
    if (!args.equalsIgnoreCase(at, 'EXPANSION')) return ERRORS.syntax;
    if (++at === args.count) return BLOOM_ERRORS.noExpansion;
    expansion = args.clampedInteger(at);
    if (expansion === undefined) return BLOOM_ERRORS.badExpansion;
  }
  if (!isScaling && (expansion ?? 0) !== 0) return BLOOM_ERRORS.cannotExpand;
  expansion ??= DEFAULTS.expansion;
  if (!isExpansion(expansion)) return BLOOM_ERRORS.expansionRange;
  return { ...DEFAULTS, errorRate, capacity, expansion, isScaling };
}

/** Returns the options of BF.INSERT, or an error. */
export function insertOptions(args: Arguments): Options | string {
  const options = { ...DEFAULTS };
  // An item must follow, so the last argument is never an option.
  for (let at = 2; at < args.count - 1; at++) {
    if (args.equalsIgnoreCase(at, 'ITEMS')) {
      options.itemsAt = at + 1;
      return options;
    }
    if (args.equalsIgnoreCase(at, 'NOCREATE')) {
      options.mayCreate = false;
    } else if (args.equalsIgnoreCase(at, 'NONSCALING')) {
      options.isScaling = false;
    } else if (args.equalsIgnoreCase(at, 'ERROR')) {
      options.errorRate = args.float(++at) ?? -1;
      if (!isErrorRate(options.errorRate)) return BLOOM_ERRORS.insertErrorRate;
    } else if (args.equalsIgnoreCase(at, 'CAPACITY')) {
      options.capacity = args.clampedInteger(++at) ?? -1;
      if (!isCapacity(options.capacity)) return BLOOM_ERRORS.insertCapacity;
    } else if (args.equalsIgnoreCase(at, 'EXPANSION')) {
      options.expansion = args.clampedInteger(++at) ?? -1;
      if (!isExpansion(options.expansion)) return BLOOM_ERRORS.insertExpansion;
    } else {
      return BLOOM_ERRORS.unknownArgument;
    }
  }
  return ERRORS.wrongArity('bf.insert');
}
