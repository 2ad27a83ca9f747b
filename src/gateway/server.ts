/** Connects the dispatcher to an HTTP or HTTPS server, and limits the size and duration of requests. */
import type { IncomingMessage, Server, ServerOptions, ServerResponse } from 'node:http';
import type { Dispatcher } from './dispatcher.ts';
import { Fault } from './protocol/fault.ts';

export const MAX_BODY_BYTES = 256 * 1024;
/** Together with the body limit, this bounds the memory of unauthenticated requests. */
const MAX_CONNECTIONS = 256;
/** Keeps one client from taking all connections. */
export const MAX_CONNECTIONS_PER_ADDRESS = 64;

export const SERVER_OPTIONS: ServerOptions = {
  headersTimeout: 10_000,
  requestTimeout: 10_000,
  connectionsCheckingInterval: 1000,
};

export function serve(server: Server, dispatcher: Dispatcher): void {
  server.maxConnections = MAX_CONNECTIONS;
  const addresses: string[] = [];
  server.on('connection', (socket) => {
    const address = socket.remoteAddress ?? '';
    if (addresses.filter((other) => other === address).length >= MAX_CONNECTIONS_PER_ADDRESS) {
      socket.destroy();
      return;
    }
    addresses.push(address);
    socket.once('close', () => addresses.splice(addresses.indexOf(address), 1));
  });
  server.on('request', (request, response) => {
    respond(request, response, dispatcher).catch(() => response.destroy());
  });
}

async function respond(
  request: IncomingMessage,
  response: ServerResponse,
  dispatcher: Dispatcher,
): Promise<void> {
  const { method = '', url: path = '' } = request;
  const address = request.socket.remoteAddress ?? '';
  if (method === 'GET' && path === '/livez') {
    response.end('ok\n');
    return;
  }
  const body = await readBody(request);
  let refusal: Fault | null = null;
  if (body === null) {
    const message = `the request body exceeds ${MAX_BODY_BYTES} bytes`;
    refusal = new Fault('RequestEntityTooLargeException', message, 413);
  } else if (method !== 'POST') {
    const message = 'this is the AWS endpoint of Holdfast; it accepts only POST requests';
    refusal = new Fault('UnknownOperationException', message, 405);
  }
  const headers = Object.fromEntries(
    Object.entries(request.headersDistinct).map(([name, values]) => [name, values?.join(',')]),
  );
  const reply = await dispatcher.handle(
    { method, path, headers, address, body: body ?? Buffer.alloc(0) },
    refusal,
  );
  const length = Buffer.byteLength(reply.body);
  response.writeHead(reply.status, { ...reply.headers, 'content-length': length }).end(reply.body);
}

/** Resolves to null as soon as the body is too large. The rest is discarded, so that the client can read the reply. */
function readBody(request: IncomingMessage): Promise<Buffer | null> {
  return new Promise((resolve, reject) => {
    const capacity = Number(request.headers['content-length'] ?? MAX_BODY_BYTES);
    if (capacity > MAX_BODY_BYTES) {
      resolve(null);
      return;
    }
    const body = Buffer.allocUnsafe(capacity);
    let length = 0;
    request.on('data', (chunk: Buffer) => {
      if (length + chunk.length > capacity) resolve(null);
      else length += chunk.copy(body, length);
    });
    request.on('end', () => resolve(body.subarray(0, length)));
    request.on('error', reject);
  });
}
