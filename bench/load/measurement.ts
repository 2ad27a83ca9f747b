/** Defines the result of one benchmark run against one server. */
import { cpuNanoseconds } from '#bench/measure/process-cpu.ts';
import { type Server } from '#bench/servers/server.ts';

/** The results that the load generator measures itself. */
export interface Observed {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** All commands, including those outside the measured time. */
  readonly commands: number;
  /** The generator's CPU utilization. A value near 1 means that it was the bottleneck. */
  readonly generatorCpu: number;
}

export interface Measurement extends Observed {
  /** The serving process's CPU time per command. */
  readonly cpuMicroseconds: number;
  /** The CPU time per command of all the server's processes, including replicas and log members. */
  readonly cpuMicrosecondsOfAll: number;
}

/** A failed run. The table shows the message instead of a number. */
export interface Failure {
  readonly failed: string;
}

export type Outcome = Measurement | Failure;

export function isFailure(outcome: Outcome): outcome is Failure {
  return 'failed' in outcome;
}

/** Runs a load and measures the CPU time of the server's processes. */
export async function withCpu(server: Server, load: () => Promise<Observed>): Promise<Measurement> {
  const before = server.pids().map(cpuNanoseconds);
  const observed = await load();
  const used = server.pids().map((pid, at) => cpuNanoseconds(pid) - before[at]);
  const perCommand = (nanoseconds: number): number => nanoseconds / 1000 / observed.commands;
  return {
    ...observed,
    cpuMicroseconds: perCommand(used[0]),
    cpuMicrosecondsOfAll: perCommand(used.reduce((sum, one) => sum + one, 0)),
  };
}
