import { expect, test } from 'vitest';
import { historyOf, lostPrimary } from './history.ts';

const at = (fields: string) => historyOf('host:6379', fields.replaceAll(' ', '\r\n'));
const EARLIER = at('run_id:a master_replid:x master_repl_offset:100');

test.each([
  ['the same process with its first replica', 'run_id:a master_replid:y', true],
  ['another Holdfast member', 'run_id:b master_replid:x', true],
  ['a current replica', 'run_id:b master_replid:y master_replid2:x second_repl_offset:101', true],
  ['an old snapshot', 'run_id:b master_replid:y master_replid2:x second_repl_offset:100', false],
  ['a former replica', 'run_id:a master_replid:y master_replid2:z second_repl_offset:900', false],
  ['a cluster that has followed since', 'run_id:a master_replid:x following_epoch:1', false],
  ['an empty restart', 'run_id:b master_replid:y master_replid2:0 second_repl_offset:-1', false],
])('%s has the earlier data', (_, fields, isIntact) => {
  expect(lostPrimary([EARLIER], [at(fields)])).toBe(isIntact ? undefined : EARLIER);
});

test('a restart without replication IDs may have lost data', () => {
  expect(lostPrimary([at('run_id:a')], [at('run_id:b')])).toBeDefined();
});
