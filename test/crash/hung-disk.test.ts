/**
 * Hangs the disk of one member under load, by freezing its file system or by stalling its device, on both I/O paths.
 * Neither may block the member's command thread.
 */
import { execFileSync } from 'node:child_process';
import { setTimeout as delay } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { SEED } from '#base/testing/seeds.ts';
import { AVAILABLE_PATHS } from '#node/io/testing/paths.ts';
import { RawClient } from '../wire/raw-client.ts';
import { SmallDisk, whyNoSmallDisks } from './small-disk.ts';
import { SHARD, type Trial, trial, WRITTEN_WITHIN_MS } from './trial.ts';

const MIB = 1024 * 1024;
const DATA_MEMBERS = ['crash-0001-001', 'crash-0001-002'];
/** A reply that takes this long has waited for the disk, which hangs until the test releases it. */
const REPLY_WITHIN_MS = 20_000;

type Hang = (disk: SmallDisk) => () => void;

const HANGS: Readonly<Record<string, Hang>> = {
  'a frozen file system': ({ path }) => {
    execFileSync('fsfreeze', ['--freeze', path]);
    return () => void execFileSync('fsfreeze', ['--unfreeze', path]);
  },
  'a device that completes no write': (disk) => disk.stall(),
};

async function ask({ cluster }: Trial, name: string, ...commands: string[][]): Promise<string> {
  const port = cluster.members().find((member) => member.name === name)?.ports.client ?? 0;
  const client = await RawClient.open(port, null);
  const timer = setTimeout(() => client.socket.destroy(), REPLY_WITHIN_MS);
  try {
    let reply = '';
    for (const command of commands) reply = await client.call(...command);
    return reply;
  } finally {
    clearTimeout(timer);
    client.socket.destroy();
  }
}

async function hangBothRoles(trialled: Trial, hang: (name: string) => () => void): Promise<void> {
  const { cluster, load } = trialled;
  const primary = (await cluster.primaryOf(SHARD)) ?? '';
  const [replica] = DATA_MEMBERS.filter((name) => name !== primary);
  let release = hang(replica);
  try {
    for (const value of ['first', 'second', 'third']) {
      expect(await ask(trialled, primary, ['SET', 'probe', value])).toBe('+OK');
      await expect
        .poll(() => ask(trialled, replica, ['READONLY'], ['GET', 'probe']))
        .toContain(value);
      // The member's periodic work, such as measuring free space, must not block either.
      await delay(1000);
    }
  } finally {
    release();
  }
  await cluster.ready();
  release = hang(primary);
  try {
    await expect.poll(() => ask(trialled, replica, ['ROLE'])).toContain('master');
    expect(await ask(trialled, primary, ['PING'])).toBe('+PONG');
    await load.nextWrite(WRITTEN_WITHIN_MS);
  } finally {
    release();
  }
  await cluster.ready();
  expect(DATA_MEMBERS.map((name) => cluster.restartsOf(name))).toEqual([0, 0]);
}

describe.runIf(whyNoSmallDisks() === null).each(AVAILABLE_PATHS)('on the %s path', (ioPath) => {
  test.each(Object.keys(HANGS))(
    `with %s, a replica serves reads and a primary switches over (seed ${SEED})`,
    { timeout: 180_000 },
    async (kind) => {
      const disks = new Map<string, SmallDisk>();
      const report = await trial(
        {
          seed: SEED,
          nodeOptions: { ioPath, segmentBytes: 4 * MIB, diskReserveBytes: 4 * MIB },
          prepare: (dataOf) => {
            for (const name of DATA_MEMBERS) {
              disks.set(name, new SmallDisk(dataOf(name), 256 * MIB, { canStall: true }));
            }
          },
          stopped: () => disks.forEach((disk) => disk.unmount()),
        },
        async (trialled) => {
          const writes = ioPath === 'native' ? 'direct' : 'buffered';
          expect(await ask(trialled, DATA_MEMBERS[0], ['INFO', 'server'])).toContain(
            `holdfast_io_path:${ioPath}\r\nholdfast_log_writes:${writes}`,
          );
          await hangBothRoles(trialled, (name) => HANGS[kind](disks.get(name) as SmallDisk));
        },
      );
      expect(report.violations).toEqual([]);
    },
  );
});
