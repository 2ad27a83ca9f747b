import { expect, test } from 'vitest';
import { Info } from '#clients/redis/info.ts';
import { evaluate } from './findings.ts';

const INFO = 'redis_version:8.8.0\r\nrole:master\r\nrepl_backlog_size:99999999\r\n';

test.each([
  ['ft.sugadd', ['error SuggestionsInUse']],
  ['ft.sugget', ['warning SuggestionsInUse']],
  ['ft.synupdate', []],
  ['ft.del', []],
])('the use of %s yields %j', (name, expected) => {
  const slots = [[0, 16383]] as const;
  const shard = {
    name: '0',
    address: 'source:6379',
    slots,
    info: new Info(INFO),
    commands: [{ name, flags: ['write', 'module'] }],
    isMovingSlots: false,
    replicationRefusal: '',
  };
  const target = {
    clusterMode: false,
    engineVersion: '7.2',
    maxmemoryBytes: 1e9,
    cluster: { shards: [{ slots }] },
  };
  const findings = evaluate([shard], target, 1e9);
  expect(findings.map(({ severity, code }) => `${severity} ${code}`)).toEqual(expected);
});
