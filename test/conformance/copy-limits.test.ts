/** Copies between real servers that report few counters or have a low size limit. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type Endpoint, urlEndpoint } from '#clients/redis/endpoint.ts';
import { copyEndpoints, type CopyOptions, type CopyResult } from '#copy/copy.ts';
import { startStandalone } from './redis-server.ts';

vi.setConfig({ testTimeout: 120_000 });

const COMPLETE = { isComplete: true, examples: [], disturbances: [] };
const WITHOUT_STATISTICS = ['server', 'replication', 'keyspace', 'stats', 'persistence'];
const MIB = 2 ** 20;

interface Side {
  readonly admin: Redis;
  readonly endpoint: Endpoint;
}

/** Returns the port of a proxy that answers `INFO all` with only these sections. */
async function withSections(port: number, sections: readonly string[]): Promise<number> {
  const encode = (...words: string[]): string =>
    `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
  const server = createServer({ noDelay: true }, (client) => {
    const upstream = connect({ port, host: '127.0.0.1', noDelay: true });
    for (const socket of [client, upstream]) socket.on('error', () => client.destroy());
    client.on('close', () => upstream.destroy());
    upstream.pipe(client);
    client.on('data', (chunk: Buffer) => {
      const text = chunk.toString('latin1');
      upstream.write(text.replace(encode('INFO', 'all'), encode('INFO', ...sections)), 'latin1');
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

async function start(sections = ['all']): Promise<Side> {
  const server = await startStandalone('redis-server');
  const admin = new Redis(server.port, '127.0.0.1');
  onTestFinished(async () => {
    admin.disconnect();
    await server.stop();
  });
  await admin.call('ACL', ...'SETUSER app on >secret ~* &* +@all -config'.split(' '));
  const url = `redis://app@127.0.0.1:${await withSections(server.port, sections)}`;
  return { admin, endpoint: urlEndpoint(url, { password: 'secret' }) };
}

/** Returns a function that runs a copy. All its runs share a state file. */
function copier(
  source: Side,
  target: Side,
): (options?: Partial<CopyOptions>) => Promise<CopyResult> {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-copy-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return (options) =>
    copyEndpoints(source.endpoint, target.endpoint, {
      stateFile: join(folder, 'state'),
      parallel: 8,
      existing: 'refuse',
      onProgress: () => {},
      onWarning: () => {},
      untilWritesStop: async () => {},
      ...options,
    });
}

test.each([
  ['source', ['SET a 2']],
  ['source', ['SET a 2', 'SAVE']],
  ['target', ['SET a 2']],
  ['target', ['FLUSHALL']],
] as const)('a %s without command statistics fails the copy after %j', async (side, commands) => {
  const sides = {
    source: await start(WITHOUT_STATISTICS),
    target: await start(WITHOUT_STATISTICS),
  };
  const copy = copier(sides.source, sides.target);
  await sides.source.admin.set('a', '1');
  // The key has been compared at this point.
  const onProgress = (line: string): void => {
    if (!line.startsWith('compared')) return;
    for (const [name, ...args] of commands.map((command) => command.split(' ')))
      void sides[side].admin.call(name, ...args);
  };
  expect(await copy({ onProgress })).toMatchObject({
    isComplete: false,
    disturbances: [expect.stringContaining(`the ${side} received writes or saved`)],
  });

  // The source sends no notifications, so the final comparison must copy this write.
  const untilWritesStop = async (): Promise<void> => {
    await sides.source.admin.set('a', '3');
  };
  expect(await copy({ existing: 'mirror', untilWritesStop })).toMatchObject(COMPLETE);
  expect(await sides.target.admin.get('a')).toBe('3');
});

test('a source without any counter of writes is refused before a key is copied', async () => {
  const [source, target] = [await start(['server', 'stats']), await start()];
  await source.admin.set('a', '1');
  await expect(copier(source, target)()).rejects.toThrow('could go unnoticed');
  expect(await target.admin.dbsize()).toBe(0);
});

test('values above proto-max-bulk-len are named, and are copied after the limit is raised', async () => {
  const [source, target] = [await start(), await start()];
  const copy = copier(source, target);
  await target.admin.config('SET', 'proto-max-bulk-len', 2 * MIB);
  // The payloads of these two values exceed the limit, but their pieces do not.
  await source.admin.set('fits', randomBytes(2 * MIB));
  await source.admin.rpush('pieces', randomBytes(2 * MIB), randomBytes(MIB));
  await source.admin.set('string', randomBytes(2 * MIB + 1));
  await source.admin.hset('hash', 'f', randomBytes(3 * MIB));
  const warnings: string[] = [];
  expect(await copy({ onWarning: (message) => void warnings.push(message) })).toMatchObject({
    isComplete: false,
    missing: 2,
    different: 0,
  });
  expect(warnings.filter((message) => message.startsWith('cannot copy')).sort()).toEqual([
    expect.stringMatching(/key "hash".* 3145728 bytes, and proto-max-bulk-len is 2097152/),
    expect.stringMatching(/key "string".* 2097153 bytes, and proto-max-bulk-len is 2097152/),
  ]);
  await target.admin.config('SET', 'proto-max-bulk-len', 3 * MIB);
  expect(await copy()).toMatchObject(COMPLETE);
  expect(await target.admin.call('DEBUG', 'DIGEST')).toBe(
    await source.admin.call('DEBUG', 'DIGEST'),
  );
});
