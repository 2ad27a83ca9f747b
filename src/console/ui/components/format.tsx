/** Formats counts and times. */
import { useInterval } from '@mantine/hooks';
import { type ReactNode, useState } from 'react';
import { ago } from '#management/model/units.ts';

export function countOf(count: number, noun: string, plural = `${noun}s`): string {
  return `${count.toLocaleString('en')} ${count === 1 ? noun : plural}`;
}

/** @param time RFC 3339 */
export function Age({ time }: { time: string }): ReactNode {
  const [nowMs, setNowMs] = useState(Date.now);
  useInterval(() => setNowMs(Date.now()), 1000, { autoInvoke: true });
  return (
    <time dateTime={time} title={time}>
      {ago(time, nowMs)} ago
    </time>
  );
}
