/**
 * The entry point of the gateway's Deployment. It serves HTTPS, reloads its Secrets, and finishes the running calls on
 * SIGTERM. It stays ready while the API server is down, so that clients get a 503 with the reason.
 */
import { createServer } from 'node:https';
import { isDeepStrictEqual, parseArgs } from 'node:util';
import { pino } from 'pino';
import { parseDefaultLocation } from '#api/default-location.ts';
import { describeErrors } from '#api/schema/parse.ts';
import { errorMessage } from '#kube/errors.ts';
import { inClusterAccess, SERVICE_ACCOUNT_DIRECTORY } from '#kube/in-cluster.ts';
import { readSecrets } from './auth/mounted-secrets.ts';
import type { ChartTables } from './backend.ts';
import { Dispatcher } from './dispatcher.ts';
import { kubernetesBackend } from './kubernetes.ts';
import { SERVER_OPTIONS, serve } from './server.ts';

const RELOAD_INTERVAL_MS = 5000;
/** The time that Kubernetes gets to remove a stopping pod from its Service. */
const DRAIN_MS = 3000;

const { values } = parseArgs({
  options: {
    port: { type: 'string', default: '8443' },
    host: { type: 'string' },
    secrets: { type: 'string', default: '/etc/holdfast' },
    'service-account': { type: 'string', default: SERVICE_ACCOUNT_DIRECTORY },
    'cluster-domain': { type: 'string', default: 'cluster.local' },
    tables: { type: 'string', default: '{"nodeTypes":{},"subnets":{},"securityGroupIds":[]}' },
    backups: { type: 'string', default: '{}' },
    'reclaim-policy': { type: 'string', default: 'Delete' },
    'requests-per-second': { type: 'string', default: '20' },
    'log-level': { type: 'string', default: 'info' },
  },
});
const log = pino({ level: values['log-level'], base: null });

try {
  start();
} catch (error) {
  log.fatal({ error: errorMessage(error) }, 'the gateway cannot start');
  process.exitCode = 2;
}

function start(): void {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port = '443' } = process.env;
  if (host === undefined) throw new Error('KUBERNETES_SERVICE_HOST is not set');
  const backups = parseDefaultLocation(JSON.parse(values.backups));
  if (!backups.ok) throw new Error(`invalid --backups: ${describeErrors(backups.errors)}`);
  const requestsPerSecond = Number(values['requests-per-second']);
  if (!(requestsPerSecond >= 1)) throw new Error('--requests-per-second must be at least 1');
  let secrets = readSecrets(values.secrets);
  for (const warning of secrets.warnings) log.warn(warning);
  const backend = kubernetesBackend({
    config: inClusterAccess(host, port, values['service-account']),
    clusterDomain: values['cluster-domain'],
    tables: JSON.parse(values.tables) as ChartTables,
    backups: backups.value,
    reclaimPolicy: values['reclaim-policy'] === 'Delete' ? 'Delete' : 'Retain',
    accessKey: (id) => secrets.accessKeys.get(id) ?? null,
    sessionSecret: () => secrets.sessionSecret,
  });
  const server = createServer({ ...SERVER_OPTIONS, ...secrets.tls, handshakeTimeout: 10_000 });
  serve(server, new Dispatcher({ backend, log, requestsPerSecond }));
  server.listen(Number(values.port), values.host, () =>
    log.info({ address: server.address() }, 'listening'),
  );
  setInterval(() => {
    try {
      const previous = secrets;
      secrets = readSecrets(values.secrets);
      if (isDeepStrictEqual(previous, secrets)) return;
      for (const warning of secrets.warnings) log.warn(warning);
      server.setSecureContext(secrets.tls);
      log.info({ accessKeys: secrets.accessKeys.size }, 'Secrets reloaded');
    } catch (error) {
      log.error({ error: errorMessage(error) }, 'reloading the Secrets failed');
    }
  }, RELOAD_INTERVAL_MS);
  process.once('SIGTERM', () => setTimeout(() => server.close(() => process.exit(0)), DRAIN_MS));
}
