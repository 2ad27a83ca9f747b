/** Defines the raw results behind the performance page, and checks that they come from one run. */
import type { BackupTimes } from '#bench/groups/backups.ts';
import type { Outages } from '#bench/groups/failover.ts';
import type { IdleProcess } from '#bench/groups/idle.ts';
import type { Growth } from '#bench/groups/memory.ts';
import type { Migration } from '#bench/groups/migration.ts';
import type { Rounds } from '#bench/load/comparison.ts';
import type { Measurement } from '#bench/load/measurement.ts';

export interface Both<Value> {
  readonly holdfast: Value;
  readonly valkey: Value;
}

/** The measured rounds of one load, by server. */
export interface LoadResults extends Both<readonly Measurement[]> {
  /** The name of the case in its group. */
  readonly name: string;
  readonly settings: Rounds;
  /** A second Holdfast shard with the same configuration. */
  readonly control?: readonly Measurement[];
  /** Valkey with a replica and WAITAOF. */
  readonly replicated?: readonly Measurement[];
}

/** The results of each section. */
export interface Figures {
  readonly shard: { readonly ioPath: string; readonly loads: readonly LoadResults[] };
  readonly commands: readonly LoadResults[];
  readonly async: readonly LoadResults[];
  readonly memory: readonly (Both<Growth> & { readonly name: string; readonly title: string })[];
  readonly idle: Both<readonly IdleProcess[]>;
  readonly failover: Readonly<Record<'kill' | 'switchover', Outages>>;
  readonly backups: Readonly<Record<'strings' | 'collections', BackupTimes>>;
  readonly migration: Both<Migration>;
}

export type SectionName = keyof Figures;

export const SECTION_NAMES: readonly SectionName[] = [
  'shard',
  'commands',
  'async',
  'memory',
  'idle',
  'failover',
  'backups',
  'migration',
];

/** Everything that must be equal in all sections of a page. */
export interface Setup {
  /** The last commit that changed the product or the benchmarks. */
  readonly commit: string;
  /** The kernel's boot ID, which distinguishes machines of the same model. */
  readonly bootId: string;
  readonly cpuModel: string;
  readonly cpuCount: number;
  readonly memoryBytes: number;
  readonly kernel: string;
  readonly node: string;
  readonly valkey: string;
  readonly redisBenchmark: string;
  readonly isTrial: boolean;
}

/** The state of the machine just before a section. */
export interface Conditions {
  readonly date: string;
  /** Over 1, 5 and 15 minutes. It includes the build and the previous sections. */
  readonly loadAverage: readonly number[];
  /** The fraction of all CPUs that other programs used. */
  readonly busyShare: number;
  /** The median time to overwrite and sync 4 KiB in the servers' folder. */
  readonly syncMs: number;
}

/** A machine counts as busy above this {@link Conditions.busyShare}. */
export const MAX_BUSY_SHARE = 0.1;

export interface Section<Name extends SectionName> {
  readonly setup: Setup;
  readonly conditions: Conditions;
  readonly seconds: number;
  readonly figures: Figures[Name];
}

export type Results = { readonly [Name in SectionName]: Section<Name> };

/** Throws if a section was measured with another setup. */
export function checkSetup(results: Partial<Results>, setup: Setup): void {
  for (const [name, section] of Object.entries(results)) {
    for (const key of Object.keys(setup) as (keyof Setup)[]) {
      if (section.setup[key] === setup[key]) continue;
      const difference = `${key} ${section.setup[key]} instead of ${setup[key]}`;
      throw new Error(`section ${name} has ${difference}; run npm run bench:page without --resume`);
    }
  }
}

export function missingIn(results: Partial<Results>): SectionName[] {
  return SECTION_NAMES.filter((name) => results[name] === undefined);
}

/** Throws unless the results have every section, all from one commit and one machine. */
export function checkComplete(results: Partial<Results>): asserts results is Results {
  const missing = missingIn(results).join(', ');
  if (results.shard === undefined || missing !== '') {
    throw new Error(`the results lack ${missing}; run npm run bench:page -- --resume`);
  }
  checkSetup(results, results.shard.setup);
}
