/** Runs the gateway in `holdfast local --aws`: plain HTTP on loopback, with one access key that survives restarts. */
import { createHmac, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { destination, pino } from 'pino';
import type { BackupLocation } from '#api/backups.ts';
import type { ObjectStore } from '#kube/store.ts';
import { ManagementError } from '#management/errors.ts';
import { type Caller, GATEWAY_AUDIENCE } from './auth/identity.ts';
import type { Address, Backend } from './backend.ts';
import { Dispatcher } from './dispatcher.ts';
import { SERVER_OPTIONS, serve } from './server.ts';

export { GATEWAY_AUDIENCE };

/** The part of the local control plane that the gateway uses. */
export interface LocalPlane {
  readonly store: ObjectStore;
  readonly backups: BackupLocation;
  metricsAddress(cluster: string, member: string): Address | null;
  verifyToken(token: string, audience: string): string | null;
}

export interface LocalGatewayOptions {
  readonly plane: LocalPlane;
  /** The folder for the key and the audit log. */
  readonly directory: string;
  /** 0 selects a free port. */
  readonly port: number;
}

export interface LocalGateway {
  /** The variables that point AWS tools at the gateway. */
  readonly environment: Readonly<Record<string, string>>;
  close(): Promise<void>;
}

const CALLER: Caller = { namespace: 'default', serviceAccount: 'local' };
const ACCESS_KEY_ID = 'HOLDFASTLOCALMODEKEY';
const REGION = 'us-east-1';
const REQUESTS_PER_SECOND = 200;

export async function startLocalGateway(options: LocalGatewayOptions): Promise<LocalGateway> {
  const { plane, directory, port } = options;
  const rootKey = loadKey(directory);
  const derive = (use: string): string => createHmac('sha256', rootKey).update(use).digest('hex');
  const secret = derive('access key');
  const backend: Backend = {
    tables: null,
    backups: plane.backups,
    reclaimPolicy: 'Delete',
    storeFor: () => plane.store,
    listEvents: async ({ namespace }) => (await plane.store.list('Event', namespace)).items,
    accessKey: (id) => (id === ACCESS_KEY_ID ? { secret, caller: CALLER } : null),
    sessionSecret: () => derive('sessions'),
    reviewToken: (token) => Promise.resolve(plane.verifyToken(token, GATEWAY_AUDIENCE)),
    clientHost: () => null,
    metricsAddress: (_namespace, cluster, member) => plane.metricsAddress(cluster, member),
  };
  const server = createServer(SERVER_OPTIONS);
  await once(server.listen(port, '127.0.0.1'), 'listening');
  const file = destination({ dest: join(directory, 'gateway.log'), sync: true, mode: 0o600 });
  const log = pino({ base: null }, file);
  serve(server, new Dispatcher({ backend, log, requestsPerSecond: REQUESTS_PER_SECOND }));
  return {
    environment: {
      AWS_ENDPOINT_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
      AWS_ACCESS_KEY_ID: ACCESS_KEY_ID,
      AWS_SECRET_ACCESS_KEY: secret,
      // Overrides a token for real AWS that the shell may hold.
      AWS_SESSION_TOKEN: '',
      AWS_REGION: REGION,
      AWS_DEFAULT_REGION: REGION,
      AWS_EC2_METADATA_DISABLED: 'true',
    },
    async close(): Promise<void> {
      const closed = once(server.close(), 'close');
      server.closeAllConnections();
      await closed;
    },
  };
}

function loadKey(directory: string): string {
  const path = join(directory, 'gateway.key');
  if (!existsSync(path)) {
    mkdirSync(directory, { recursive: true });
    writeFileSync(`${path}.new`, randomBytes(32).toString('hex'), { mode: 0o600, flush: true });
    renameSync(`${path}.new`, path);
  }
  const key = readFileSync(path, 'utf8').trim();
  if (/^[0-9a-f]{64}$/.test(key)) return key;
  throw new ManagementError('failed', `${path} is damaged: delete it to get a new access key`);
}
