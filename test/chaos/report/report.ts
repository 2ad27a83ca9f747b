/** Renders the report of a run as one HTML page that needs no other file. */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Linearizability } from '../load/history.ts';
import { FAULT_KINDS } from '../plan.ts';
import type { Sample, Timeline } from './timeline.ts';

const MIB = 1024 * 1024;
const COLORS = [
  '#0072b2',
  '#d55e00',
  '#009e73',
  '#cc79a7',
  '#e69f00',
  '#56b4e9',
  '#7f7f7f',
  '#882255',
  '#44aa99',
  '#999933',
];
const STYLE = `
  body { font: 15px/1.5 system-ui, sans-serif; color: #1a1a1a; max-width: 72rem; margin: 2rem auto; padding: 0 1rem }
  h1 span { padding: 0 .5rem; border-radius: .3rem; color: white } .passed { background: #00734f } .failed { background: #b3261e }
  table { border-collapse: collapse } td, th { padding: .15rem 1.2rem .15rem 0; text-align: left; vertical-align: top }
  li, code { overflow-wrap: anywhere } iframe { width: 100%; height: 32rem; border: 1px solid #ccc }`;
/** Draws `charts`. Dragging in one chart zooms all of them. */
const SCRIPT = `
  for (const { id, series, data, isLog, rows } of charts) {
    const element = document.getElementById(id);
    const y = rows ? { splits: () => rows.map((_, i) => -i), values: () => rows } : {};
    new uPlot({
      width: element.clientWidth, height: rows ? 70 + 22 * rows.length : 260,
      cursor: { sync: { key: 'time' } }, legend: { show: !rows },
      scales: { x: { time: false }, y: isLog ? { distr: 3 } : { range: rows ? [0.5 - rows.length, 0.5] : [0, null] } },
      axes: [{ label: 'minutes' }, { size: 110, ...y }],
      series: [{ label: 'minutes' }, ...series.map((one) => ({ ...one, width: rows ? 12 : 1, points: { show: false } }))],
    }, data, element);
  }`;

export interface Report {
  readonly title: string;
  readonly command: string;
  readonly timeline: Pick<Timeline, 'faults' | 'samples' | 'violations' | 'passed' | 'errors'>;
  readonly linearizability: Linearizability;
}

type Series = Readonly<Record<string, (sample: Sample) => number | null>>;

export function renderReport({ title, command, timeline, linearizability }: Report): string {
  const { faults, samples, violations, passed, errors } = timeline;
  const result = violations.length === 0 ? 'passed' : 'failed';
  const served = samples.reduce((sum, sample) => sum + sample.served, 0);
  const kinds = Map.groupBy(faults, ({ kind }) => kind);
  const { picture, illegal } = linearizability;
  const charts = JSON.stringify(chartsOf(timeline)).replaceAll('<', '\\u003c');
  return `<!doctype html>
<html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<title>Chaos test: ${result}</title>
<style>${packageFile('uPlot.min.css')}${STYLE}</style>
<h1>Chaos test <span class="${result}">${result}</span></h1>
${table([
  ['System', title],
  ['Command', command],
  ['Duration', `${((samples.at(-1)?.seconds ?? 0) / 60).toFixed(1)} minutes`],
  ['Faults', counts([...kinds].map(([kind, all]) => [kind, all.length]))],
  ['Operations', counts([['served', served], ...errors])],
])}
${list('Violations', violations)}${list('Passed checks', passed)}
<h2>Faults</h2><p>Drag in a chart to zoom in, and double-click to zoom out.</p><div id="faults"></div>
<h2>Operations in each second</h2><div id="rate"></div>
<h2>Latency of served operations, in ms</h2><div id="latency"></div>
<h2>Anonymous memory of each process, in MiB</h2><div id="memory"></div>
${picture && `<h2>History of ${escape(illegal[0])}</h2><iframe title="Porcupine" sandbox="allow-scripts" srcdoc="${escape(picture)}"></iframe>`}
<details><summary>All ${faults.length} faults</summary>
${table(faults.map((one) => [`${one.fromSeconds} to ${one.toSeconds} s`, one.kind, one.description]))}
</details>
<script>${packageFile('uPlot.iife.min.js')}</script><script>const charts = ${charts};${SCRIPT}</script></html>
`;
}

function chartsOf({ faults, samples }: Report['timeline']): object[] {
  const chart = (id: string, series: Series, extra: object = {}): object => ({
    id,
    series: Object.keys(series).map((label, at) => ({ label, stroke: COLORS[at % COLORS.length] })),
    data: [
      samples.map(({ seconds }) => Number((seconds / 60).toFixed(3))),
      ...Object.values(series).map((valueOf) => samples.map(valueOf)),
    ],
    ...extra,
  });
  const rows = FAULT_KINDS.filter((kind) => faults.some((fault) => fault.kind === kind));
  const bars = rows.map((kind, row) => {
    const own = faults.filter((fault) => fault.kind === kind);
    // The margin gives an instant fault two samples, so that it is drawn as a line.
    const isActive = (at: number): boolean =>
      own.some((one) => one.fromSeconds - 1.2 < at && at < one.toSeconds + 1.2);
    return [kind, ({ seconds }: Sample) => (isActive(seconds) ? -row : null)] as const;
  });
  const names = [...new Set(samples.flatMap(({ usage }) => Object.keys(usage)))].toSorted();
  const memory = names.map(
    (name) =>
      [
        name,
        ({ usage }: Sample) => (name in usage ? Math.round(usage[name].bytes / MIB) : null),
      ] as const,
  );
  return [
    chart('faults', Object.fromEntries(bars), { rows }),
    chart('rate', { served: ({ served }) => served, failed: ({ failed }) => failed }),
    chart(
      'latency',
      { median: ({ medianMs }) => medianMs, p99: ({ p99Ms }) => p99Ms },
      { isLog: true },
    ),
    chart('memory', Object.fromEntries(memory)),
  ];
}

function packageFile(name: string): string {
  return readFileSync(fileURLToPath(import.meta.resolve(`uplot/dist/${name}`)), 'utf8');
}

function counts(pairs: readonly (readonly [string, number])[]): string {
  return pairs.map(([name, count]) => `${count.toLocaleString('en-US')} ${name}`).join(', ');
}

function table(rows: readonly (readonly string[])[]): string {
  const cells = (row: readonly string[]): string =>
    row.map((cell) => `<td>${escape(cell)}</td>`).join('');
  return `<table>${rows.map((row) => `<tr>${cells(row)}</tr>`).join('\n')}</table>`;
}

function list(heading: string, lines: readonly string[]): string {
  if (lines.length === 0) return '';
  return `<h2>${heading}</h2><ul>${lines.map((line) => `<li>${escape(line)}</li>`).join('\n')}</ul>`;
}

function escape(text: string): string {
  return text.replace(/[&<>"]/g, (character) => `&#${character.charCodeAt(0)};`);
}
