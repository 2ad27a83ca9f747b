/** Declares the interface of a benchmark group, which runs a set of cases and produces one table. */
import type { Baseline } from '#bench/servers/baseline.ts';
import type { Program } from '#bench/servers/peers.ts';

export interface Settings {
  /** The number of runs of each case on each server. The median is reported. */
  readonly rounds: number;
  /** Length of one run. */
  readonly seconds: number;
  /** Length of the discarded first run. */
  readonly warmUpSeconds: number;
  /** Length of a long run. */
  readonly minutes: number;
  /** A multiplier for all item and key counts and for the duration of long loads. Use less than 1 for a quick trial. */
  readonly scale: number;
}

export interface GroupContext {
  readonly settings: Settings;
  /** Names of the cases to run, in the group's order. */
  readonly cases: readonly string[];
  /** An empty folder for the servers' files. */
  readonly directory: string;
  /** The comparison servers that are installed on this machine. */
  readonly peers: readonly Program[];
  /** The build named by `--against`, or null. */
  readonly baseline: Baseline | null;
}

export interface Group {
  readonly name: string;
  /** Names of the cases that run when none is named. */
  readonly usual: readonly string[];
  /** The names of all cases, including `usual`. */
  readonly all: readonly string[];
  /** The group supports `--against`. */
  readonly comparesBuilds?: true;
  /** Resolves with Markdown: a short description and the table. */
  run(context: GroupContext): Promise<string>;
}

/** Prints a progress message to stderr. */
export function progress(text: string): void {
  process.stderr.write(`${text}\n`);
}

/** Returns `count` multiplied by the scale, but at least 1. */
export function scaled(count: number, { scale }: Settings): number {
  return Math.max(1, Math.round(count * scale));
}
