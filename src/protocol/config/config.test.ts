import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  checkTogether,
  optionKey,
  optionName,
  parseArguments,
  renderHelp,
  renderOptions,
  withDefaults,
} from './arguments.ts';
import { kebabCase, parseBytes, printBytes } from './option.ts';
import { OPTION_KEYS, optionRow } from './options.ts';
import type { Options } from './options.ts';
import {
  PARAMETER_KEYS,
  checkParameters,
  effectiveParameters,
  inactiveParameters,
  printParameters,
  withParameters,
} from './parameters.ts';

const REQUIRED = '--member shop-0001-001 --shard 0001 --cluster shop --data-dir /data'.split(' ');
const DEFAULTS = withDefaults({
  member: 'shop-0001-001',
  shard: '0001',
  cluster: 'shop',
  dataDir: '/data',
});

function parsed(...args: string[]): Options {
  const result = parseArguments([...REQUIRED, ...args]);
  if (!('options' in result)) throw new Error(JSON.stringify(result));
  return result.options;
}

function errors(...args: string[]): readonly string[] {
  const result = parseArguments(args);
  return 'errors' in result ? result.errors : [];
}

test('every option has its default if only the required options are given', () => {
  expect(parsed()).toEqual(DEFAULTS);
});

test('every default is within its bounds, and the defaults are consistent with each other', () => {
  for (const key of OPTION_KEYS) {
    const row = optionRow(key);
    if (row.default === undefined) continue;
    expect([key, row.parse(row.print(row.default))]).toEqual([key, { value: row.default }]);
  }
  expect(checkTogether(DEFAULTS)).toEqual([]);
});

test('option names are kebab case and unique', () => {
  expect(kebabCase('maxBatchBytes')).toBe('max-batch-bytes');
  for (const key of OPTION_KEYS) {
    expect(optionName(key)).toMatch(/^[a-z][a-z0-9]*(-[a-z0-9]+)*$/);
    expect(optionKey(optionName(key))).toBe(key);
  }
});

test('both argument forms are parsed into typed values', () => {
  const options = parsed('--client-port', '7000', '--maxmemory=1gb', '--kind', 'log');
  expect(options.clientPort).toBe(7000);
  expect(options.maxmemory).toBe(1024 ** 3);
  expect(options.kind).toBe('log');
  expect(parsed('--zone=').zone).toBe('');
});

test('an error names the option, the value and the rule, and all errors are reported together', () => {
  expect(errors(...REQUIRED, '--client-port', '70000', '--kind', 'x')).toEqual([
    "--kind 'x' must be data or log",
    "--client-port '70000' must be a whole number, 1 to 65535, or 0: any free port",
  ]);
  expect(errors('--shard', '0001', '--cluster', 'shop', '--data-dir', '/d')).toEqual([
    '--member must be given',
  ]);
  expect(errors(...REQUIRED, '--nonsense', '5')).toEqual([
    '--nonsense is not an option (see --help)',
  ]);
  expect(errors(...REQUIRED, 'stray')).toEqual(['stray is not an option (see --help)']);
  expect(errors(...REQUIRED, '--kind', 'log', '--kind', 'data')).toEqual(['--kind is given twice']);
  expect(errors(...REQUIRED, '--kind')).toEqual(['--kind needs a value']);
  expect(errors(...REQUIRED, '--maxmemory', '12parsecs')[0]).toMatch(/must be bytes such as/);
});

test('conflicting options are rejected with an error that names both', () => {
  expect(errors(...REQUIRED, '--heartbeat-ms', '200')).toEqual([
    '--heartbeat-ms 200 must be at most a quarter of --election-timeout-ms 400',
  ]);
  expect(errors(...REQUIRED, '--client-auth', 'required')).toEqual([
    '--client-auth required needs --client-tls-dir',
  ]);
  expect(errors(...REQUIRED, '--reads', 'log', '--durability', 'async')).toEqual([
    '--reads log needs --durability sync',
  ]);
});

test('byte sizes accept Redis and Kubernetes suffixes', () => {
  const cases = { '1': 1, '1k': 1000, '1kb': 1024, '1Ki': 1024, '2MB': 2 * 1024 ** 2, '1g': 1e9 };
  for (const [text, bytes] of Object.entries(cases))
    expect([text, parseBytes(text)]).toEqual([text, bytes]);
  for (const text of ['', '-1', '1.5mb', 'mb', '1tb', '1 mb']) {
    expect([text, parseBytes(text)]).toEqual([text, Number.NaN]);
  }
  for (const bytes of [0, 5, 1024, 1536, 4 * 1024 ** 2, 1024 ** 3, 1000]) {
    expect(parseBytes(printBytes(bytes))).toBe(bytes);
  }
});

test('--help shows every option with its bounds and default', () => {
  expect(parseArguments(['--help'])).toEqual({ help: true });
  const help = renderHelp();
  for (const key of OPTION_KEYS) expect(help).toContain(`--${optionName(key)} <`);
  expect(help).toContain('--election-timeout-ms <ms>  (50 to 60000; default 400)');
});

test("parameters are the options of scope cluster, under MemoryDB's names and defaults", () => {
  const names = PARAMETER_KEYS.map((key) => optionName(key));
  expect(names).toContain('maxmemory-policy');
  expect(names).toContain('timeout');
  expect(names).toContain('proto-max-bulk-len');
  expect(names).not.toContain('election-timeout-ms');
  expect(printParameters(DEFAULTS).get('hash-max-listpack-entries')).toBe('512');
});

test('only known, valid parameters reach the members, and the others are reported as inactive', () => {
  const given = {
    'zset-max-listpack-entries': '5',
    'acllog-max-len': '5',
    'hash-max-listpack-value': 'x',
    nosuch: '1',
  };
  expect(Object.entries(effectiveParameters(given))).toEqual([
    ['acllog-max-len', '5'],
    ['zset-max-listpack-entries', '5'],
  ]);
  expect(inactiveParameters(given)).toEqual([
    'parameters.hash-max-listpack-value',
    'parameters.nosuch',
  ]);
});

test('an unknown, process-scoped or out-of-range parameter is rejected with its rule', () => {
  expect(checkParameters({ timeout: '300', 'maxmemory-policy': 'allkeys-lru' })).toEqual([]);
  expect(checkParameters({ timeout: '5', x: '1', 'client-port': '7000' })).toEqual([
    "timeout '5' must be a whole number, 20 to 1000000000, or 0: never",
    'x is not a parameter',
    'client-port is not a parameter',
  ]);
});

test('parameters override options, and unknown or invalid parameters are ignored', () => {
  const options = withParameters(DEFAULTS, {
    timeout: '300',
    'maxmemory-policy': 'of-the-future',
    'client-port': '1',
    unknown: 'x',
  });
  expect(options).toEqual({ ...DEFAULTS, idleTimeoutSeconds: 300 });
});

test('docs/reference/options.md matches the option table (node src/protocol/config/generate.ts)', () => {
  const path = join(import.meta.dirname, '../../../docs/reference/options.md');
  expect(readFileSync(path, 'utf8')).toBe(renderOptions());
});
