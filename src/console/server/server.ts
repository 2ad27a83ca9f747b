/** Serves the console on the loopback interface. The first segment of every path is a random token. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { getRequestListener } from '@hono/node-server';
import { Hono } from 'hono';
import { compress } from 'hono/compress';
import type { Procedures } from '#console/protocol/procedures.ts';
import { errorCode } from '#kube/errors.ts';
import { DataSessions } from '#management/data/sessions.ts';
import { ManagementError } from '#management/errors.ts';
import type { Platform } from '#management/platform.ts';
import { callHandler } from './call.ts';
import { clusterHandlers } from './cluster-handlers.ts';
import { dataHandlers } from './data-handlers.ts';
import { failure, failureOf } from './failure.ts';
import { noStore, requireAccess, securityHeaders } from './guards.ts';
import type { Handler, Handlers } from './handler.ts';
import { objectHandlers } from './object-handlers.ts';
import { loadPage, type Page, serveFile } from './page.ts';

const LOOPBACK = '127.0.0.1';

export interface ConsoleOptions {
  readonly platform: Platform;
  /** 0 selects a free port. */
  readonly port: number;
  /** Defaults to the built page. */
  readonly page?: Page;
}

export interface RunningConsole {
  /** Contains the token, and ends with a slash. */
  readonly url: string;
  close(): Promise<void>;
}

/** Rejects with a ManagementError if the page is not built or the port is unavailable. */
export async function startConsole(options: ConsoleOptions): Promise<RunningConsole> {
  const { platform, page = loadPage() } = options;
  const server = createServer();
  const port = await listen(server, options.port);
  const token = randomBytes(16).toString('hex');
  const closing = new AbortController();
  const sessions = new DataSessions(platform);
  const handlers: Handlers<Procedures> = {
    ...clusterHandlers(platform, closing.signal),
    ...objectHandlers(platform),
    ...dataHandlers(sessions),
  };
  const app = new Hono()
    .use(securityHeaders, noStore, requireAccess(token, port), compress({ encoding: 'gzip' }))
    .route('/', routes(handlers, page))
    .notFound(() => failure(404, 'not-found', 'the console has no such file or procedure'))
    .onError((error) => failureOf(error, platform.kind));
  const listener = getRequestListener(app.fetch, { overrideGlobalObjects: false });
  server.on('request', (request, response) => void listener(request, response));
  return {
    url: `http://${LOOPBACK}:${port}/${token}/`,
    async close(): Promise<void> {
      closing.abort();
      sessions.close();
      const closed = once(server.close(), 'close');
      server.closeAllConnections();
      await closed;
    },
  };
}

function routes(handlers: Handlers<Procedures>, page: Page): Hono {
  const app = new Hono();
  for (const [name, handler] of Object.entries<Handler>(handlers)) {
    app.post(`/:token/api/${name}`, ({ req }) => callHandler(handler, req.raw));
  }
  // The page's relative URLs need the trailing slash.
  app.get('/:token', (context) => context.redirect(`${context.req.path}/`));
  app.get('/:token/*', (context) => {
    const path = context.req.path.split('/').slice(2).join('/');
    return serveFile(page, path, context.get('secureHeadersNonce') ?? '') ?? context.notFound();
  });
  return app;
}

async function listen(server: Server, port: number): Promise<number> {
  try {
    await once(server.listen(port, LOOPBACK), 'listening');
  } catch (error) {
    const message = `the console cannot listen on port ${port} of ${LOOPBACK} (${errorCode(error)}): choose another port`;
    throw new ManagementError('failed', message);
  }
  return (server.address() as AddressInfo).port;
}
