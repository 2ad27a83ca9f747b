/**
 * Draws horizontal bar charts as SVG. A chart has its own background, so it is readable even if the browser's color
 * scheme differs from the page's.
 */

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

const WIDTH = 720;
const MARGIN = 16;
const BARS_X = 200;
/** Leaves space for the label of the longest bar. */
const BARS_WIDTH = 400;
const BAR_HEIGHT = 14;
const ROW_HEIGHT = 17;
const GROUP_GAP = 12;
const LEGEND_Y = 42;
const LEGEND_STEP = 130;
const GROUPS_Y = 72;

const STYLE = `text { font: 13px system-ui, sans-serif; fill: #1f2328 }
.title { font-size: 15px; font-weight: 600 }
.page { fill: #fff } .pale { opacity: .35 }
.s0 { fill: #0969da } .s1 { fill: #d4720a } .s2 { fill: #6e7781 }
@media (prefers-color-scheme: dark) {
text { fill: #e6edf3 } .page { fill: #0d1117 } .pale { opacity: .45 }
.s0 { fill: #4493f8 } .s1 { fill: #f0a04b } .s2 { fill: #9198a1 }
}`;

function escaped(content: string): string {
  return content.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
}

/** `top` is the top of the bar that the text is aligned with. */
function text(x: number, top: number, content: string, attributes = ''): string {
  return `<text x="${x}" y="${top + BAR_HEIGHT - 2}"${attributes}>${escaped(content)}</text>`;
}

function rectangle(x: number, top: number, width: number, classes: string): string {
  return `<rect x="${x}" y="${top}" width="${width}" height="${BAR_HEIGHT}" class="${classes}"/>`;
}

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
  const elements = series.flatMap((name, at) => {
    const x = BARS_X + at * LEGEND_STEP;
    return [rectangle(x, LEGEND_Y, BAR_HEIGHT, `s${at}`), text(x + BAR_HEIGHT + 6, LEGEND_Y, name)];
  });
  let top = GROUPS_Y;
  for (const group of groups) {
    const middle = top + ((group.bars.length - 1) * ROW_HEIGHT) / 2;
    elements.push(text(BARS_X - 10, middle, group.title, ' text-anchor="end"'));
    elements.push(...group.bars.flatMap((one, at) => bar(one, top + at * ROW_HEIGHT)));
    top += group.bars.length * ROW_HEIGHT + GROUP_GAP;
  }
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${top}" viewBox="0 0 ${WIDTH} ${top}" role="img">`,
    `<title>${escaped(title)}</title>`,
    `<style>\n${STYLE}\n</style>`,
    '<rect width="100%" height="100%" rx="6" class="page"/>',
    text(MARGIN, MARGIN, title, ' class="title"'),
    ...elements,
    '</svg>\n',
  ].join('\n');
}
