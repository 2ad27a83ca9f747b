/** Draws horizontal bar charts as SVG. */
import { CONTENT_Y, drawChart, rectangle, text } from './svg.ts';

export interface Bar {
  /** An index into the chart's series. */
  readonly series: number;
  /** From 0 to 1. */
  readonly length: number;
  /** The length of a paler bar behind this one. */
  readonly paleLength?: number;
  readonly label: string;
}

export interface BarChart {
  readonly title: string;
  readonly series: readonly string[];
  readonly groups: readonly { readonly title: string; readonly bars: readonly Bar[] }[];
}

const BARS_X = 200;
/** Leaves space for the label of the longest bar. */
const BARS_WIDTH = 400;
const ROW_HEIGHT = 17;
const GROUP_GAP = 12;

function bar({ series, length, paleLength = length, label }: Bar, top: number): string[] {
  const [width, paleWidth] = [length, paleLength].map((one) =>
    Math.max(1, Math.round(one * BARS_WIDTH)),
  );
  return [
    ...(paleWidth > width ? [rectangle(BARS_X, top, paleWidth, `s${series} pale`)] : []),
    rectangle(BARS_X, top, width, `s${series}`),
    text(BARS_X + Math.max(width, paleWidth) + 6, top, label),
  ];
}

export function drawBarChart({ title, series, groups }: BarChart): string {
  const elements: string[] = [];
  let top = CONTENT_Y;
  for (const group of groups) {
    const middle = top + ((group.bars.length - 1) * ROW_HEIGHT) / 2;
    elements.push(text(BARS_X - 10, middle, group.title, ' text-anchor="end"'));
    elements.push(...group.bars.flatMap((one, at) => bar(one, top + at * ROW_HEIGHT)));
    top += group.bars.length * ROW_HEIGHT + GROUP_GAP;
  }
  return drawChart(title, series, top, elements);
}
