/** Formats a member's JSON log line as readable text. */
import type { LogLine } from '#management/model/log.ts';
import type { Styles } from './styles.ts';

const LEVELS: Readonly<Record<number, string>> = {
  10: 'trace',
  20: 'debug',
  30: 'info',
  40: 'warn',
  50: 'error',
  60: 'fatal',
};
/** Fields that are shown separately or are the same on every line. */
const KNOWN = new Set([
  'level',
  'time',
  'msg',
  'cluster',
  'shard',
  'member',
  'pid',
  'hostname',
  'stack',
]);

export function logText({ time, member, raw, fields }: LogLine, styles: Styles): string {
  if (fields === null) return `${styles.faint(`${time} ${member}`)} ${raw}`;
  const { level, msg = '', stack } = fields;
  const levelName = LEVELS[Number(level)] ?? String(level);
  const color = Number(level) >= 50 ? styles.bad : Number(level) >= 40 ? styles.warn : styles.good;
  const rest = Object.entries(fields)
    .filter(([name, value]) => !KNOWN.has(name) && value !== undefined && value !== null)
    .map(([name, value]) => ` ${styles.faint(`${name}=`)}${valueText(value)}`);
  const trace = typeof stack === 'string' ? `\n${stack}` : '';
  return `${styles.faint(`${time} ${member}`)} ${color(levelName.padEnd(5))} ${valueText(msg, false)}${rest.join('')}${trace}`;
}

function valueText(value: unknown, quoted = true): string {
  if (typeof value === 'string')
    return quoted && /[\s"=]/.test(value) ? JSON.stringify(value) : value;
  return JSON.stringify(value);
}
