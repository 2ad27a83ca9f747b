/** Keeps a member's tunnels, and dials one when the first client is proxied to a peer. */
import { ByteWriter } from '#base/bytes.ts';
import type { Dialer, Endpoint, Stream } from '#node/io/transport.ts';
import { FRAME_TUNNEL, writeFrame } from '#node/net/frames.ts';
import { Tunnel, type TunnelOptions } from './tunnel.ts';

type Done = (result: Stream | Error) => void;

const REQUEST = new ByteWriter();
writeFrame(REQUEST, FRAME_TUNNEL, new Uint8Array(0));

export class Tunnels {
  readonly #dialer: Pick<Dialer, 'dial'>;
  readonly #silenceMs: number;
  readonly #all = new Set<Tunnel>();
  /** The tunnel of each peer link, or the callers that wait for it. A new link may lead to a new process. */
  readonly #ofLink = new WeakMap<object, Tunnel | Done[]>();
  #isClosed = false;

  constructor(dialer: Pick<Dialer, 'dial'>, silenceMs: number) {
    this.#dialer = dialer;
    this.#silenceMs = silenceMs;
  }

  /** Opens a channel to the peer of `link`. `done` may be called synchronously. */
  open(link: { readonly peerAddress: Endpoint }, done: Done): void {
    const known = this.#ofLink.get(link);
    if (Array.isArray(known)) known.push(done);
    else if (known?.canOpen === true) done(known.open());
    else this.#dial(link, [done]);
  }

  /** Takes over a connection on which a peer has requested a tunnel. */
  accept(stream: Stream, accepted: (channel: Stream) => void): void {
    this.#add(stream, accepted);
  }

  close(): void {
    this.#isClosed = true;
    for (const tunnel of this.#all) tunnel.close();
  }

  #dial(link: { readonly peerAddress: Endpoint }, waiting: Done[]): void {
    this.#ofLink.set(link, waiting);
    this.#dialer.dial(link.peerAddress, (result) => {
      if (result instanceof Error) {
        this.#ofLink.delete(link);
        for (const done of waiting) done(result);
        return;
      }
      result.write(REQUEST.bytes, 0, REQUEST.length);
      const tunnel = this.#add(result, null);
      this.#ofLink.set(link, tunnel);
      for (const done of waiting) done(tunnel.open());
      if (this.#isClosed) tunnel.close();
    });
  }

  #add(stream: Stream, accepted: TunnelOptions['accepted']): Tunnel {
    const closed = (): void => void this.#all.delete(tunnel);
    const tunnel: Tunnel = new Tunnel(stream, { silenceMs: this.#silenceMs, accepted, closed });
    this.#all.add(tunnel);
    return tunnel;
  }
}
