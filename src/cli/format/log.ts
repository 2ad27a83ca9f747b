/** Formats a member's JSON log line as readable text. */
import { type LogLine, partsOf } from '#management/model/log.ts';
import type { Styles } from './styles.ts';

export function logText(line: LogLine, styles: Styles): string {
  const origin = styles.faint(`${line.time} ${line.member}`);
  if (line.fields === null) return `${origin} ${line.raw}`;
  const { level, severity, message, details, stack } = partsOf(line.fields);
  const rest = details.map(([name, value]) => ` ${styles.faint(`${name}=`)}${value}`).join('');
  return `${origin} ${styles[severity](level.padEnd(5))} ${message}${rest}${stack && `\n${stack}`}`;
}
