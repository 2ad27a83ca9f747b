/** Connects to a port of a pod through the API server. No local port is opened. */
import { Duplex, PassThrough, Writable } from 'node:stream';
import { type KubeConfig, PortForward } from '@kubernetes/client-node';
import { invariant } from '#base/invariant.ts';
import { ApiError } from './errors.ts';
import { stringAt } from './object.ts';

type Forward = Awaited<ReturnType<PortForward['portForward']>>;

/** Emits `connect` once the API server has accepted the forward. If the pod refuses it, an `error` follows. */
export class ForwardedStream extends Duplex {
  readonly #outgoing = new PassThrough();
  #socket: Exclude<Forward, () => unknown> | null = null;

  constructor(config: KubeConfig, namespace: string, pod: string, port: number) {
    super({ allowHalfOpen: false });
    const incoming = sink((bytes) => {
      if (!this.push(bytes)) this.#socket?.pause();
    });
    const errors = sink((bytes) => this.destroy(new Error(bytes.toString())));
    new PortForward(config)
      .portForward(namespace, pod, [port], incoming, errors, this.#outgoing)
      .then((socket) => this.#attach(socket))
      .catch((error: unknown) => this.destroy(refusalOf(error, namespace)));
  }

  override _read(): void {
    this.#socket?.resume();
  }

  override _write(bytes: Buffer, _encoding: string, done: (error?: Error | null) => void): void {
    this.#outgoing.write(bytes, done);
  }

  override _final(done: () => void): void {
    this.#socket?.close();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#socket?.terminate();
    done(error);
  }

  #attach(socket: Forward): void {
    invariant(typeof socket !== 'function', 'a forward without retries returns its WebSocket');
    this.#socket = socket;
    socket.on('error', (error) => this.destroy(error));
    socket.on('close', () => this.push(null));
    if (this.destroyed) socket.terminate();
    else this.emit('connect');
  }
}

/** Skips empty chunks, which remain of the port number that starts each channel. */
function sink(onBytes: (bytes: Buffer) => void): Writable {
  return new Writable({
    write(bytes: Buffer, _encoding, done): void {
      if (bytes.length > 0) onBytes(bytes);
      done();
    },
  });
}

/** The library rejects with an event whose message ends with the HTTP status. */
function refusalOf(error: unknown, namespace: string): Error {
  const message = stringAt(error, 'message');
  if (message.endsWith(': 401')) return new ApiError(401, 'Unauthorized', message);
  if (!message.endsWith(': 403')) return new Error(`the port-forward failed: ${message}`);
  const reason = `you need permission to get and create pods/portforward in namespace ${namespace}`;
  return new ApiError(403, 'Forbidden', reason);
}
