/**
 * Serves a member's admin API over HTTPS. The cluster's operator can call every route, and other programs can call
 * their own routes. The URI in the client certificate identifies the caller (`holdfast://<clusterId>/operator`,
 * `/courier` or `/replicator`); a chain to the cluster's CA is not enough.
 *
 * Every response is JSON, except for chunks of snapshot files and pages of the log.
 * An error response is `{error: <CamelCase>, message, …}`.
 */
import type { IncomingMessage, Server, ServerOptions, ServerResponse } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { finished } from 'node:stream/promises';
import type { TLSSocket } from 'node:tls';
import { InvariantError } from '#base/invariant.ts';
import { SpareBuffers } from '#service/gc/spare-buffers.ts';
import type { AdminHandler } from './handler.ts';
import { createServer as createHttpServer } from './http.ts';
import {
  failure,
  type ParsedRequest,
  type Reply,
  type Route,
  ROUTES,
  splitPath,
} from './routes.ts';

/** Certificates that can change at run time. `TlsFiles` in `#node/net` implements this interface. */
export interface AdminTls {
  readonly current: AdminTlsMaterial;
  onChange(listener: (material: AdminTlsMaterial) => void): () => void;
}

export interface AdminTlsMaterial {
  readonly cert: Buffer;
  readonly key: Buffer;
  readonly ca: Buffer | null;
}

export interface AdminServerOptions {
  readonly host: string;
  /** 0: any free port. */
  readonly port: number;
  /** The cluster whose operator is authorized. */
  readonly clusterId: string;
  /** Null serves plain HTTP without authentication, for tests. */
  readonly tls: AdminTls | null;
  /** Defaults to 4 MiB, which fits 200 users with long access strings. */
  readonly maxBodyBytes?: number;
}

const NO_OCTETS = new Uint8Array(0);
/** The usual size of a chunk of an upload. */
const CHUNK_BYTES = 1 << 20;

const HTTP_LIMITS: ServerOptions = {
  requestTimeout: 15_000,
  headersTimeout: 10_000,
  keepAliveTimeout: 60_000,
  maxHeaderSize: 16 * 1024,
};

export class AdminServer {
  readonly #options: AdminServerOptions;
  readonly #handler: AdminHandler;
  readonly #server: Server;
  readonly #stopWatching: () => void;
  readonly #chunks = new SpareBuffers(() => new Uint8Array(CHUNK_BYTES));

  constructor(options: AdminServerOptions, handler: AdminHandler) {
    this.#options = options;
    this.#handler = handler;
    const onRequest = (request: IncomingMessage, response: ServerResponse): void =>
      void this.#serve(request, response);
    const { tls } = options;
    if (tls === null) {
      this.#server = createHttpServer(HTTP_LIMITS, onRequest);
      this.#stopWatching = () => undefined;
    } else {
      const server = createHttpsServer(
        {
          ...HTTP_LIMITS,
          ...secureContext(tls.current),
          requestCert: true,
          rejectUnauthorized: true,
          handshakeTimeout: 10_000,
        },
        onRequest,
      );
      server.on('tlsClientError', (_, socket) => socket.destroy());
      this.#stopWatching = tls.onChange((material) => {
        server.setSecureContext(secureContext(material));
      });
      this.#server = server;
    }
    this.#server.maxConnections = 256;
  }

  /** Resolves with the port. Rejects with the system's error (`EADDRINUSE`…). */
  listen(): Promise<number> {
    return new Promise((resolve, reject) => {
      const server = this.#server;
      server.once('error', reject);
      server.listen({ host: this.#options.host, port: this.#options.port }, () => {
        server.removeListener('error', reject);
        server.on('error', () => undefined);
        resolve((server.address() as AddressInfo).port);
      });
    });
  }

  close(): Promise<void> {
    this.#stopWatching();
    return new Promise((resolve) => {
      this.#server.close(() => resolve());
      this.#server.closeAllConnections();
    });
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    let reply: Reply;
    try {
      reply = await this.#reply(request);
    } catch (error) {
      if (error instanceof InvariantError) throw error;
      reply = failure(500, 'Internal', error instanceof Error ? error.message : String(error));
    }
    if (response.destroyed) return;
    // The rest of an oversized body must not be parsed as the next request.
    if (!request.complete) response.setHeader('connection', 'close');
    if ('octets' in reply) {
      await sendOctets(response, reply.sizeBytes, reply.octets);
      return;
    }
    response.writeHead(reply.status, { 'content-type': 'application/json' });
    response.end(`${JSON.stringify(reply.body)}\n`);
  }

  async #reply(request: IncomingMessage): Promise<Reply> {
    const { path, index, query } = splitPath(request.url ?? '');
    const methods = Object.hasOwn(ROUTES, path) ? ROUTES[path] : {};
    const method = request.method ?? '';
    const route = Object.hasOwn(methods, method) ? methods[method] : null;
    const refusal = this.#identityRefusal(request, route);
    if (refusal !== null) return refusal;
    if (!Object.hasOwn(ROUTES, path)) return failure(404, 'NotFound', `unknown path ${path}`);
    if (route === null) {
      const allowed = Object.keys(methods).join(', ');
      return failure(405, 'MethodNotAllowed', `${path} takes ${allowed}, not ${method}`);
    }
    const parsed: ParsedRequest = { index, query, json: null, octets: NO_OCTETS };
    if (route.body === 'none') return route.answer(this.#handler, parsed);
    const unitBytes = route.takesUnit === true ? this.#handler.maxUnitBytes : 0;
    const maxBytes = Math.max(unitBytes, this.#options.maxBodyBytes ?? 4 * 1024 * 1024);
    const isChunk = request.headers['content-length'] === String(CHUNK_BYTES);
    if (isChunk && route.releasesBody === true && maxBytes >= CHUNK_BYTES) {
      const octets = await readInto(request, this.#chunks.take());
      const reply = await route.answer(this.#handler, { ...parsed, octets });
      this.#chunks.give(octets);
      return reply;
    }
    const octets = await readBody(request, maxBytes);
    if (octets === null) return failure(413, 'TooLarge', `the body exceeds ${maxBytes} bytes`);
    if (route.body === 'octets') return route.answer(this.#handler, { ...parsed, octets });
    let json: unknown;
    try {
      json = JSON.parse(octets.toString('utf8'));
    } catch (error) {
      return failure(400, 'BadRequest', `the body is not JSON: ${(error as Error).message}`);
    }
    return route.answer(this.#handler, { ...parsed, json });
  }

  #identityRefusal(request: IncomingMessage, route: Route | null): Reply | null {
    const { tls, clusterId } = this.#options;
    if (tls === null) return null;
    const certificate = (request.socket as TLSSocket).getPeerX509Certificate();
    const operator = `holdfast://${clusterId}/operator`;
    // Node quotes names with special characters, and no valid name has any. Without quotes, a plain split is safe.
    const text = certificate?.subjectAltName ?? '';
    const names = text.includes('"') ? [] : text.split(', ');
    if (names.includes(`URI:${operator}`)) return null;
    if (
      route?.allowsReplicator === true &&
      names.includes(`URI:holdfast://${clusterId}/replicator`)
    )
      return null;
    if (route?.allowsBackupJob === true && names.includes(`URI:holdfast://${clusterId}/courier`))
      return null;
    return failure(403, 'WrongIdentity', `the client's certificate is not for ${operator}`);
  }
}

/** Reads the body, or returns null if it exceeds `maxBytes`. Rejects if the client disconnects. */
async function readBody(request: IncomingMessage, maxBytes: number): Promise<Buffer | null> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request.iterator({ destroyOnReturn: false })) {
    bytes += (chunk as Buffer).length;
    if (bytes > maxBytes) return null;
    chunks.push(chunk as Buffer);
  }
  return Buffer.concat(chunks);
}

/** Reads a body whose length equals that of `buffer`. Rejects if the client disconnects. */
async function readInto(request: IncomingMessage, buffer: Uint8Array): Promise<Uint8Array> {
  let bytes = 0;
  request.on('data', (chunk: Buffer) => {
    buffer.set(chunk, bytes);
    bytes += chunk.length;
  });
  await finished(request);
  return buffer;
}

/** Requests each slice only after the socket has taken the previous one. An error closes the connection. */
async function sendOctets(
  response: ServerResponse,
  sizeBytes: number,
  octets: AsyncIterable<Uint8Array>,
): Promise<void> {
  response.writeHead(200, {
    'content-type': 'application/octet-stream',
    'content-length': sizeBytes,
  });
  try {
    let sentBytes = 0;
    for await (const slice of octets) {
      await write(response, slice);
      sentBytes += slice.length;
    }
    if (sentBytes === sizeBytes) response.end();
    else response.destroy();
  } catch (error) {
    if (error instanceof InvariantError) throw error;
    response.destroy();
  }
}

/** Rejects if the connection closes first. */
function write(response: ServerResponse, bytes: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    const closed = (): void => reject(new Error('the connection is closed'));
    response.once('close', closed);
    response.write(bytes, (error) => {
      response.off('close', closed);
      if (error) reject(error);
      else resolve();
    });
  });
}

function secureContext(material: AdminTlsMaterial) {
  return {
    cert: material.cert,
    key: material.key,
    ...(material.ca === null ? {} : { ca: material.ca }),
    minVersion: 'TLSv1.3' as const,
  };
}
