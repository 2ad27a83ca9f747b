import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { startupProbe } from './startup-probe.ts';

/**
 * Runs the probe against a server that returns these statuses and then repeats the last one. 0 breaks the connection.
 */
async function probe(statuses: readonly number[], patienceSeconds: number) {
  let asked = 0;
  const server = createServer((_, response) => {
    const status = statuses[Math.min(asked++, statuses.length - 1)];
    if (status === 0) response.destroy();
    else response.writeHead(status).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { command } = startupProbe((server.address() as AddressInfo).port, patienceSeconds).exec;
  const child = spawn(process.execPath, command.slice(1));
  await once(child, 'exit');
  server.close();
  return { exitCode: child.exitCode, asked };
}

test('the probe waits for the port and for readiness, and no longer', async () => {
  expect(await probe([0, 503, 200], 60)).toEqual({ exitCode: 0, asked: 3 });
});

test('the probe passes for a process that responds but is unready, and fails for one that never responds', async () => {
  const ends = await Promise.all([probe([503], 3), probe([0], 1)]);
  expect(ends).toMatchObject([{ exitCode: 0 }, { exitCode: 1 }]);
});

test("the operator's Deployment in the chart uses the same probe", () => {
  const file = new URL('../../../charts/holdfast/templates/deployment.yaml', import.meta.url);
  expect(readFileSync(file, 'utf8').replaceAll(/\s+/g, ' ')).toContain(
    startupProbe(0).exec.command[2],
  );
});
