/**
 * Serves /livez, /readyz and /metrics over plain HTTP on the heartbeat thread (see `probes.ts`). /livez fails if the
 * command thread stops incrementing a counter in shared memory for too long. The other requests are passed to the
 * command thread as messages.
 *
 * Only time in which this thread itself runs counts toward the /livez timeout, so a process that was paused as a whole
 * (by a debugger or a frozen container) is not restarted for that pause.
 */
import type { ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { MessagePort } from 'node:worker_threads';
import { METRIC_HISTORY_PATH } from '#protocol/admin/metric-history.ts';
import { createServer } from './http.ts';
import type { ProbeAnswer, ProbeQuestion, ProbeRequest, ProbeWorkerData } from './probes.ts';

/** The number of times that the counter is checked within the liveness timeout. */
const CHECKS = 8;
/** The maximum number of requests that wait for the command thread. Further requests are rejected. */
const MAX_WAITING = 64;
const METRICS_TYPE = 'text/plain; version=0.0.4; charset=utf-8';
const JSON_TYPE = 'application/json';
const TEXT_TYPE = 'text/plain; charset=utf-8';

interface Waiting {
  readonly response: ServerResponse;
  readonly timer: NodeJS.Timeout;
  readonly type: string;
}

/** Listens for the lifetime of the thread, and reports the port number or the listen error on `port`. */
export function run(data: ProbeWorkerData, port: MessagePort): void {
  // oxlint-disable-next-line no-new
  new Probes(data, port);
}

class Probes {
  readonly #data: ProbeWorkerData;
  readonly #port: MessagePort;
  readonly #counter: Int32Array;
  readonly #waiting = new Map<number, Waiting>();
  #lastCount: number;
  #lastCheckMs = performance.now();
  #silentMs = 0;
  #lastId = 0;

  constructor(data: ProbeWorkerData, port: MessagePort) {
    this.#data = data;
    this.#port = port;
    this.#counter = new Int32Array(data.beat);
    this.#lastCount = Atomics.load(this.#counter, 0);
    const everyMs = data.livenessSilenceMs / CHECKS;
    setInterval(() => this.#check(everyMs), everyMs);
    port.on('message', (answer: ProbeAnswer) => this.#answered(answer));
    this.#listen();
  }

  #listen(): void {
    const server = createServer(
      { requestTimeout: 10_000, headersTimeout: 10_000 },
      ({ method, url = '' }, response) => {
        if (method !== 'GET' && method !== 'HEAD') {
          response.setHeader('allow', 'GET, HEAD');
          reply(response, 405, 'only GET\n');
          return;
        }
        const path = url.split('?', 1)[0];
        const query = url.slice(path.length);
        if (path === '/livez') this.#live(response);
        else if (path === '/readyz') this.#ask(response, { ask: 'ready' }, TEXT_TYPE);
        else if (path === '/metrics') this.#ask(response, { ask: 'metrics' }, METRICS_TYPE);
        else if (path === METRIC_HISTORY_PATH)
          this.#ask(response, { ask: 'history', query }, JSON_TYPE);
        else reply(response, 404, 'only /livez, /readyz and /metrics\n');
      },
    );
    server.maxConnections = 256;
    server.once('error', (error: NodeJS.ErrnoException) => {
      this.#send({ failed: error.message, code: error.code ?? '' });
    });
    const { host, port } = this.#data;
    server.listen({ host, port }, () => {
      this.#send({ listening: (server.address() as AddressInfo).port });
    });
  }

  #check(everyMs: number): void {
    const nowMs = performance.now();
    const passedMs = Math.min(nowMs - this.#lastCheckMs, 2 * everyMs);
    this.#lastCheckMs = nowMs;
    const count = Atomics.load(this.#counter, 0);
    this.#silentMs = count === this.#lastCount ? this.#silentMs + passedMs : 0;
    this.#lastCount = count;
  }

  #live(response: ServerResponse): void {
    const silentMs = this.#silentMs;
    if (silentMs < this.#data.livenessSilenceMs) reply(response, 200, 'ok\n');
    else
      reply(response, 503, `the command thread has been silent for ${Math.round(silentMs)} ms\n`);
  }

  #ask(response: ServerResponse, request: ProbeRequest, type: string): void {
    if (this.#waiting.size >= MAX_WAITING) {
      reply(response, 503, 'too many requests are waiting\n');
      return;
    }
    const { answerTimeoutMs } = this.#data;
    const id = ++this.#lastId;
    const timer = setTimeout(() => {
      this.#waiting.delete(id);
      reply(response, 503, `the command thread did not answer within ${answerTimeoutMs} ms\n`);
    }, answerTimeoutMs);
    this.#waiting.set(id, { response, timer, type });
    this.#send({ id, ...request });
  }

  #answered({ id, status, body }: ProbeAnswer): void {
    const asked = this.#waiting.get(id);
    if (asked === undefined) return;
    this.#waiting.delete(id);
    clearTimeout(asked.timer);
    reply(asked.response, status, body, asked.type);
  }

  #send(question: ProbeQuestion): void {
    this.#port.postMessage(question);
  }
}

function reply(response: ServerResponse, status: number, body: string, type = TEXT_TYPE): void {
  response.writeHead(status, { 'content-type': status === 200 ? type : TEXT_TYPE });
  response.end(body);
}
