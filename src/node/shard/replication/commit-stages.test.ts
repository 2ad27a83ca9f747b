import { expect, test } from 'vitest';
import { ByteWriter } from '#base/bytes.ts';
import { Batches } from './batches.ts';
import { CommitStages } from './commit-stages.ts';

function start() {
  const time = { nowMs: 1000 };
  const batches = new Batches(1024);
  const stages = new CommitStages(batches, { monotonicMs: () => time.nowMs, wallMs: () => 0 });
  let index = 1;
  const close = () => {
    batches.awaited = true;
    batches.close({ term: 1, propose: () => ++index }, new ByteWriter(), 0, time.nowMs);
    stages.closed();
    return index;
  };
  const sumsMs = () =>
    Object.values(stages.durations).map(({ sumSeconds }) => Math.round(sumSeconds * 1000));
  return { time, batches, stages, close, sumsMs };
}

test('the stages of overlapping batches add up to the times from their first write to their commit', () => {
  const { time, batches, stages, close, sumsMs } = start();
  const first = close();
  stages.waits();
  time.nowMs += 2;
  stages.waits();
  const second = close();
  time.nowMs += 10;
  stages.poll(first);
  time.nowMs += 100;
  batches.advance(second);
  stages.poll(second);
  expect(sumsMs()).toEqual([2, 12 + 110, 100]);
});

test('a batch that is in flight at a step-down is not recorded in a later term', () => {
  const { time, batches, stages, close, sumsMs } = start();
  close();
  stages.poll(0);
  time.nowMs += 60_000;
  batches.abandon();
  const index = close();
  time.nowMs += 3;
  batches.advance(index);
  stages.poll(index);
  expect(sumsMs()).toEqual([0, 3, 0]);
});
