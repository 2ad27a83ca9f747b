/** Text styles and column layout for terminal output. */

export interface Styles {
  readonly good: (text: string) => string;
  readonly bad: (text: string) => string;
  readonly warn: (text: string) => string;
  readonly strong: (text: string) => string;
  readonly faint: (text: string) => string;
}

const same = (text: string): string => text;
/** Applies no styles. Used for files and tests. */
export const NO_STYLES: Styles = { good: same, bad: same, warn: same, strong: same, faint: same };

/** Aligns rows in columns. Widths are measured before `style` adds escape codes. */
export function columns(
  rows: readonly (readonly string[])[],
  style: (cell: string, column: number, row: number) => string = same,
): string[] {
  const widths: number[] = [];
  for (const row of rows) {
    for (const [at, cell] of row.entries()) widths[at] = Math.max(widths[at] ?? 0, cell.length);
  }
  return rows.map((row, at) => {
    const last = row.findLastIndex((cell) => cell !== '');
    return row
      .slice(0, last + 1)
      .map((cell, column) => {
        const space = column === last ? 0 : widths[column] - cell.length;
        return style(cell, column, at) + ' '.repeat(space);
      })
      .join('  ');
  });
}
