/** Draws latency over time, with a column for each phase of `npm run bench:tail` and a row each for GET and SET. */
import { PHASE_TITLES, phasesNamed, type TailResults } from '#bench/tail/results.ts';
import type { MeasuredPhase } from '#bench/tail/timeline.ts';
import { CONTENT_Y, drawChart, MARGIN, text, WIDTH } from './svg.ts';

const KINDS = ['get', 'set'] as const;
const GRID_MS = [0.1, 1, 10, 100, 1000];
const DECADE_HEIGHT = 34;
const ROW_HEIGHT = (GRID_MS.length - 1) * DECADE_HEIGHT;
const ROW_GAP = 24;
const COLUMNS_X = 72;
const COLUMN_GAP = 8;
const BOTTOM_Y = CONTENT_Y + KINDS.length * (ROW_GAP + ROW_HEIGHT);
const CENTERED = ' text-anchor="middle"';

/** A value beyond the scale is drawn at its edge. */
function yOf(row: number, latencyMs: number): number {
  const height = DECADE_HEIGHT * Math.log10(latencyMs / GRID_MS[0]);
  const bottom = CONTENT_Y + (row + 1) * (ROW_GAP + ROW_HEIGHT);
  return Math.round(bottom - Math.max(0, Math.min(ROW_HEIGHT, height)));
}

/** Returns the phase with the median p99 of SET, or none if the server has no such event. */
function medianOf(phases: readonly MeasuredPhase[]): MeasuredPhase | undefined {
  return phases.toSorted((a, b) => a.set.p99Ms - b.set.p99Ms).at(phases.length >> 1);
}

function column(
  series: readonly (MeasuredPhase | undefined)[],
  x: number,
  width: number,
): string[] {
  const seconds = Math.max(...series.map((phase) => phase?.get.bySecondMs.length ?? 0));
  const rows = KINDS.flatMap((kind, row) => [
    `<path d="${GRID_MS.map((ms) => `M${x} ${yOf(row, ms)}h${width}`).join('')}" class="s2 pale"/>`,
    ...series.flatMap((phase, at) => {
      if (phase === undefined) return [];
      const heights = phase[kind].bySecondMs.map((ms) => yOf(row, ms));
      const steps = heights.map((y) => `V${y}h${(width / seconds).toFixed(2)}`).join('');
      return [`<path d="M${x} ${heights[0]}${steps}" class="s${at}" stroke-width="1.5"/>`];
    }),
  ]);
  return [...rows, text(x + width / 2, BOTTOM_Y + 4, `${seconds} s`, CENTERED)];
}

export function drawTailChart({ servers: { holdfast, valkey } }: TailResults): string {
  const step = Math.floor((WIDTH - COLUMNS_X - COLUMN_GAP) / holdfast[0].length);
  const width = step - COLUMN_GAP;
  const axes = KINDS.flatMap((kind, row) => [
    text(MARGIN, yOf(row, 10) - 8, kind.toUpperCase()),
    ...GRID_MS.map((ms) => text(COLUMNS_X - 6, yOf(row, ms) - 8, String(ms), ' text-anchor="end"')),
  ]);
  const columns = holdfast[0].flatMap(({ name }, at) => {
    const x = COLUMNS_X + at * step;
    const series = [holdfast, valkey].map((rounds) => medianOf(phasesNamed(rounds, name)));
    return [
      text(x + width / 2, CONTENT_Y, PHASE_TITLES[name], CENTERED),
      ...column(series, x, width),
    ];
  });
  return drawChart(
    'p99 latency of each second in ms (lower is better)',
    ['Holdfast', 'Valkey'],
    BOTTOM_Y + 2 * MARGIN,
    [...axes, ...columns],
  );
}
