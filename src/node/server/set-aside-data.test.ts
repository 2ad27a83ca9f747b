import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pino } from 'pino';
import { expect, onTestFinished, test } from 'vitest';
import { SetAsideData } from './set-aside-data.ts';

const MIB = 1 << 20;

/** Returns a volume with a log and the data of two removed members, of which `b` is older. */
function volume(): string {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-set-aside-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [at, name] of ['removed-b', 'removed-a', 'log'].entries()) {
    mkdirSync(join(folder, name, 'log'), { recursive: true });
    writeFileSync(join(folder, name, 'log', 'segment'), randomBytes(MIB));
    utimesSync(join(folder, name), at, at);
  }
  return folder;
}

test('the data of removed members stays until the member needs the space, and the oldest goes first', async () => {
  const folder = volume();
  const data = new SetAsideData(pino({ enabled: false }));
  data.open(folder, MIB, MIB);
  await data.check(3 * MIB);
  expect(readdirSync(folder).sort()).toEqual(['log', 'removed-a', 'removed-b']);
  await data.check(MIB);
  expect(readdirSync(folder).sort()).toEqual(['log', 'removed-a']);
  await data.check(0);
  await data.check(-MIB);
  expect(readdirSync(folder)).toEqual(['log']);
});

test('a member on a full volume deletes only as much as it needs to open its log', () => {
  const folder = volume();
  new SetAsideData(pino({ enabled: false })).open(folder, 0, MIB / 2);
  expect(readdirSync(folder).sort()).toEqual(['log', 'removed-a']);
});
