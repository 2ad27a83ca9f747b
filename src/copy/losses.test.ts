import { expect, test } from 'vitest';
import { advance, type Losses, sampleOf } from './losses.ts';

const FLUSHED = 'cmdstat_flushall:calls=1,failed_calls=0';
const START = `run_id:a total_commands_processed:100 evicted_keys:5 ${FLUSHED} db0:keys=10`;
const RESET = 'run_id:a total_commands_processed:3 cmdstat_info:calls=1';

function after(...infos: string[]): Losses | null {
  return infos.reduce<Losses | null>(
    (losses, info) => advance(losses, sampleOf([info.replaceAll(' ', '\r\n')])),
    null,
  );
}

test.each([
  ['deletions', START.replace('keys=10', 'keys=1')],
  ['a flush that failed', START.replace('calls=1,failed_calls=0', 'calls=2,failed_calls=1')],
  ['a reset of the statistics', `${RESET} db0:keys=9`],
  ['a promoted replica that replicated an earlier flush', `run_id:b ${FLUSHED} db0:keys=10`],
])('no loss is reported after %s', (_, info) => {
  expect(after(START, info)).toMatchObject({ flush: null, evictedKeys: 0 });
});

test.each([
  ['FLUSHALL', START.replace('calls=1', 'calls=2')],
  ['SWAPDB', `${START} cmdstat_swapdb:calls=1`],
  ['FUNCTION FLUSH', `${START} cmdstat_function|flush:calls=1`],
  ['FLUSHALL', `${RESET} ${FLUSHED} db0:keys=10`],
  ['from 10 to 0 keys', RESET],
  ['from 10 to 2 keys', `run_id:b ${FLUSHED} db0:keys=2`],
  ['from 10 to 0 keys', 'run_id:a total_commands_processed:101 evicted_keys:5 db1:keys=10'],
])('a flush is reported as %s, also after the source is filled again', (text, info) => {
  expect(after(START, info, START)?.flush).toContain(text);
});

test('evictions add up across a reset of the statistics', () => {
  const evicted = START.replace('evicted_keys:5', 'evicted_keys:7');
  expect(after(START, evicted, `${RESET} evicted_keys:1 db0:keys=7`)?.evictedKeys).toBe(3);
});
