/** Tests the key lists of `holdfast top` against a fake API server, whose port-forwards lead to test hosts. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { WebSocketServer } from 'ws';
import { top } from '#cli/commands/top.ts';
import { CLUSTERS, Kubernetes } from '#cli/testing/kubernetes.ts';
import { CommandIndex } from '#engine/commands/command-index.ts';
import { admittedCommands } from '#engine/commands/table.ts';
import { APP_USER, OPEN_USER, TestHost } from '#node/session/testing/host.ts';

const ESCAPING_KEY = 'app:\x1b[2J\n';

/** Every member has two keys, and reads both after each request. */
function serveMembers(kubernetes: Kubernetes): void {
  const commands = new CommandIndex(admittedCommands(false, '7.3'));
  const server = new WebSocketServer({
    noServer: true,
    handleProtocols: () => 'v4.channel.k8s.io',
  });
  const hosts = new Map<string | undefined, TestHost>();
  kubernetes.server.onUpgrade((request, stream, head) => {
    const host = hosts.get(request.url) ?? new TestHost([OPEN_USER, APP_USER], commands);
    hosts.set(request.url, host);
    // Commands take no time by the host's own clock.
    vi.spyOn(host.clock, 'monotonicMs').mockImplementation(() => performance.now());
    const [client, application] = [host.connect(), host.connect()];
    const keys = [ESCAPING_KEY, 'secret'];
    for (const key of keys) application.send('SET', key, 'v'.repeat(1000));
    server.handleUpgrade(request, stream, head, (socket) => {
      for (const channel of [0, 1]) socket.send(Buffer.of(channel, 0xeb, 0x18));
      socket.on('message', (bytes: Buffer) => {
        client.raw(bytes.subarray(1));
        socket.send(Buffer.from(`\0${client.connection.take()}`, 'latin1'));
        for (const key of keys) application.send('GET', key);
      });
    });
  });
}

test('top lists the hot and large keys that the user may read, with escaped names', async () => {
  const kubernetes = new Kubernetes();
  await kubernetes.start();
  onTestFinished(() => kubernetes.stop());
  const cluster = kubernetes.putCluster({ spec: { tlsEnabled: false } });
  const spec = Object.assign({}, cluster.spec, { aclName: 'staff' });
  kubernetes.server.put(CLUSTERS, { ...cluster, spec });
  kubernetes.metrics.set('shop-0001-001-0', 'holdfast_role{role="primary"} 1');
  serveMembers(kubernetes);
  const file = join(kubernetes.folder, 'password');
  writeFileSync(file, 'secret\n');
  const login = { user: 'app', 'password-file': file };
  const { stdout, stderr } = await kubernetes.run(top, ['shop'], {
    ...login,
    'hot-keys': true,
    'large-keys': true,
  });
  expect(stderr).toBe('');
  for (const heading of ['CPU', 'NETWORK', 'MEMORY'])
    expect(stdout).toMatch(
      new RegExp(String.raw`^${heading} +SHARD +KEY\n.* 0001 +"app:\\x1b\[2J\\n"$`, 'm'),
    );
  expect(stdout).not.toContain('secret');
  expect(stdout).toContain('Measured only 1 key');
}, 60_000);
