/**
 * Renders the command-line arguments of a node process through its option table, so that a name or value that the node
 * would refuse cannot be rendered. All options are arguments in the pod template; there is no configuration file.
 */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { invariant } from '#base/invariant.ts';
import { optionName } from '#protocol/config/arguments.ts';
import { OPTION_KEYS, OPTIONS, optionRow } from '#protocol/config/options.ts';
import type { Options } from '#protocol/config/options.ts';

/** `--name value` for each given option, in the order of the table. */
export function nodeArguments(values: Partial<Options>): readonly string[] {
  return OPTION_KEYS.flatMap((key) => {
    const value = values[key];
    if (value === undefined) return [];
    const row = optionRow(key);
    const text = row.print(value);
    const parsed = row.parse(text);
    invariant('value' in parsed, `option ${key} cannot be ${text}`);
    return [`--${optionName(key)}`, text];
  });
}

const TIMEOUT_MS = Number(OPTIONS.electionTimeoutMs.default);
const LEASE_MS = (TIMEOUT_MS * Number(OPTIONS.leasePercent.default)) / 100;
const STALL_MS = Number(OPTIONS.maxStallMs.default);

/**
 * Derives the timing options of members from the spec. It omits defaults.
 *
 * Invariant: no lease is longer than the default one, and no election timeout is shorter than the default one. A lease
 * depends on the timeouts of the other members, which may run with any earlier or later spec during a rollout.
 */
export function timingOptions({
  electionTimeoutMs = TIMEOUT_MS,
  maxStallMs = STALL_MS,
}: Pick<MemoryClusterSpec, 'electionTimeoutMs' | 'maxStallMs'>): Partial<Options> {
  return {
    ...(electionTimeoutMs > TIMEOUT_MS && {
      electionTimeoutMs,
      leasePercent: Math.floor((100 * LEASE_MS) / electionTimeoutMs),
      // A member would otherwise derive this margin from its own timeout.
      clockJumpMs: (TIMEOUT_MS - LEASE_MS) / 4,
      // A log member waits for the random part of a data member's timeout.
      standDelayMs: Math.ceil(electionTimeoutMs / 2),
    }),
    ...(maxStallMs !== STALL_MS && { maxStallMs }),
    ...(maxStallMs > STALL_MS && {
      peerSilenceMs: Number(OPTIONS.peerSilenceMs.default) + maxStallMs - STALL_MS,
    }),
  };
}
