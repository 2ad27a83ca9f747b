import { expect, test } from 'vitest';
import { findLeaks } from './leaks.ts';
import { renderReport } from './report.ts';
import { type Sample, Timeline } from './timeline.ts';

const MIB = 1024 * 1024;

function hourOf(usageAt: (seconds: number) => object): Sample[] {
  return Array.from({ length: 3600 }, (_, seconds) => {
    const member = { pid: 1, bytes: 100 * MIB, openFiles: 50, ...usageAt(seconds) };
    return { seconds, served: 1, failed: 0, medianMs: 1, p99Ms: 2, usage: { member } };
  });
}

test('steady growth is a leak, but warm-up and peaks are not', () => {
  const leaksOf = (usageAt: (seconds: number) => object): unknown =>
    findLeaks(hourOf(usageAt))[0]?.leaks;
  expect(leaksOf((at) => ({ bytes: (100 + at / 36) * MIB }))).toEqual([
    'grew from 125 to 175 MiB of memory',
  ]);
  expect(leaksOf((at) => ({ openFiles: Math.floor(at / 36) }))).toEqual([
    'grew from 25 to 75 open files',
  ]);
  expect(leaksOf((at) => ({ bytes: (Math.min(at, 200) + (at % 100)) * MIB }))).toEqual([]);
  expect(leaksOf((at) => ({ pid: Math.floor(at / 600), bytes: at * MIB }))).toBeUndefined();
});

test('a process above its memory limit is one violation', () => {
  const timeline = new Timeline(() => {});
  const processes = [1, Infinity].map((limitBytes) => ({
    name: `${limitBytes}`,
    pid: process.pid,
    limitBytes,
  }));
  timeline.sample(processes);
  timeline.sample(processes);
  expect(timeline.violations).toEqual([expect.stringContaining('its memory limit is 1')]);
});

test('the report shows the text of a server as text', () => {
  const timeline = new Timeline(() => {});
  const markup = '"</script><img src=x>';
  timeline.violation(markup);
  timeline.failed(markup);
  timeline.beginFault('kill', markup);
  timeline.sample([{ name: markup, pid: process.pid, limitBytes: Infinity }]);
  const linearizability = {
    objects: 1,
    operations: 1,
    illegal: [markup],
    undecided: [],
    picture: markup,
  };
  const page = renderReport({ title: markup, command: markup, timeline, linearizability });
  expect(page).toContain('Chaos test: failed');
  expect(page).not.toContain('<img');
});
