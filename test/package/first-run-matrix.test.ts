/**
 * Runs the README's commands in fresh clones, with each supported Node and the npm that it ships. first-run.test.ts
 * covers Node 26, and install.test.ts installs the package and the Git URL with Node 18.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { freshClone, MINUTES, runQuickstart, runTests } from './first-run.ts';

const SLOW = { timeout: 25 * MINUTES };

test('with Node 18.0 and npm 8, setup compiles Lua and both commands pass', SLOW, async () => {
  const clone = await freshClone({ node: '18.0.0', npm: '8.6.0' });
  const output = await runQuickstart(clone);
  expect(output).toContain('Compiling lua.wasm');
  expect(output).not.toContain('Could not');
  expect(await runTests(clone)).not.toMatch(/needs \w+\.wasm/);
});

test.each([
  { node: '18.19.0', npm: '9.2.0' },
  { node: '20.19.5', npm: '10.8.2' },
  { node: '22.20.0', npm: '10.9.3' },
])('the quickstart runs with Node $node and npm $npm', SLOW, async (versions) => {
  const clone = await freshClone(versions);
  await clone.machine.cacheWasm();
  expect(await runQuickstart(clone)).not.toContain('Could not');
});

test('with Node 18.20 and npm 10, setup repairs a plain installation', SLOW, async () => {
  const clone = await freshClone({ node: '18.20.8', npm: '10.8.2' });
  await clone.machine.cacheWasm();
  await clone.machine.run(clone.folder, 'npm install');
  expect(await runQuickstart(clone)).not.toContain('Could not');
  // A later installation deletes the link to the project's Node again.
  await clone.machine.run(clone.folder, 'npm install && npm run setup');
  const versions = 'npm run --silent env -- sh -c "node --version && oxlint --version"';
  expect(await clone.machine.run(clone.folder, versions)).toMatch(/^v26\./);
});

test(
  'with Node 24.0 and no Lua sources, both commands pass and nothing is packaged',
  SLOW,
  async () => {
    let requests = 0;
    const server = createServer((request) => {
      requests++;
      request.socket.destroy();
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    const clone = await freshClone({ node: '24.0.0', npm: '11.3.0' });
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
  },
);
