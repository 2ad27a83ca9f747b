/**
 * The operator's entry point. Parses arguments, sets up logging, and serves metrics and probes on one HTTP port. On
 * SIGTERM it drains its work and releases its Lease. If it loses leadership, it exits immediately with a non-zero code,
 * because another replica may be the leader.
 */
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { Server } from 'node:http';
import { hostname } from 'node:os';
import { parseArgs } from 'node:util';
import { pino } from 'pino';
import type { BackupLocation } from '#api/backups.ts';
import { parseDefaultLocation } from '#api/default-location.ts';
import { parseSecurityGroups, parseSubnets } from '#api/network-tables.ts';
import { describeErrors } from '#api/schema/parse.ts';
import { errorMessage } from '#kube/errors.ts';
import { isRecord } from '#kube/object.ts';
import { HoldfastOperator } from '#operator/controllers/holdfast-operator.ts';
import type { NodeTypes } from '#control/resources/memory.ts';
import { Metrics } from '#operator/runtime/metrics.ts';

/** The liveness probe fails if the API server has not responded for this long. */
const SILENT_MS = 600_000;

const { values } = parseArgs({
  options: {
    image: { type: 'string', default: '' },
    'watch-namespaces': { type: 'string', default: '' },
    'leader-election': { type: 'string', default: 'true' },
    'leader-election-namespace': { type: 'string', default: '' },
    'leader-election-name': { type: 'string', default: 'holdfast-operator' },
    'metrics-port': { type: 'string', default: '8080' },
    'cluster-domain': { type: 'string', default: 'cluster.local' },
    'node-types': { type: 'string', default: '{}' },
    subnets: { type: 'string', default: '{}' },
    'security-groups': { type: 'string', default: '{}' },
    'run-as-user': { type: 'string', default: '1000' },
    'gone-node-seconds': { type: 'string', default: '1800' },
    backups: { type: 'string', default: '{}' },
    'backup-egress': { type: 'string' },
    'token-issuer': { type: 'string', default: '' },
    'token-jwks-url': { type: 'string', default: '' },
    'token-jwks': { type: 'string' },
    'token-test-file': { type: 'string', default: '/var/run/secrets/holdfast/token' },
    'admission-policy': { type: 'boolean', default: false },
    'log-level': { type: 'string', default: 'info' },
    version: { type: 'boolean', default: false },
  },
});
if (values.version) {
  process.stdout.write(`${readVersion()}\n`);
  process.exit(0);
}

const log = pino({ level: values['log-level'], base: null });
const namespace = process.env['POD_NAMESPACE'] ?? '';
const identity = process.env['POD_NAME'] ?? `${hostname()}-${process.pid}`;
// Kubernetes expands $(NAME) itself. Outside Kubernetes, the variable may be unset.
const leaseNamespace = values['leader-election-namespace'] || namespace || 'default';
const metrics = new Metrics({ processMetrics: true });

const operator = new HoldfastOperator({
  log,
  metrics,
  instance: identity,
  namespaces: values['watch-namespaces'].split(',').filter((name) => name !== ''),
  backupEgress: egressRulesOf(values['backup-egress']),
  tokens: {
    issuer: values['token-issuer'],
    jwksUrl: values['token-jwks-url'],
    jwks: keySetOf(values['token-jwks']),
    testFile: values['token-test-file'],
  },
  operator: {
    image: values.image,
    version: readVersion(),
    clusterDomain: values['cluster-domain'],
    namespace,
    nodeTypes: JSON.parse(values['node-types']) as NodeTypes,
    subnets: tableOf('subnets', parseSubnets),
    securityGroups: tableOf('security-groups', parseSecurityGroups),
    userId: userIdOf(values['run-as-user']),
    goneNodeMs: secondsOf(values['gone-node-seconds']) * 1000,
    backups: locationOf(values.backups),
    hasAdmissionPolicy: values['admission-policy'],
  },
  election:
    values['leader-election'] === 'false'
      ? null
      : { namespace: leaseNamespace, name: values['leader-election-name'], identity },
  onLost: (reason) => {
    log.fatal({ reason }, 'leadership lost');
    process.exit(1);
  },
  onLeading: (leading) => metrics.set('is_leader', {}, leading ? 1 : 0),
  onRequest: (method, _path, status) => metrics.requested(method, status),
});

const server = serve(Number(values['metrics-port']));
let ending = false;
process.once('SIGTERM', () => void end('SIGTERM'));
process.once('SIGINT', () => void end('SIGINT'));
process.on('unhandledRejection', (error) => {
  log.fatal({ error: errorMessage(error) }, 'unhandled rejection');
  process.exit(1);
});

log.info({ identity, image: values.image }, 'starting');
await operator.start();

async function end(signal: string): Promise<void> {
  if (ending) return;
  ending = true;
  log.info({ signal }, 'stopping');
  await operator.shutDown();
  server.close();
  process.exit(0);
}

function readVersion(): string {
  const path = new URL('../../package.json', import.meta.url);
  return (JSON.parse(readFileSync(path, 'utf8')) as { version: string }).version;
}

/** With 'none', member pods set no user ID and get the one that Kubernetes assigns to their namespace. */
function userIdOf(value: string): number | null {
  if (value === 'none') return null;
  if (!/^[1-9]\d{0,9}$/.test(value)) {
    log.fatal({ value }, '--run-as-user must be "none" or a numeric user ID other than 0');
    process.exit(2);
  }
  return Number(value);
}

function secondsOf(value: string): number {
  if (!/^\d{1,9}$/.test(value)) {
    log.fatal({ value }, '--gone-node-seconds must be a non-negative integer');
    process.exit(2);
  }
  return Number(value);
}

function tableOf<T>(option: 'subnets' | 'security-groups', parse: (json: string) => T): T {
  try {
    return parse(values[option]);
  } catch (error) {
    log.fatal({ reason: errorMessage(error) }, `--${option} is invalid; correct the chart value`);
    return process.exit(2);
  }
}

function locationOf(value: string): BackupLocation | null {
  let reason: string;
  try {
    const location = parseDefaultLocation(JSON.parse(value));
    if (location.ok) return location.value;
    reason = describeErrors(location.errors);
  } catch (error) {
    reason = errorMessage(error);
  }
  log.fatal(
    { value, reason },
    "--backups must be JSON in the format of a MemoryCluster's spec.backups",
  );
  return process.exit(2);
}

/** The API server validates the rules. It would ignore an unknown field, and the rule would then allow more. */
function egressRulesOf(value: string | undefined): readonly object[] | undefined {
  if (value === undefined) return undefined;
  const isRule = (rule: unknown): rule is object =>
    isRecord(rule) && Object.keys(rule).every((field) => field === 'to' || field === 'ports');
  let reason = 'a rule has only the fields to and ports';
  try {
    const rules: unknown = JSON.parse(value);
    if (Array.isArray(rules) && rules.every(isRule)) return rules;
  } catch (error) {
    reason = errorMessage(error);
  }
  log.fatal({ value, reason }, '--backup-egress must be a JSON list of NetworkPolicy egress rules');
  return process.exit(2);
}

function keySetOf(value: string | undefined): object | undefined {
  if (value === undefined) return undefined;
  let reason = 'it has no list keys';
  try {
    const keySet: unknown = JSON.parse(value);
    if (isRecord(keySet) && Array.isArray(keySet['keys'])) return keySet;
  } catch (error) {
    reason = errorMessage(error);
  }
  log.fatal({ reason }, '--token-jwks must be a JSON Web Key Set');
  return process.exit(2);
}

function serve(port: number): Server {
  const server = createServer((request, response) => {
    const answer = (status: number, text: string, type = 'text/plain'): void => {
      response.writeHead(status, { 'content-type': type });
      response.end(text);
    };
    switch (request.url) {
      case '/livez':
        if (operator.ready && operator.silentMs > SILENT_MS)
          answer(503, 'the API server is not responding\n');
        else answer(200, 'ok\n');
        return;
      case '/readyz':
        answer(
          operator.ready && !ending ? 200 : 503,
          operator.ready ? 'ok\n' : 'caches are not synced yet\n',
        );
        return;
      case '/metrics':
        metrics.registry.metrics().then(
          (text) => answer(200, text, metrics.registry.contentType),
          (error: unknown) => answer(500, errorMessage(error)),
        );
        return;
      default:
        answer(404, 'not found\n');
    }
  });
  server.listen(port);
  return server;
}
