import { expect, test } from 'vitest';
import { latencyGraph } from './latency-graph.ts';

test('each sample is drawn as a column scaled to its latency, with its age below', () => {
  const samples = [10, 20, 40, 130].map((milliseconds, i) => ({
    atSeconds: 1000 - [90_000, 7200, 61, 5][i],
    milliseconds,
  }));
  expect(latencyGraph({ name: 'command', samples, highest: 500 }, 1000).split('\n')).toEqual([
    'command - high 130 ms, low 10 ms (all time high 500 ms)',
    '-'.repeat(80),
    '   #',
    '   |',
    '  _|',
    '_o||',
    '    ',
    '1215',
    'dhms',
    '',
  ]);
});
