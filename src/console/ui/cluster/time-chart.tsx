/** Draws one series of chart points with uPlot. */
import 'uplot/dist/uPlot.min.css';
import { useComputedColorScheme } from '@mantine/core';
import { useElementSize } from '@mantine/hooks';
import { type ReactNode, useEffect, useEffectEvent, useRef } from 'react';
import uPlot from 'uplot';
import type { ChartPoint } from '#management/model/chart-point.ts';

const HEIGHT = 120;
const MIN_SPAN_MS = 60_000;
const COLORS = {
  light: { line: '#3b5bdb', text: '#5c636b', grid: '#e9ecef' },
  dark: { line: '#91a7ff', text: '#a9a9a9', grid: '#383838' },
};

export interface Series {
  readonly field: keyof ChartPoint;
  readonly format: (value: number) => string;
}

interface Props {
  readonly series: Series;
  readonly points: readonly ChartPoint[];
  /** Receives the position of the point under the pointer. */
  readonly onHover: (position: number | null) => void;
}

function timeLabel(timeMs: number, stepMs: number): string {
  const timeStyle = stepMs < MIN_SPAN_MS ? 'medium' : 'short';
  return new Date(timeMs).toLocaleTimeString('en', { timeStyle, hourCycle: 'h23' });
}

function optionsOf({ format }: Series, scheme: 'light' | 'dark'): Omit<uPlot.Options, 'width'> {
  const { line, text, grid } = COLORS[scheme];
  const axis = { stroke: text, font: '10px system-ui, sans-serif', ticks: { show: false } };
  return {
    height: HEIGHT,
    ms: 1,
    padding: [10, 20, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false }, sync: { key: 'load' } },
    scales: {
      x: { range: (_, min, max) => [Math.min(min, max - MIN_SPAN_MS), max] },
      y: { range: (_, _min, max) => [0, max * 1.15 || 1] },
    },
    series: [
      {},
      { stroke: line, fill: `${line}22`, width: 1.5, points: { size: 3, space: 3, fill: line } },
    ],
    axes: [
      {
        ...axis,
        size: 20,
        space: 60,
        grid: { show: false },
        values: (_, times, _axis, _space, stepMs) => times.map((time) => timeLabel(time, stepMs)),
      },
      {
        ...axis,
        size: 48,
        space: 24,
        grid: { stroke: grid, width: 1 },
        values: (_, values) => values.map(format),
      },
    ],
  };
}

function dataOf({ field }: Series, points: readonly ChartPoint[]): uPlot.AlignedData {
  return [points.map(({ timeMs }) => timeMs), points.map((point) => point[field])];
}

export function TimeChart({ series, points, onHover }: Props): ReactNode {
  const { ref: frame, width } = useElementSize();
  const target = useRef<HTMLDivElement>(null);
  const scheme = useComputedColorScheme();
  const plot = useRef<uPlot>(null);
  const currentData = useEffectEvent(() => dataOf(series, points));
  useEffect(() => {
    if (target.current === null || width === 0) return undefined;
    const hooks = { setCursor: [({ cursor }: uPlot) => onHover(cursor.idx ?? null)] };
    const created = new uPlot(
      { ...optionsOf(series, scheme), width, hooks },
      currentData(),
      target.current,
    );
    plot.current = created;
    return () => created.destroy();
  }, [series, scheme, width, onHover]);
  useEffect(() => plot.current?.setData(dataOf(series, points)), [series, points]);
  return (
    <div ref={frame} style={{ height: HEIGHT, overflow: 'hidden' }} aria-hidden>
      <div ref={target} />
    </div>
  );
}
