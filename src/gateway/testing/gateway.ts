/** A test fixture: the gateway on a loopback port, over a file store without controllers, with real SDK clients. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MemoryDB } from '@aws-sdk/client-memorydb';
import { pino } from 'pino';
import { onTestFinished } from 'vitest';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import type { Backend } from '#gateway/backend.ts';
import { Dispatcher } from '#gateway/dispatcher.ts';
import { SERVER_OPTIONS, serve } from '#gateway/server.ts';
import { FileStore } from '#local/control-plane/file-store.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import { NOW, serving } from '#operator/controllers/memorycluster/testing/observations.ts';

export const SHOP = { ClusterName: 'shop', NodeType: 'small', ACLName: 'open-access' };
export const CALLER = { namespace: 'default', serviceAccount: 'deployer' };

/** Listens until the test ends, and returns the port. */
export async function listen(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

export async function startGateway(overrides: Partial<Backend> = {}, requestsPerSecond = 1000) {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-gateway-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const store = new FileStore(folder);
  const backend: Backend = {
    tables: {
      nodeTypes: { small: { cpu: '1', memory: '512Mi' }, large: { cpu: '2', memory: '13Gi' } },
      subnets: { 'subnet-a': 'zone-a' },
      securityGroupIds: ['sg-shop'],
    },
    backups: { volumeClaim: { name: 'backups', path: '' }, encryption: { secretName: '' } },
    reclaimPolicy: 'Delete',
    storeFor: () => store,
    listEvents: async () => (await store.list('Event', 'default')).items,
    accessKey: (id) => (id === 'KEY' ? { secret: 'secret', caller: CALLER } : null),
    sessionSecret: () => 'session secret',
    reviewToken: async (token) =>
      token === 'valid' ? 'system:serviceaccount:default:deployer' : null,
    clientHost: (_namespace, member) => member,
    metricsAddress: () => null,
    ...overrides,
  };
  const lines: string[] = [];
  const log = pino({ base: null }, { write: (line) => void lines.push(line) });
  const clock = { nowMs: Date.now() };
  const server = createServer(SERVER_OPTIONS);
  serve(server, new Dispatcher({ backend, log, requestsPerSecond, nowMs: () => clock.nowMs }));
  const config = {
    endpoint: `http://127.0.0.1:${await listen(server)}`,
    region: 'us-east-1',
    credentials: { accessKeyId: 'KEY', secretAccessKey: 'secret' },
    defaultsMode: 'standard' as const,
    maxAttempts: 1,
  };
  /** Gives `shop` the status that the operator computes for a healthy cluster, with `change` applied. */
  const reconcile = async (change: Partial<MemoryClusterStatus> = {}): Promise<void> => {
    const cluster = await store.get('MemoryCluster', 'default', 'shop');
    const { status } = plan(serving({ generation: cluster.metadata.generation ?? 1 }), NOW);
    store.writeStatus(cluster, { ...status, ...change });
  };
  return { store, lines, clock, config, reconcile, db: new MemoryDB(config) };
}

/** Returns the status, name and message of the call's error, or `ok`. */
export function outcome(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => 'ok',
    (error: Error & { $metadata?: { httpStatusCode: number } }) =>
      `${error.$metadata?.httpStatusCode} ${error.name}: ${error.message}`,
  );
}
