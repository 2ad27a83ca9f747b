/**
 * Sends requests to the Kubernetes API server, using node:https and the credentials of client-node's KubeConfig. JSON
 * is passed through unchanged. Every request has a deadline, because a connection to a dead server can hang for
 * minutes. A watch has an idle timeout instead.
 *
 * The object API of client-node 2.0 opens a connection for each request, and still waits for a response after 30 s. It
 * also converts objects to its own classes: it drops unknown fields, turns timestamps into Dates, and omits `from` in a
 * NetworkPolicy's ingress rule, which then admits every source.
 */
import { Agent as HttpAgent, request as httpRequest } from 'node:http';
import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import type { RequestOptions } from 'node:https';
import { createHash } from 'node:crypto';
import { StringDecoder } from 'node:string_decoder';
import { urlToHttpOptions } from 'node:url';
import type { KubeConfig } from '@kubernetes/client-node';
import { invariant } from '#base/invariant.ts';
import { ApiError, apiErrorFrom, DeadlineError, isNotFound } from './errors.ts';
import { KINDS, pathOf } from './kinds.ts';
import type { KindName } from './kinds.ts';
import type { KubeObject } from './object.ts';
import type { ObjectStore } from './store.ts';

/** The patch content types that the API server accepts. */
export const PATCH = {
  apply: 'application/apply-patch+yaml',
  merge: 'application/merge-patch+json',
  json: 'application/json-patch+json',
} as const;

export interface RequestInput {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: unknown;
  readonly contentType?: string;
  readonly accept?: string;
  readonly deadlineMs?: number;
  /** The user whose permissions apply instead of the client's own. */
  readonly impersonate?: string;
}

export interface ListOptions {
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
  /** The maximum number of objects in a page. */
  readonly limit?: number;
}

export interface ListResult {
  readonly items: readonly KubeObject[];
  readonly resourceVersion: string;
}

export interface StreamInput {
  readonly path: string;
  readonly query: Readonly<Record<string, string>>;
  /** The stream is aborted if no byte arrives for this long. */
  readonly silenceMs: number;
  readonly signal: AbortSignal;
  readonly onLine: (line: string) => void;
}

/** Called once for each request with its method, path and HTTP status. */
export type RequestObserver = (method: string, path: string, status: number) => void;

/** The address of the API server and the credentials for it. */
export type ServerAccess = Pick<KubeConfig, 'getCurrentCluster' | 'applyToHTTPSOptions'>;

export interface KubeClientOptions {
  readonly config: ServerAccess;
  /** Default deadline of a request. */
  readonly deadlineMs?: number;
  readonly userAgent?: string;
  readonly onRequest?: RequestObserver;
}

/** The client through which the operator makes all API server requests. */
export class KubeClient implements ObjectStore {
  readonly #config: ServerAccess;
  readonly #deadlineMs: number;
  readonly #userAgent: string;
  readonly #onRequest: RequestObserver;
  readonly #server: URL;
  #agent: HttpAgent | HttpsAgent | null = null;
  #agentKey = '';

  constructor(options: KubeClientOptions) {
    const cluster = options.config.getCurrentCluster();
    invariant(cluster !== null, 'the kubeconfig names a current cluster');
    this.#config = options.config;
    this.#deadlineMs = options.deadlineMs ?? 15_000;
    this.#userAgent = options.userAgent ?? 'holdfast-operator';
    this.#onRequest = options.onRequest ?? (() => undefined);
    this.#server = new URL(cluster.server);
  }

  /** Returns the object, or rejects with an {@link ApiError} with code NotFound. */
  async get(kind: KindName, namespace: string, name: string): Promise<KubeObject> {
    return this.request<KubeObject>({ method: 'GET', path: pathOf(kind, namespace, name) });
  }

  /** Returns the object, or undefined if it does not exist. */
  async find(kind: KindName, namespace: string, name: string): Promise<KubeObject | undefined> {
    try {
      return await this.get(kind, namespace, name);
    } catch (error) {
      if (isNotFound(error)) return undefined;
      throw error;
    }
  }

  /** All objects of a kind; `namespace` '' lists every namespace. */
  async list(kind: KindName, namespace: string, options: ListOptions = {}): Promise<ListResult> {
    const items: KubeObject[] = [];
    let resourceVersion = '';
    for await (const page of this.pages(kind, namespace, options)) {
      for (const item of page.items) items.push(item);
      ({ resourceVersion } = page);
    }
    return { items, resourceVersion };
  }

  /** Like {@link list}, but yields one page at a time, for callers that keep only a small part of large objects. */
  async *pages(
    kind: KindName,
    namespace: string,
    options: ListOptions = {},
  ): AsyncGenerator<ListResult> {
    const { apiVersion } = KINDS[kind];
    let token = '';
    do {
      const page = await this.request<{
        metadata: { resourceVersion?: string; continue?: string };
        items: KubeObject[] | null;
      }>({
        method: 'GET',
        path: pathOf(kind, namespace),
        query: {
          limit: String(options.limit ?? 500),
          ...(options.labelSelector ? { labelSelector: options.labelSelector } : {}),
          ...(options.fieldSelector ? { fieldSelector: options.fieldSelector } : {}),
          ...(token === '' ? {} : { continue: token }),
        },
        deadlineMs: 30_000,
      });
      // Items of a list carry no kind of their own.
      const items = (page.items ?? []).map((item) => ({ ...item, apiVersion, kind }));
      yield { items, resourceVersion: page.metadata.resourceVersion ?? '' };
      token = page.metadata.continue ?? '';
    } while (token !== '');
  }

  /** Creates `object`; fails with AlreadyExists when the name is in use. */
  async create(object: KubeObject, fieldManager: string): Promise<KubeObject> {
    return this.request<KubeObject>({
      method: 'POST',
      path: pathOf(object.kind as KindName, object.metadata.namespace),
      query: { fieldManager },
      body: object,
    });
  }

  async merge(kind: KindName, namespace: string, name: string, patch: object): Promise<KubeObject> {
    const path = pathOf(kind, namespace, name);
    return this.request({ method: 'PATCH', path, contentType: PATCH.merge, body: patch });
  }

  /**
   * Deletes an object. `uid` guards against deleting a successor with the same name.
   *
   * @param policy whether its dependents are deleted after it (Background) or before it (Foreground).
   */
  async delete(
    kind: KindName,
    namespace: string,
    name: string,
    uid = '',
    policy: 'Background' | 'Foreground' = 'Background',
  ): Promise<void> {
    await this.request({
      method: 'DELETE',
      path: pathOf(kind, namespace, name),
      body: {
        apiVersion: 'v1',
        kind: 'DeleteOptions',
        propagationPolicy: policy,
        ...(uid === '' ? {} : { preconditions: { uid } }),
      },
    });
  }

  /** Deletes exactly this version of an object. Rejects with a conflict if it has changed since. */
  async deleteUnchanged({ kind, metadata }: KubeObject): Promise<void> {
    const { name, namespace, uid = '', resourceVersion = '' } = metadata;
    await this.request({
      method: 'DELETE',
      path: pathOf(kind as KindName, namespace, name),
      body: { apiVersion: 'v1', kind: 'DeleteOptions', preconditions: { uid, resourceVersion } },
    });
  }

  /** Requests the eviction of the pod with this uid. Returns false if a disruption budget currently forbids it. */
  async evict(namespace: string, name: string, uid: string): Promise<boolean> {
    try {
      await this.request({
        method: 'POST',
        path: pathOf('Pod', namespace, name, 'eviction'),
        body: {
          apiVersion: 'policy/v1',
          kind: 'Eviction',
          metadata: { name, namespace },
          deleteOptions: { preconditions: { uid } },
        },
      });
      return true;
    } catch (error) {
      if (error instanceof ApiError && error.status === 429) return false;
      throw error;
    }
  }

  /** Returns the last `lines` lines of a container's log. */
  async log(namespace: string, pod: string, container: string, lines: number): Promise<string> {
    const query = { container, tailLines: String(lines) };
    const path = pathOf('Pod', namespace, pod, 'log');
    return this.text({ method: 'GET', path, query, accept: '*/*' });
  }

  /** Sends one request. Resolves to the JSON of a 2xx response; rejects with ApiError or DeadlineError. */
  async request<T = unknown>(input: RequestInput): Promise<T> {
    const received = await this.text(input);
    return (received === '' ? {} : JSON.parse(received)) as T;
  }

  /** Like {@link request}, for responses that are not JSON: logs, and pod responses through the API server's proxy. */
  async text(input: RequestInput): Promise<string> {
    const deadlineMs = input.deadlineMs ?? this.#deadlineMs;
    const body = input.body === undefined ? undefined : JSON.stringify(input.body);
    const abort = new AbortController();
    let expired = false;
    const timer = setTimeout(() => {
      expired = true;
      abort.abort();
    }, deadlineMs);
    try {
      const response = await this.#send(input, body, abort.signal);
      const status = response.statusCode ?? 0;
      let received = '';
      response.setEncoding('utf8');
      for await (const chunk of response) received += chunk as string;
      this.#onRequest(input.method, input.path, status);
      if (status < 200 || status > 299) throw errorOf(response, received);
      return received;
    } catch (error) {
      if (expired) {
        throw new DeadlineError(
          'DeadlineExceeded',
          `${input.method} ${input.path} timed out after ${deadlineMs} ms`,
        );
      }
      throw error;
    } finally {
      clearTimeout(timer);
    }
  }

  /**
   * Reads a watch. Resolves when the server ends it; rejects on an error or an idle timeout. `onLine` must not throw.
   */
  async stream(input: StreamInput): Promise<void> {
    const abort = new AbortController();
    const onAbort = (): void => abort.abort();
    input.signal.addEventListener('abort', onAbort, { once: true });
    let silent = false;
    const timer = setTimeout(() => {
      silent = true;
      abort.abort();
    }, input.silenceMs);
    try {
      const response = await this.#send(
        { method: 'GET', path: input.path, query: input.query },
        undefined,
        abort.signal,
      );
      const status = response.statusCode ?? 0;
      this.#onRequest('WATCH', input.path, status);
      if (status !== 200) {
        let received = '';
        for await (const chunk of response) received += String(chunk);
        throw errorOf(response, received);
      }
      const decoder = new StringDecoder('utf8');
      let rest = '';
      for await (const chunk of response) {
        timer.refresh();
        const lines = (rest + decoder.write(chunk as Buffer)).split('\n');
        rest = lines.pop() ?? '';
        for (const line of lines) if (line !== '') input.onLine(line);
      }
    } catch (error) {
      if (silent) {
        throw new DeadlineError(
          'WatchSilent',
          `watch of ${input.path} received no data for ${input.silenceMs} ms`,
        );
      }
      throw error;
    } finally {
      clearTimeout(timer);
      input.signal.removeEventListener('abort', onAbort);
    }
  }

  /** Closes idle connections. */
  close(): void {
    this.#agent?.destroy();
  }

  async #send(
    input: RequestInput,
    body: string | undefined,
    signal: AbortSignal,
  ): Promise<IncomingMessage> {
    const credentials: RequestOptions = {};
    await this.#config.applyToHTTPSOptions(credentials);
    const headers: OutgoingHttpHeaders = {
      ...(credentials.headers as OutgoingHttpHeaders | undefined),
      accept: input.accept ?? 'application/json',
      'user-agent': this.#userAgent,
    };
    if (input.impersonate !== undefined) headers['impersonate-user'] = input.impersonate;
    if (body !== undefined) {
      headers['content-type'] = input.contentType ?? 'application/json';
      headers['content-length'] = Buffer.byteLength(body);
    }
    const query = new URLSearchParams(input.query).toString();
    const options: RequestOptions = {
      ...credentials,
      agent: this.#agentFor(credentials),
      method: input.method,
      protocol: this.#server.protocol,
      // An IPv6 address has brackets in a URL, but not as a host name.
      hostname: urlToHttpOptions(this.#server).hostname,
      port: this.#server.port,
      path: `${this.#server.pathname.replace(/\/$/, '')}${input.path}${query === '' ? '' : `?${query}`}`,
      headers,
    };
    const send = this.#server.protocol === 'http:' ? httpRequest : httpsRequest;
    try {
      return await exchange(send, options, body, signal);
    } catch (error) {
      // The server closed an idle connection just as it was reused. It read nothing, so a retry is safe.
      if (!(error instanceof StaleSocketError)) throw error;
      return exchange(send, options, body, signal);
    }
  }

  /** Returns a keep-alive agent, which client-node's agent is not. It is recreated when the credentials change. */
  #agentFor(credentials: RequestOptions): RequestOptions['agent'] {
    if (this.#config.getCurrentCluster()?.proxyUrl) return credentials.agent;
    const { ca, cert, key, rejectUnauthorized, servername } = credentials;
    const hash = createHash('sha256');
    for (const part of [ca, cert, key]) hash.update(JSON.stringify(part ?? null)).update('\0');
    const agentKey = hash.digest('hex');
    if (this.#agent === null || agentKey !== this.#agentKey) {
      // Sockets are not limited, because stuck watches could exhaust a fixed pool and block requests.
      const keep = { keepAlive: true, keepAliveMsecs: 10_000, maxFreeSockets: 8 };
      this.#agent =
        this.#server.protocol === 'http:'
          ? new HttpAgent(keep)
          : new HttpsAgent({
              ...keep,
              ...(ca === undefined ? {} : { ca }),
              ...(cert === undefined ? {} : { cert }),
              ...(key === undefined ? {} : { key }),
              ...(rejectUnauthorized === undefined ? {} : { rejectUnauthorized }),
              ...(servername === undefined ? {} : { servername }),
            });
      this.#agentKey = agentKey;
    }
    return this.#agent;
  }
}

function errorOf(response: IncomingMessage, body: string): Error {
  return apiErrorFrom(response.statusCode ?? 0, body, response.headers['retry-after'] ?? '');
}

/** A keep-alive connection was already closed when it was reused. */
class StaleSocketError extends Error {
  readonly code = 'StaleSocket';
}

/**
 * Sends one request and resolves to its response. An abort destroys the request or the response, whichever is active.
 * The `signal` option of node:http is not used: it destroys the socket even while it returns to the pool, where the
 * error has no listener.
 */
function exchange(
  send: typeof httpsRequest,
  options: RequestOptions,
  body: string | undefined,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    if (signal.aborted) {
      reject(new AbortedError('request aborted before it was sent'));
      return;
    }
    const request = send(options, (response) => {
      signal.removeEventListener('abort', onAbort);
      const onLateAbort = (): void => {
        response.destroy(new AbortedError('request aborted while reading the response'));
      };
      signal.addEventListener('abort', onLateAbort, { once: true });
      response.on('close', () => signal.removeEventListener('abort', onLateAbort));
      // An abort between two reads emits an error event that would otherwise be unhandled.
      response.on('error', () => undefined);
      resolve(response);
    });
    const onAbort = (): void => {
      request.destroy(new AbortedError('request aborted before the response arrived'));
    };
    signal.addEventListener('abort', onAbort, { once: true });
    request.on('error', (error) => {
      signal.removeEventListener('abort', onAbort);
      const lost = request.reusedSocket && (error as { code?: string }).code === 'ECONNRESET';
      reject(lost ? new StaleSocketError(error.message) : error);
    });
    request.end(body);
  });
}

/** The client aborted the request. */
class AbortedError extends Error {
  readonly code = 'Aborted';
}
