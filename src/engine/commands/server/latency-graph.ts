/** Draws the text chart of LATENCY GRAPH: one column for each sample, with the sample's age below it. */
import type { LatencyEvent } from './latency-events.ts';

const COLUMNS = 80;
const ROWS = 4;
/** The top of a column, by height within its row. */
const TOPS = '_o#';

/** Formats an age in at most three characters, if possible. */
function age(seconds: number): string {
  if (seconds < 60) return `${seconds}s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)}m`;
  if (seconds < 86_400) return `${Math.floor(seconds / 3600)}h`;
  return `${Math.floor(seconds / 86_400)}d`;
}

export function latencyGraph({ name, samples, highest }: LatencyEvent, nowSeconds: number): string {
  const values = samples.map(({ milliseconds }) => milliseconds);
  const [low, high] = [Math.min(...values), Math.max(...values)];
  let text = `${name} - high ${high} ms, low ${low} ms (all time high ${highest} ms)\n`;
  text += `${'-'.repeat(COLUMNS)}\n`;
  const steps = TOPS.length * ROWS;
  const columns = samples.map(({ atSeconds, milliseconds }) => {
    const step = Math.floor(((milliseconds - low) * steps) / Math.max(1, high - low));
    return { height: Math.min(steps - 1, step), label: age(Math.max(0, nowSeconds - atSeconds)) };
  });
  for (let from = 0; from < columns.length; from += COLUMNS) {
    if (from > 0) text += '\n';
    text += chart(columns.slice(from, from + COLUMNS));
  }
  return text;
}

function chart(columns: readonly { readonly height: number; readonly label: string }[]): string {
  let text = '';
  for (let row = ROWS - 1; row >= 0; row--) {
    for (const { height } of columns) {
      const top = height - row * TOPS.length;
      if (top < 0) text += ' ';
      else text += top < TOPS.length ? TOPS[top] : '|';
    }
    text += '\n';
  }
  text += `${' '.repeat(columns.length)}\n`;
  const longest = Math.max(...columns.map(({ label }) => label.length));
  for (let i = 0; i < longest; i++) {
    text += `${columns.map(({ label }) => label[i] ?? ' ').join('')}\n`;
  }
  return text;
}
