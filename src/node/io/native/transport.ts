/** Implements the transport with the native I/O module: listens, accepts, dials, and waits for TLS handshakes. */
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { invariant } from '#base/invariant.ts';
import {
  type AcceptedSocket,
  type Acceptor,
  type AcceptorEvents,
  type Certificates,
  type Dialer,
  type ListeningSocket,
  type ListenOptions,
  type Stream,
  type StreamSettings,
  timeoutError,
  type Transport,
  UNKNOWN_ENDPOINT,
} from '#node/io/transport.ts';
import { type Binding, EVENT, READ_BYTES, systemError, type TlsContext } from './binding.ts';
import type { NativeModule } from './module.ts';
import { failureOf, NativeStream } from './stream.ts';
import { newTlsContext } from './tls-context.ts';

/** The settings for new sockets, in the module's terms. */
class SocketSettings {
  context: TlsContext | null;
  readonly readBudget: number;
  readonly use: (certificates: Certificates) => void;

  constructor(binding: Binding, { tls, readBudgetBytes }: StreamSettings) {
    this.context = tls === null ? null : newTlsContext(binding, tls);
    this.readBudget = Math.ceil(readBudgetBytes / READ_BYTES);
    this.use = (certificates) => {
      if (tls !== null) this.context = newTlsContext(binding, { ...tls, certificates });
    };
  }
}

export class NativeTransport implements Transport {
  readonly path = 'native';
  readonly #module: NativeModule;
  readonly #binding: Binding;

  constructor(module: NativeModule) {
    this.#module = module;
    this.#binding = module.binding;
  }

  async listen(
    { host, port, backlog, reusePort, segmentBytes = 0 }: ListenOptions,
    accept: (socket: AcceptedSocket) => void,
  ): Promise<ListeningSocket> {
    const binding = this.#binding;
    const ip = host === '' || isIP(host) !== 0 ? host : (await lookup(host)).address;
    let handle = binding.listen(ip || '::', port, backlog, reusePort, segmentBytes);
    // The kernel may have no IPv6.
    if (handle < 0 && ip === '')
      handle = binding.listen('0.0.0.0', port, backlog, reusePort, segmentBytes);
    if (handle < 0) throw systemError(handle, 'listen', `${host}:${port}`);
    this.#module.watch({
      handle,
      onEvent: () => {
        // After an error such as EMFILE, the client sees a closed connection.
        const fd = binding.accept(handle);
        if (fd >= 0) accept(fd);
      },
    });
    const endpoint = binding.endpoint(handle, false) ?? UNKNOWN_ENDPOINT;
    let isOpen = true;
    const close = (): void => {
      if (isOpen) this.#module.close(handle);
      isOpen = false;
    };
    return { ...endpoint, close };
  }

  reject(socket: AcceptedSocket): void {
    this.#binding.discard(descriptorOf(socket));
  }

  acceptor(settings: StreamSettings, events: AcceptorEvents): Acceptor {
    const binding = this.#binding;
    const current = new SocketSettings(binding, settings);
    const begin = (socket: AcceptedSocket): void => {
      const handle = binding.adopt(descriptorOf(socket), current.context, current.readBudget);
      if (handle < 0) {
        events.failed(systemError(handle, 'accept'), UNKNOWN_ENDPOINT);
      } else if (current.context === null) {
        events.ready(new NativeStream(this.#module, handle));
      } else {
        const remote = binding.endpoint(handle, true) ?? UNKNOWN_ENDPOINT;
        this.#whenConnected(handle, settings.timeoutMs, (result) =>
          result instanceof Error ? events.failed(result, remote) : events.ready(result),
        );
      }
    };
    return { begin, use: current.use };
  }

  dialer(settings: StreamSettings): Dialer {
    const binding = this.#binding;
    const tls = settings.tls && ({ ...settings.tls, peerCertificate: 'required' } as const);
    const current = new SocketSettings(binding, { ...settings, tls });
    const dial: Dialer['dial'] = ({ host, port }, done) => {
      const handle = binding.connect(host, port, current.context, current.readBudget);
      if (handle < 0) setImmediate(done, systemError(handle, 'connect', `${host}:${port}`));
      else this.#whenConnected(handle, settings.timeoutMs, done);
    };
    return { dial, use: current.use };
  }

  #whenConnected(handle: number, timeoutMs: number, done: (result: Stream | Error) => void): void {
    const module = this.#module;
    const fail = (error: Error): void => {
      module.close(handle);
      done(error);
    };
    const timer = setTimeout(() => fail(timeoutError()), timeoutMs);
    module.watch({
      handle,
      onEvent: (kind) => {
        clearTimeout(timer);
        if (kind === EVENT.connected) done(new NativeStream(module, handle));
        else fail(failureOf(module.binding, handle));
      },
    });
  }
}

function descriptorOf(socket: AcceptedSocket): number {
  invariant(typeof socket === 'number', 'all threads use the same I/O path');
  return socket;
}
