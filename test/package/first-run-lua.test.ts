/** Runs the README's commands in fresh clones that must compile the Lua interpreter, or cannot get its sources. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { freshClone, MINUTES, runQuickstart, runTests } from './first-run.ts';

const SLOW = { timeout: 25 * MINUTES };

test('setup compiles Lua and both commands pass', SLOW, async () => {
  const clone = await freshClone();
  const output = await runQuickstart(clone);
  expect(output).toContain('Compiling lua.wasm');
  expect(output).not.toContain('Could not');
  expect(await runTests(clone)).not.toMatch(/needs \w+\.wasm/);
});

test('without Lua sources, both commands pass and nothing is packaged', SLOW, async () => {
  let requests = 0;
  const server = createServer((request) => {
    requests++;
    request.socket.destroy();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const clone = await freshClone();
  const { machine, folder } = clone;
  const { port } = server.address() as AddressInfo;
  machine.env['HOLDFAST_REDIS_SOURCE'] = `http://127.0.0.1:${port}/redis.tar.gz`;
  const direct =
    machine.env['npm_config_noproxy'] ?? machine.env['no_proxy'] ?? machine.env['NO_PROXY'];
  machine.env['npm_config_noproxy'] = direct ? `${direct},127.0.0.1` : '127.0.0.1';

  expect(await runQuickstart(clone)).toContain('Could not build lua.wasm');
  expect(await runTests(clone)).toMatch(/Skipped tests[^]*needs lua\.wasm/);
  expect(requests).toBe(1);
  await machine.run(folder, 'npm run setup');
  expect(requests).toBe(2);
  // A release runs the first command, and the Dockerfile runs the second.
  for (const line of ['npm pack', 'npm run build:programs']) {
    await expect(machine.run(folder, line)).rejects.toThrow('Could not build lua.wasm');
  }
});
