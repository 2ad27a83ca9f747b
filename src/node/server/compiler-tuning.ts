/**
 * Tunes V8's compilers for a member. V8 rejects cached code that was compiled with other flags, including Node's own
 * modules. The flags are therefore set at run time, after the heartbeat thread has loaded its modules.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';
import { setFlagsFromString } from 'node:v8';

/**
 * Triples V8's inlining limits. A command passes through dozens of small functions between the socket and the arena. By
 * default V8 inlines only about a third of them, and calls then make up a tenth of a command's cost. The hot code is
 * small enough for the higher limits.
 */
const INLINING_FLAGS: readonly string[] = [
  '--max-inlined-bytecode-size=1000',
  '--max-inlined-bytecode-size-cumulative=3000',
  '--min-inlining-frequency=0.05',
];

/**
 * Code that runs once for each commit would stay unoptimized for tens of thousands of commits without these. An idle
 * member does not get them, because optimizing its ticks would cost about 14 MiB.
 */
const EAGER_FLAGS: readonly string[] = [
  '--invocation-count-for-maglev=100',
  '--invocation-count-for-turbofan=600',
  '--minimum-invocations-after-ic-update=100',
];
const EAGER_AFTER_SYNCS = 1000;

/** Each background thread then gets a tenth of the command thread's time on a contended CPU. */
const BACKGROUND_NICENESS = 10;
const MAX_NICENESS = 19;

let syncs = 0;

export function raiseInliningLimits(): void {
  for (const flag of INLINING_FLAGS) setFlagsFromString(flag);
}

/** Call it after each log write. */
export function optimizeEarlyIfBusy(): void {
  if (++syncs !== EAGER_AFTER_SYNCS) return;
  for (const flag of EAGER_FLAGS) setFlagsFromString(flag);
}

/** Background work and a new role make V8 compile much code, which must not take the CPU from clients. */
export function lowerCompilerPriority(): void {
  try {
    const niceness = Math.min(MAX_NICENESS, getPriority() + BACKGROUND_NICENESS);
    for (const thread of readdirSync('/proc/self/task')) {
      const name = readFileSync(`/proc/self/task/${thread}/comm`, 'latin1');
      if (name.includes('V8Worker')) setPriority(Number(thread), niceness);
    }
  } catch {
    // Only Linux has a priority for each thread.
  }
}
