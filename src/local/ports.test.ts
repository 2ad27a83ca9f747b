import { execFileSync } from 'node:child_process';
import { createServer, type Server } from 'node:net';
import { afterEach, expect, test } from 'vitest';
import { addPorts, choosePorts, LOOPBACK, portsOf } from './ports.ts';

let servers: Server[] = [];

afterEach(async () => {
  for (const server of servers) await new Promise((resolve) => server.close(resolve));
  servers = [];
});

async function take(port: number): Promise<void> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(port, LOOPBACK, resolve));
  servers.push(server);
}

test('client ports are consecutive from the base port, and log members have none', async () => {
  const [{ client: base }] = await choosePorts(['data', 'data', 'data'], 0);
  const ports = await choosePorts(['data', 'log', 'data'], base);
  expect(ports.map(({ client }) => client)).toEqual([base, 0, base + 1]);
  const all = ports.flatMap((chosen) => Object.values(chosen));
  const used = all.filter((port) => port !== 0);
  expect(new Set(used).size).toBe(used.length);
});

test('all ports of a cluster form one range from the base port', async () => {
  const kinds = ['data', 'data', 'log'] as const;
  const [{ client: base }] = await choosePorts([...kinds, ...kinds], 0);
  const ports = portsOf(await choosePorts(kinds, base));
  expect(ports).toHaveLength(16);
  expect([ports[0], ports[15]]).toEqual([base, base + 15]);
});

test('a base port that is too high is an error that names the highest valid one', async () => {
  await expect(choosePorts(['data', 'log'], 65_530)).rejects.toMatchObject({
    code: 'NO_FREE_PORTS',
    message: expect.stringContaining('65526 at most'),
  });
});

test('a client port that is taken is an error that names it', async () => {
  const [{ client: base }] = await choosePorts(['data', 'data'], 0);
  await take(base + 1);
  await expect(choosePorts(['data', 'data'], base)).rejects.toMatchObject({
    code: 'PORT_TAKEN',
    port: base + 1,
    message: expect.stringMatching(/in use; choose others with --base-port \d+$/),
  });
});

test('any other port that is taken is skipped', async () => {
  const [{ client: base, peer }] = await choosePorts(['data'], 0);
  await take(peer);
  const [chosen] = await choosePorts(['data'], base);
  expect(chosen.client).toBe(base);
  expect(chosen.peer).toBeGreaterThan(peer);
});

test('two processes choose different ports before any member listens', async () => {
  const own = portsOf(await addPorts(['data'], [], [], 0));
  const script = `
    const { addPorts } = await import(${JSON.stringify(`${import.meta.dirname}/ports.ts`)});
    console.log(String((await addPorts(['data'], [], [], ${own[0]}))[0].client));`;
  const other = execFileSync(process.execPath, ['--input-type=module', '--eval', script]);
  expect(Number(other)).toBeGreaterThan(own[0]);
  expect(own).not.toContain(Number(other));
});
