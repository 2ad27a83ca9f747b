/** Defines the results of the latency benchmark, and renders them as a table of medians. */
import { formatNumber, ratio, table } from '#bench/measure/markdown.ts';
import { median } from '#bench/measure/median.ts';
import type { Conditions, Setup } from '#bench/page/results.ts';
import type { SteadyLoad } from './load.ts';
import type { VolumeType } from './machines.ts';
import type { MeasuredPhase, Timeline } from './timeline.ts';

/** `control` is a second Holdfast shard without events, and `baseline` the build of `--against`. */
export type ServerName = 'holdfast' | 'control' | 'valkey' | 'baseline';

export interface TailResults {
  readonly setup: Setup;
  readonly conditions: Conditions;
  readonly load: SteadyLoad;
  readonly volume: VolumeType;
  /** One timeline for each round. */
  readonly servers: Readonly<Record<ServerName, readonly Timeline[]>>;
}

type PhaseName = MeasuredPhase['name'];

export const PHASE_TITLES: Readonly<Record<PhaseName, string>> = {
  steady: 'Steady',
  snapshot: 'Snapshot',
  backup: 'Backup',
  rejoin: 'Rejoin',
  expiry: 'Mass expiry',
  failover: 'New primary',
  migration: 'Migration',
};

export function phasesNamed(rounds: readonly Timeline[], name: PhaseName): MeasuredPhase[] {
  return rounds.flat().filter((phase) => phase.name === name);
}

/** Returns NaN if no round has the phase. */
function medianIn(
  rounds: readonly Timeline[],
  name: PhaseName,
  valueOf: (phase: MeasuredPhase) => number,
): number {
  return median(phasesNamed(rounds, name).map(valueOf));
}

/** Each ratio divides a p99 by the same server's steady p99. */
export function renderTable(
  ours: readonly Timeline[],
  valkey: readonly Timeline[],
  control: readonly Timeline[],
): string {
  const cells = (
    rounds: readonly Timeline[],
    name: PhaseName,
    base: readonly Timeline[] | null,
  ): string[] => {
    const seconds = medianIn(rounds, name, (phase) => phase.seconds);
    if (Number.isNaN(seconds)) return ['', '', ''];
    const latencies = (['get', 'set'] as const).map((kind) => {
      const p99Of = (phase: MeasuredPhase): number => phase[kind].p99Ms;
      const p99Ms = medianIn(rounds, name, p99Of);
      const factor = base === null ? '' : ` (${ratio(p99Ms, medianIn(base, 'steady', p99Of))})`;
      return `${formatNumber(p99Ms)}${factor}`;
    });
    return [...latencies, formatNumber(seconds)];
  };
  const lateMs = (rounds: readonly Timeline[], name: PhaseName): string =>
    formatNumber(medianIn(rounds, name, ({ generator }) => generator.p99Ms));
  const rows = ours[0].map(({ name }) => [
    PHASE_TITLES[name],
    ...cells(ours, name, name === 'steady' ? null : ours),
    lateMs(ours, name),
    ...cells(valkey, name, null),
  ]);
  if (control.length > 0)
    rows.push([
      'Control',
      ...cells(control, 'steady', ours),
      lateMs(control, 'steady'),
      '',
      '',
      '',
    ]);
  return table(
    ['p99, ms', 'GET', 'SET', 'Seconds', 'Generator', 'Valkey GET', 'Valkey SET', 'Seconds'],
    rows,
  );
}
