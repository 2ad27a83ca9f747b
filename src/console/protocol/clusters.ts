/** Declares the procedures that observe and operate clusters. */
import type { ChartPoint } from '#management/model/chart-point.ts';
import type { EventView } from '#management/model/cluster.ts';
import type { LiveView } from '#management/model/live/view.ts';
import type { LogLine } from '#management/model/log.ts';
import type { HistoryView } from '#management/model/recovery/history.ts';
import type { ObjectName, Scope } from './objects.ts';

export interface Environment {
  readonly platform: 'kubernetes' | 'local';
  /** The kubeconfig context, or the data folder. */
  readonly context: string;
  readonly defaultNamespace: string;
  /** The namespaces to suggest. The caller may have access to others. */
  readonly namespaces: readonly string[];
}

export interface ClusterSummary extends Omit<LiveView, 'shards'> {
  readonly shardCount: number;
  readonly memberCount: number;
}

export type ClusterDetail = LiveView;

export interface Snippet {
  readonly client: string;
  readonly code: string;
}

export interface HistorySearch extends ObjectName {
  /** Escaped text; '' to list flushes and mass deletions. */
  readonly key: string;
  readonly database: number;
  /** A time or an age; '' for no bound. */
  readonly since: string;
  readonly until: string;
}

export interface ClusterProcedures {
  environment(input: object): Environment;
  /** Lists unhealthy clusters first. The namespace '' means all namespaces. */
  clusters(input: Scope): readonly ClusterSummary[];
  cluster(input: ObjectName): ClusterDetail;
  /** Returns the points of the last 15 minutes, oldest first. `hidden` lists the data that could not be read. */
  charts(input: ObjectName): { points: readonly ChartPoint[]; hidden: readonly string[] };
  /** Returns the newest event first. */
  events(input: ObjectName): readonly EventView[];
  /** Returns the latest lines of a member or shard, oldest first. */
  logs(input: ObjectName & { source: string }): readonly LogLine[];
  /** Runs a backup job, which can take minutes. */
  history(input: HistorySearch): HistoryView;
  connection(input: ObjectName): { notes: readonly string[]; snippets: readonly Snippet[] };
  /** Resolves after the switchover. The target is a shard or a replica. `confirmation` must be the cluster's name. */
  failover(input: ObjectName & { target: string; confirmation: string }): { message: string };
  /** Starts a rolling restart of all members. */
  restart(input: ObjectName & { confirmation: string }): { message: string };
}
