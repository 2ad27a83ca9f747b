/** Exchanges snapshots and effects with processes that have another address unit and use negative addresses. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { ADDRESS_UNIT_VARIABLE, parseAddressUnit } from '#protocol/config/address-unit.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { LARGE_TYPES, makeLarge } from '#storage/keyspace/testing/large-value.ts';
import { RandomChanges } from '#storage/keyspace/testing/random-changes.ts';
import { fileOf, HEAD, load } from './testing/file.ts';
import type { UnitReport } from './testing/unit-main.ts';

async function runWithUnit(unit: number, file: Uint8Array): Promise<UnitReport> {
  const env = { ...process.env, [ADDRESS_UNIT_VARIABLE]: String(unit), HIGH_ADDRESSES: '1' };
  const main = join(import.meta.dirname, 'testing/unit-main.ts');
  const running = promisify(execFile)(process.execPath, [main], { env, maxBuffer: Infinity });
  running.child.stdin?.end(file);
  return JSON.parse((await running).stdout) as UnitReport;
}

test.for([16, 32])(
  'a process with the %i-byte unit has the same data and digests',
  async (unit) => {
    const driver = new Driver('primary');
    const changes = new RandomChanges(driver, new Prng(1), {
      keys: 60,
      elements: 200,
      drops: false,
    });
    for (let step = 0; step < 500; step++) changes.change();
    for (const type of LARGE_TYPES) makeLarge(driver, `large ${type}`, type, 300);
    const file = fileOf(driver.keyspace, { ...HEAD, formatLevel: 7 });

    const report = await runWithUnit(unit, file);
    expect([report.unit, report.loadedDigest]).toEqual([unit, driver.keyspace.digest()]);
    const replica = load(file).driver;
    const effects = Buffer.from(report.effects, 'base64');
    replica.keyspace.apply(effects, 0, effects.length);
    const restored = load(Buffer.from(report.file, 'base64')).driver;
    expect(replica.keyspace.digest()).toBe(report.digest);
    expect(restored.keyspace.digest()).toBe(report.digest);
    expect(restored.describeAll().size).toBeGreaterThan(0);
  },
);

test('the unit is 8 bytes by default, and any value other than 8, 16 or 32 is refused', () => {
  expect([undefined, '', '8', '32'].map((text) => parseAddressUnit(text))).toEqual([8, 8, 8, 32]);
  expect(() => parseAddressUnit('64')).toThrow(
    'HOLDFAST_ADDRESS_UNIT must be 8, 16 or 32, not "64"',
  );
});
