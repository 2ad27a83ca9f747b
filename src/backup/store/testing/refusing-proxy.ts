/** An HTTP proxy to a test server that responds to some requests itself, to imitate another store. */
import {
  createServer,
  type IncomingMessage,
  type OutgoingHttpHeaders,
  request as send,
} from 'node:http';
import { listen } from './listen.ts';

export interface Refusal {
  readonly status: number;
  readonly body: string;
  readonly headers?: OutgoingHttpHeaders;
}

/** Returns the response, or undefined to forward the request. */
export type Rule = (request: IncomingMessage) => Refusal | undefined;

export interface RefusingProxy {
  readonly endpoint: string;
  /** All requests so far. */
  readonly requests: IncomingMessage[];
  rule: Rule;
  close(): void;
}

/** Starts a proxy to a loopback port. It keeps the Host header, so signatures stay valid. */
export async function startProxy(
  port: number,
  rule: Rule = () => undefined,
): Promise<RefusingProxy> {
  const server = createServer((request, response) => {
    proxy.requests.push(request);
    const refusal = proxy.rule(request);
    if (refusal !== undefined) {
      const { status, body, headers } = refusal;
      request.resume().on('end', () => response.writeHead(status, headers).end(body));
      return;
    }
    const { method, url = '', headers } = request;
    // A client that treats this server as its HTTP proxy sends an absolute URL.
    const path = url.replace(/^http:\/\/[^/]+/, '');
    const forwarded = send(
      { host: '127.0.0.1', port, method, path, headers, agent: false },
      (answer) => {
        answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers));
      },
    );
    request.pipe(forwarded.on('error', () => response.destroy()));
  });
  const proxy: RefusingProxy = {
    ...(await listen(server)),
    requests: [],
    rule,
    close: () => server.close().closeAllConnections(),
  };
  return proxy;
}
