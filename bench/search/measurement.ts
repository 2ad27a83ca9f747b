/** Declares the plan, engines and results of a vector search benchmark. All rates are operations per CPU-second. */
import type { Settings } from '#bench/groups/group.ts';

export interface Plan extends Settings {
  readonly m: number;
  readonly efConstruction: number;
  /** Queries are timed at the first of `efs` that reaches each of these recalls, or else at the last. */
  readonly recalls: readonly number[];
  readonly efs: readonly number[];
}

export interface Build {
  readonly insertRate: number;
  readonly indexBytes: number;
}

/** A vector index under measurement. */
export interface Engine {
  build(): Promise<Build>;
  recall(ef: number): Promise<number>;
  /** Repeats the queries for one round. */
  queryRate(ef: number): Promise<number>;
  close(): void;
}

export interface QueryMeasurement {
  readonly ef: number;
  readonly recall: number;
  readonly rate: number;
}
