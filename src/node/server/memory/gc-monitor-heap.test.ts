/** Tests the monitor on a real V8 heap. It changes V8's flags, so it runs in a process of its own. */
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';

const PROGRAM = `
  import { getHeapSpaceStatistics } from 'node:v8';
  import { GcMonitor } from ${JSON.stringify(import.meta.resolve('./gc-monitor.ts'))};
  const MIB = 2 ** 20;
  let nowMs = 0;
  let residentMib = 0;
  process.constrainedMemory = () => 512 * MIB;
  const monitor = new GcMonitor(512 * MIB, () => {}, () => {}, () => residentMib * MIB);
  const kept = Array.from({ length: 20_000 });
  const youngMib = () =>
    getHeapSpaceStatistics().find((space) => space.space_name === 'new_space').space_size / MIB;

  /** Allocates objects that survive a while, and returns the young generation's median size. */
  function work(mib) {
    const sizes = [];
    for (let round = 0; round < 200; round++) {
      residentMib = mib + 2 * (round % 2);
      monitor.check((nowMs += 1000), 0, false);
      for (let i = 0; i < kept.length; i++) kept[i] = { round, i };
      sizes.push(youngMib());
    }
    return sizes.toSorted((a, b) => a - b)[sizes.length / 2];
  }
  console.log(JSON.stringify([200, 470, 200].map(work)));`;

test('a small member gives up its young generation while memory is scarce', () => {
  const options = ['--max-semi-space-size=32', '--input-type=module', '--eval', PROGRAM];
  const output = execFileSync(process.execPath, options, { encoding: 'utf8' });
  const [beforeMib, scarceMib, afterMib] = JSON.parse(output) as number[];
  expect(beforeMib).toBe(16);
  expect(scarceMib).toBeLessThanOrEqual(4);
  expect(afterMib).toBe(16);
});
