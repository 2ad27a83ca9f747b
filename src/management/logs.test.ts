import { expect, onTestFinished, test, vi } from 'vitest';
import { KubeClient } from '#kube/client.ts';
import { FakeApiServer } from '#kube/testing/fake-api-server.ts';
import { followLogs } from './logs.ts';

test('followLogs delivers lines and stream errors to its callbacks until it is aborted', async () => {
  const server = new FakeApiServer();
  await server.start();
  const client = new KubeClient({ config: server.config(), userAgent: 'test' });
  onTestFinished(async () => {
    client.close();
    await server.stop();
  });
  server.fault = ({ path }, response) => {
    if (path.includes('/denied/')) response.writeHead(401).end('{}');
    else response.writeHead(200).write('first\nsecond\n');
    return 'handled';
  };
  const pods = new Map(
    ['running', 'denied'].map((name) => [
      name,
      { apiVersion: 'v1', kind: 'Pod', metadata: { name } },
    ]),
  );
  const lines: string[] = [];
  const errors: string[] = [];
  const abort = new AbortController();
  const following = followLogs({ client, namespace: 'app', fieldManager: 'test' }, pods, {
    tail: 7,
    signal: abort.signal,
    onLine: ({ member, raw }) => lines.push(`${member}: ${raw}`),
    onError: (message) => errors.push(message),
  });
  await vi.waitUntil(() => lines.length >= 2 && errors.length > 0, { timeout: 20_000 });
  abort.abort();
  await following;
  expect(lines).toEqual(['running: first', 'running: second']);
  expect(errors).toEqual([expect.stringMatching(/^denied: Kubernetes authentication failed/)]);
  expect(server.requests[0].query.get('tailLines')).toBe('7');
}, 30_000);
