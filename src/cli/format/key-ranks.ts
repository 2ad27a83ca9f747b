/** Formats hot and large keys as tables. The names are already escaped. */
import { byteRate, cpuShare, describeCoverage } from '#management/model/data/key-ranks.ts';
import type { HotKeys, LargeKeys, RankedKey } from '#management/model/data/views.ts';
import { size } from '#management/model/units.ts';
import { columns, type Styles } from './styles.ts';

const SHOWN_CHARACTERS = 200;

export function hotKeyLines({ byCpu, byNetwork }: HotKeys, styles: Styles): string[] {
  if (byCpu.length === 0) return ['', 'No command used a key that the user may read.'];
  return [
    ...table('CPU', byCpu, cpuShare, styles),
    ...table('NETWORK', byNetwork, byteRate, styles),
  ];
}

export function largeKeyLines(large: LargeKeys, styles: Styles): string[] {
  return [...table('MEMORY', large.keys, size, styles), describeCoverage(large)];
}

function table(
  heading: string,
  keys: readonly RankedKey[],
  format: (amount: number) => string,
  styles: Styles,
): string[] {
  const rows = keys.map(({ name: { text, omittedBytes }, shard, amount }) => {
    const shown = text.slice(0, SHOWN_CHARACTERS).replaceAll('"', '\\"');
    const isCut = omittedBytes > 0 || text.length > SHOWN_CHARACTERS;
    return [format(amount), shard, `"${shown}"${isCut ? '…' : ''}`];
  });
  return [
    '',
    ...columns([[heading, 'SHARD', 'KEY'], ...rows], (cell, _, row) =>
      row === 0 ? styles.strong(cell) : cell,
    ),
  ];
}
