/** Serves `/status`, `/metrics` and `/healthz` for an archiver or a replicator. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Registry } from 'prom-client';
import type { ClusterAccess } from '#protocol/backup/task.ts';

interface Service<Status> {
  readonly config: {
    readonly cluster: ClusterAccess;
    readonly listen: { readonly host: string; readonly port: number };
  };
  /** Further JSON responses, by path. Each function receives the bearer token of the request, or ''. */
  readonly routes?: ReadonlyMap<string, (token: string) => Promise<object>>;
  /** Returns null during the start. */
  status(): Status | null;
}

interface Metrics<Status> {
  readonly registry: Registry;
  render(cluster: ClusterAccess, status: Status): Promise<string>;
}

/** Returns the port once the server is listening. */
export async function serve<Status>(
  service: Service<Status>,
  metrics: Metrics<Status>,
): Promise<number> {
  const server = createServer((request, response) => {
    respond(request, response, service, metrics).catch(() => response.destroy());
  });
  const { host, port } = service.config.listen;
  // Without a host, Node.js listens on `::`, or on `0.0.0.0` if the machine has no IPv6.
  await once(server.listen(host === '::' ? { port } : { host, port }), 'listening');
  return (server.address() as AddressInfo).port;
}

async function respond<Status>(
  { url = '', headers }: IncomingMessage,
  response: ServerResponse,
  service: Service<Status>,
  metrics: Metrics<Status>,
): Promise<void> {
  const [path] = url.split('?');
  const token = headers.authorization?.replace(/^Bearer /, '') ?? '';
  const send = (code: number, body: string, type = 'text/plain'): void => {
    response.writeHead(code, { 'content-type': type }).end(body);
  };
  // A restart fixes neither the store nor the members, so health does not depend on them.
  if (path === '/healthz') return send(200, 'ok\n');
  const route = service.routes?.get(path);
  if (route !== undefined) return send(200, JSON.stringify(await route(token)), 'application/json');
  if (path !== '/status' && path !== '/metrics') return send(404, 'not found\n');
  const status = service.status();
  if (status === null) return send(503, 'starting\n');
  if (path === '/status') return send(200, JSON.stringify(status), 'application/json');
  return send(
    200,
    await metrics.render(service.config.cluster, status),
    metrics.registry.contentType,
  );
}
