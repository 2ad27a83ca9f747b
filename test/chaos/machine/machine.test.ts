/** Checks that the faults are real, because a fault without an effect would let every run pass. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { takeLock } from '#node/log/lock.ts';
import { buildGoPrograms } from '../builds.ts';
import { Disk } from './disk.ts';
import { run } from './run.ts';
import { missingForChaos } from './tools.ts';

const BLOCK = 4096;

/** Two hosts each open a connection to the other. After the cut, each sends one byte on both connections. */
const PARTITION = `
import { fork, execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { admit, cut } from ${JSON.stringify(import.meta.resolve('./firewall.ts'))};
const hosts = [1, 2].map((number) => ({ gid: 60000 + number, ports: [7000 + number] }));
if (process.send) {
  const own = Number(process.argv[2]);
  const server = createServer().listen(hosts[own].ports[0], '127.0.0.1', () => process.send('listening'));
  const accepted = once(server, 'connection');
  await once(process, 'message');
  const sockets = [connect(hosts[1 - own].ports[0], '127.0.0.1'), ...(await accepted)];
  await (sockets[0].connecting && once(sockets[0], 'connect'));
  for (const socket of sockets) socket.on('data', () => process.send('received'));
  process.on('message', () => sockets.forEach((socket) => socket.write('x')));
  process.send('connected');
} else {
  execFileSync('ip', ['link', 'set', 'lo', 'up']);
  for (const { gid } of hosts) await admit(gid);
  const children = hosts.map(({ gid }, at) => fork(import.meta.filename, [at], { gid }));
  const replies = () => Promise.all(children.map((child) => once(child, 'message')));
  await replies();
  for (const child of children) child.send('connect');
  await replies();
  const heal = await cut([hosts]);
  const received = [0, 0];
  children.forEach((child, at) => child.on('message', () => received[at]++));
  for (const child of children) child.send('write');
  while (received[0] < 2) await once(children[0], 'message');
  const isDropped = () => /^\\[[1-9].*DROP/m.test(execFileSync('iptables-save', ['-c'], { encoding: 'utf8' }));
  while (!isDropped());
  console.log(received.join());
  await heal();
  while (received[1] < 2) await once(children[1], 'message');
  console.log(received.join());
  for (const child of children) child.kill();
}`;

describe.runIf(missingForChaos() === '')('the faults', { timeout: 120_000 }, () => {
  let folder: string;
  let disk: Disk;

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'holdfast-machine-'));
    disk = new Disk(join(folder, 'disk'), buildGoPrograms(folder).powerOff);
    await disk.create();
  }, 300_000);

  afterAll(async () => {
    await disk.destroy();
    rmSync(folder, { recursive: true });
  });

  test('a power loss keeps synced writes, and discards those in the page cache or the cache of the device', async () => {
    const pathOf = (name: string): string => join(disk.data, name);
    const names = ['dsync', 'direct', 'noatime'];
    for (const name of names)
      writeFileSync(pathOf(name), Buffer.alloc(BLOCK, 'o'), { flush: true });
    for (const flag of names) {
      const args = [
        `of=${pathOf(flag)}`,
        `bs=${BLOCK}`,
        'iflag=fullblock',
        `oflag=${flag}`,
        'conv=notrunc',
        'status=none',
      ];
      execFileSync('dd', args, { input: Buffer.alloc(BLOCK, 'n') });
    }
    await disk.losePower();
    expect(names.map((name) => readFileSync(pathOf(name), 'latin1')[0])).toEqual(['n', 'o', 'o']);
  });

  test('a full disk refuses writes until it is freed, which a power loss does not undo', async () => {
    const write = (): Promise<void> =>
      writeFile(join(disk.data, 'large'), Buffer.alloc(1 << 22), { flush: true });
    await disk.fill(0);
    await expect(write()).rejects.toThrow('ENOSPC');
    await run('sync', '--file-system', disk.data);
    await disk.free();
    await disk.losePower();
    await write();
  });

  test('the lock of a data folder works on a full disk', async () => {
    const file = join(disk.data, 'lock');
    takeLock(file)();
    await disk.fill(0);
    onTestFinished(() => disk.free());
    const write = writeFile(join(disk.data, 'rest'), Buffer.alloc(1 << 24), { flush: true });
    await expect(write).rejects.toThrow('ENOSPC');
    expect(() => takeLock(file)()).not.toThrow();
  });

  test('a stalled disk delays a sync', async () => {
    const stall = { isOver: false };
    const stalled = disk.stall(3000).then(() => (stall.isOver = true));
    let longestMs = 0;
    while (!stall.isOver) {
      const startMs = performance.now();
      await writeFile(join(disk.data, 'small'), 'x', { flush: true });
      longestMs = Math.max(longestMs, performance.now() - startMs);
    }
    await stalled;
    expect(longestMs).toBeGreaterThan(1500);
  });

  test('a cut drops one direction, whichever host opened the connection', async () => {
    const script = join(folder, 'partition.mjs');
    writeFileSync(script, PARTITION);
    expect(await run('unshare', '--net', process.execPath, script)).toBe('2,0\n2,2\n');
  });
});
