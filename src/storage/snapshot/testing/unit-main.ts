/**
 * The child process of address-units.test.ts. It loads the snapshot on stdin with its own address unit, changes the
 * keyspace at random, and prints the digests, the effects and a new snapshot as JSON.
 */
import { readFileSync } from 'node:fs';
import { Prng } from '#base/prng.ts';
import { UNIT_BYTES } from '#storage/data/address.ts';
import { RandomChanges } from '#storage/keyspace/testing/random-changes.ts';
import { fileOf, HEAD, load } from './file.ts';

const { driver } = load(readFileSync(0));
const { keyspace } = driver;
const loadedDigest = keyspace.digest();
keyspace.role = 'primary';
keyspace.recording = true;
const options = { keys: 60, elements: 200, drops: true };
const changes = new RandomChanges(driver, new Prng(UNIT_BYTES), options);
changes.adopt();
for (let step = 0; step < 1000; step++) changes.change();
const report = {
  unit: UNIT_BYTES,
  loadedDigest,
  digest: keyspace.digest(),
  effects: Buffer.from(driver.takeEffects()).toString('base64'),
  file: Buffer.from(fileOf(keyspace, { ...HEAD, formatLevel: 7 })).toString('base64'),
};
export type UnitReport = typeof report;
process.stdout.write(JSON.stringify(report));
