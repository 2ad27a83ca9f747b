/**
 * Draws the parts that all charts share. A chart has its own background, so it is readable even if the browser's color
 * scheme differs from the page's.
 */

export const WIDTH = 720;
export const MARGIN = 16;
/** The content starts below the title and the legend. */
export const CONTENT_Y = 72;
const BAR_HEIGHT = 14;
const LEGEND_X = 200;
const LEGEND_Y = 42;
const LEGEND_STEP = 130;

const STYLE = `text { font: 13px system-ui, sans-serif; fill: #1f2328 }
rect { fill: currentColor } path { fill: none; stroke: currentColor; stroke-linejoin: round }
.title { font-size: 15px; font-weight: 600 }
.page { fill: #fff } .pale { opacity: .35 }
.s0 { color: #0969da } .s1 { color: #d4720a } .s2 { color: #6e7781 }
@media (prefers-color-scheme: dark) {
text { fill: #e6edf3 } .page { fill: #0d1117 } .pale { opacity: .45 }
.s0 { color: #4493f8 } .s1 { color: #f0a04b } .s2 { color: #9198a1 }
}`;

function escaped(content: string): string {
  return content.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
}

/** `top` is the top of the bar that the text is aligned with. */
export function text(x: number, top: number, content: string, attributes = ''): string {
  return `<text x="${x}" y="${top + BAR_HEIGHT - 2}"${attributes}>${escaped(content)}</text>`;
}

export function rectangle(x: number, top: number, width: number, classes: string): string {
  return `<rect x="${x}" y="${top}" width="${width}" height="${BAR_HEIGHT}" class="${classes}"/>`;
}

export function drawChart(
  title: string,
  series: readonly string[],
  height: number,
  content: readonly string[],
): string {
  const legend = series.flatMap((name, at) => {
    const x = LEGEND_X + at * LEGEND_STEP;
    return [rectangle(x, LEGEND_Y, BAR_HEIGHT, `s${at}`), text(x + BAR_HEIGHT + 6, LEGEND_Y, name)];
  });
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" viewBox="0 0 ${WIDTH} ${height}" role="img">`,
    `<title>${escaped(title)}</title>`,
    `<style>\n${STYLE}\n</style>`,
    '<rect width="100%" height="100%" rx="6" class="page"/>',
    text(MARGIN, MARGIN, title, ' class="title"'),
    ...legend,
    ...content,
    '</svg>\n',
  ].join('\n');
}
