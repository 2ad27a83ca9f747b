/** Terminal colors. They apply only if standard output is a terminal and `NO_COLOR` is not set. */
import { styleText } from 'node:util';
import type { Styles } from '#cli/format/styles.ts';

const styled =
  (style: Parameters<typeof styleText>[0]) =>
  (text: string): string =>
    styleText(style, text, { stream: process.stdout });

export const TERMINAL_STYLES: Styles = {
  good: styled('green'),
  bad: styled(['bold', 'red']),
  warn: styled('yellow'),
  strong: styled('bold'),
  faint: styled('dim'),
};
