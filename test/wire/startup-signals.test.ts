/** Tests that SIGTERM ends a program that is still starting, so that its pod does not last for the grace period. */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { clusterForTests } from './cluster.ts';

const manifest = {
  apiVersion: 'holdfast.dev/v1alpha1',
  kind: 'MemoryCluster',
  metadata: { name: 'starting' },
  spec: { numReplicasPerShard: 0, tlsEnabled: false },
};
/** The signals that have ended the member's processes. */
const signals: (string | null)[] = [];
const cluster = clusterForTests(
  JSON.stringify(manifest),
  {},
  {
    onEvent: (event) => {
      if (event.type === 'exited') signals.push(event.signal);
    },
  },
);

const AS_PID_1 = ['--pid', '--fork', '--kill-child'];
const canRunInit = spawnSync('unshare', [...AS_PID_1, 'tini', '--version']).status === 0;

function isListening(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1');
  return once(socket, 'connect')
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy());
}

test('SIGTERM ends a member while opening its log blocks the thread', async () => {
  const [{ name, ports, logFile }] = cluster.members();
  const start = await cluster.halt(name);
  // Writing to a named pipe blocks, like the verification of a long log.
  const pipe = join(dirname(logFile), 'data', 'log', 'log-lock-holder');
  rmSync(pipe);
  execFileSync('mkfifo', [pipe]);
  onTestFinished(() => {
    rmSync(pipe);
    cluster.kill(name, 'SIGKILL');
  });
  start();
  // The member opens its log directly after its admin port.
  await expect.poll(() => isListening(ports.admin), { timeout: 20_000 }).toBe(true);
  cluster.kill(name, 'SIGTERM');
  await expect.poll(() => signals, { timeout: 10_000 }).toEqual(['SIGKILL', 'SIGTERM']);
}, 60_000);

test.runIf(canRunInit)(
  "SIGTERM ends a program that has no handler yet, if the image's entry point is PID 1",
  async () => {
    const dockerfile = readFileSync(join(import.meta.dirname, '../../Dockerfile'), 'utf8');
    const [, words = ''] = /^ENTRYPOINT (.+)$/m.exec(dockerfile) ?? [];
    const entryPoint = JSON.parse(words) as string[];
    const loading = "console.log('loading'); setInterval(() => {}, 1000)";
    const container = spawn('unshare', [...AS_PID_1, ...entryPoint, '--eval', loading]);
    onTestFinished(() => void container.kill('SIGKILL'));
    await once(container.stdout, 'data');
    const { pid } = container;
    process.kill(Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'), 10));
    await expect.poll(() => container.exitCode, { timeout: 10_000 }).toBe(143);
  },
  30_000,
);
