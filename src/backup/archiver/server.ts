/** Serves the archiver's `/status`, `/metrics` and `/healthz`. */
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { ArchiverMetrics } from './metrics.ts';
import type { ArchiverService } from './service.ts';

/** Returns the port once the server is listening. */
export async function serve(service: ArchiverService, metrics: ArchiverMetrics): Promise<number> {
  const server = createServer(({ url = '' }, response) => {
    respond(url.split('?')[0], response, service, metrics).catch(() => response.destroy());
  });
  const { host, port } = service.config.listen;
  // Without a host, Node.js listens on `::`, or on `0.0.0.0` if the machine has no IPv6.
  await once(server.listen(host === '::' ? { port } : { host, port }), 'listening');
  return (server.address() as AddressInfo).port;
}

async function respond(
  path: string,
  response: ServerResponse,
  service: ArchiverService,
  metrics: ArchiverMetrics,
): Promise<void> {
  const send = (code: number, body: string, type = 'text/plain'): void => {
    response.writeHead(code, { 'content-type': type }).end(body);
  };
  // A restart fixes neither the store nor the members, so health does not depend on them.
  if (path === '/healthz') return send(200, 'ok\n');
  if (path !== '/status' && path !== '/metrics') return send(404, 'not found\n');
  const status = service.status();
  if (status === null) return send(503, 'the archive is being loaded\n');
  if (path === '/status') return send(200, JSON.stringify(status), 'application/json');
  return send(
    200,
    await metrics.render(service.config.cluster, status),
    metrics.registry.contentType,
  );
}
