import { expect, test } from 'vitest';
import { Info } from '#clients/redis/info.ts';
import { evaluate, type InspectedShard } from './findings.ts';

const INFO = 'redis_version:8.8.0\r\nrole:master\r\nrepl_backlog_size:99999999\r\n';

function findingsOf(info: string, name: string, flags = ['write']): string[] {
  const slots = [[0, 16383]] as const;
  const shard = {
    name: '0',
    address: 'source:6379',
    slots,
    info: new Info(info),
    commands: [{ name, flags }],
    isMovingSlots: false,
    bloomSettings: [],
    replicationRefusal: '',
  };
  const target = {
    clusterMode: false,
    engineVersion: '7.2',
    maxmemoryBytes: 1e9,
    cluster: { shards: [{ slots }] },
  };
  const findings = evaluate([shard], target, 1e9);
  return findings.map(({ severity, code }) => `${severity} ${code}`);
}

test.each([
  ['ft.sugadd', ['error SuggestionsInUse']],
  ['ft.sugget', ['warning SuggestionsInUse']],
  ['ft.synupdate', []],
  ['ft.del', []],
])('the use of %s yields %j', (name, expected) => {
  expect(findingsOf(INFO, name, ['write', 'module'])).toEqual(expected);
});

test.each([
  ['7.10.0', false],
  ['8.8.9', false],
  ['8.10.5', false],
  ['8.12.0', true],
  ['9.0.0', true],
  ['7.2.4\r\nvalkey_version:9.1.3', false],
  ['7.2.4\r\nvalkey_version:9.2.0', true],
])('the version %j is untested: %s', (version, isUntested) => {
  const findings = findingsOf(INFO.replace('8.8.0', version), 'set');
  expect(findings).toEqual(isUntested ? ['warning UntestedVersion'] : []);
});

test.each([
  ['himport|set', 'warning UnsupportedReads'],
  ['lmovem', 'error EngineVersionTooOld'],
  ['blmovem', 'error EngineVersionTooOld'],
  ['zmove', 'error UnsupportedWrites'],
])('a source that uses %s has the %s on engine version 7.2', (name, finding) => {
  expect(findingsOf(INFO, name)).toEqual([finding]);
});

test('hashes with templates cause a warning, because they take more memory on the target', () => {
  expect(findingsOf(`${INFO}hash_template_keys:0\r\n`, 'set')).toEqual([]);
  expect(findingsOf(`${INFO}hash_template_keys:9\r\n`, 'set')).toEqual([
    'warning SharedFieldNames',
  ]);
});

const SLOTS = [[0, 16_383]] as const;

test.each([
  ['', 'bf.add', '0.01', []],
  ['', 'bf.add', '0.001', ['error UnsupportedSettings']],
  ['', 'get', '0.001', ['warning UnsupportedSettings']],
  ['', 'cf.add', '0.01', ['error ModulesInUse']],
  ['valkey_version:9.0.0\r\n', 'bf.add', '0.01', ['error ModulesInUse']],
])('a source with %j that ran %s with bf-error-rate %s has %j', (more, name, rate, expected) => {
  const shard: InspectedShard = {
    name: 'a',
    address: 'source:6379',
    slots: SLOTS,
    info: new Info(INFO + more),
    commands: [{ name, flags: ['write', 'module'] }],
    isMovingSlots: false,
    bloomSettings: [['bf-error-rate', rate]],
    replicationRefusal: '',
  };
  const cluster = { shards: [{ slots: SLOTS }] };
  const target = { clusterMode: false, engineVersion: '8.0', maxmemoryBytes: 2 ** 30, cluster };
  const findings = evaluate([shard], target, 2 ** 30);
  expect(findings.map(({ severity, code }) => `${severity} ${code}`)).toEqual(expected);
});

test.each([
  [1e6, 5e9, []],
  [1e6, 9e9, ['warning dataTiering.capacity']],
  [11e6, 5e9, ['warning memory']],
  [30e6, 5e9, ['error memory']],
])(
  'a target with data tiering that receives %i keys in %i bytes has %j',
  (keys, bytes, expected) => {
    const shard: InspectedShard = {
      name: 'a',
      address: 'source:6379',
      slots: SLOTS,
      info: new Info(`${INFO}used_memory_dataset:${bytes}\r\ndb0:keys=${keys},expires=0\r\n`),
      commands: [],
      isMovingSlots: false,
      bloomSettings: [],
      replicationRefusal: '',
    };
    const limits = { maxmemoryBytes: 1e10, maxResidentBytes: 1e9 };
    const target = {
      clusterMode: false,
      engineVersion: '7.2',
      cluster: { shards: [{ slots: SLOTS }] },
    };
    const findings = evaluate([shard], { ...target, ...limits }, 1e11);
    expect(
      findings.map(({ severity, message }) => `${severity} ${message.split(' ').at(-1)}`),
    ).toEqual(expected);
  },
);
