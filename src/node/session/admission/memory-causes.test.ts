/** Tests that a refusal for memory names its cause and is counted by it (rule M5 in docs/internals/sessions.md). */
import { expect, test, vi } from 'vitest';
import { TestHost } from '#node/session/testing/host.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { causeOf } from '#protocol/resp/memory-causes.ts';
import { MemoryTierFile } from '#storage/keyspace/testing/memory-file.ts';

const MIB = 1 << 20;

function hostWith(maxmemoryBytes: number) {
  const host = new TestHost();
  const client = host.connect();
  client.send('SETRANGE', 'data', MIB, 'x');
  host.serving.settings.maxmemoryBytes = maxmemoryBytes;
  return { host, client, counts: () => Object.fromEntries(host.serving.statistics.refusals) };
}

test("above maxmemory, a write gets Redis' error, which counts once however it is wrapped", () => {
  const { client, counts } = hostWith(MIB);
  expect(client.send('SET', 'k', 'v')).toBe(`-${ERRORS.outOfMemory}\r\n`);
  expect(counts()).toEqual({ maxmemory: 1 });
  client.send('MULTI');
  client.send('SET', 'k', 'v');
  expect(client.send('EXEC')).toMatch(/^-EXECABORT/);
  client.send('INCR', 'data', 'surplus');
  expect(counts()).toEqual({ maxmemory: 2 });
  client.send('CONFIG', 'RESETSTAT');
  expect(counts()).toEqual({});
});

test.each([
  ['client_memory', 800, 200, 200],
  ['fragmentation', 200, 800, 200],
  ['capture_reserve', 200, 200, 800],
])('below maxmemory, %s is named if it takes most of the rest', (cause, ...kibibytes) => {
  const { host, client, counts } = hostWith(2 * MIB);
  const [borrowed, stranded, reserved] = kibibytes.map((one) => one << 10);
  vi.spyOn(host.serving.clientMemory, 'borrowedBytes', 'get').mockReturnValue(borrowed);
  vi.spyOn(host.keyspace, 'strandedBytes', 'get').mockReturnValue(stranded);
  vi.spyOn(host.keyspace.captures, 'unusedBytes', 'get').mockReturnValue(reserved);
  expect(client.send('SET', 'k', 'v')).toMatch(new RegExp(`^-OOM .*\\(cause: ${cause}\\)\r\n$`));
  expect(counts()).toEqual({ [cause]: 1 });
  expect(client.send('INFO', 'memory')).toContain(`mem_write_limit:${(2048 - 1200) << 10}\r\n`);
});

test('a full disk and a reply above its limit are counted by their causes', () => {
  const { host, client, counts } = hostWith(0);
  expect(client.send('INFO', 'memory')).toContain('mem_write_limit:0\r\n');
  host.runOutOf('disk');
  expect(client.send('SET', 'k', 'v')).toMatch(/^-OOM/);
  host.limits = { ...host.limits, replyBytes: 1000 };
  expect(client.send('DUMP', 'data')).toMatch(/^-ERR/);
  expect(counts()).toEqual({ disk_full: 1, reply_size: 1 });
});

test('data that cannot spill is refused at the resident limit, far below maxmemory', () => {
  const tier = { file: new MemoryTierFile(), residentBytes: MIB };
  const host = new TestHost(undefined, undefined, tier);
  Object.assign(host.serving.settings, { maxmemoryBytes: 64 * MIB, residentLimitBytes: MIB });
  const client = host.connect();
  let reply = '';
  for (let i = 0; i < 20_000 && !reply.startsWith('-'); i++) {
    reply = client.send('SET', i, 'x'.repeat(100));
    for (let turns = 0; turns < 100 && reply === ''; turns++) {
      host.turn();
      reply = client.connection.take();
    }
  }
  expect(causeOf(reply)).toBe('resident_limit');
});

test('an error of a script cannot invent a cause', () => {
  expect(causeOf('OOM no (cause: other)')).toBeUndefined();
  expect(causeOf(`${ERRORS.diskFull} script: abc, on @user_script:1.`)).toBe('disk_full');
});
