/**
 * Proxies client connections to another member. Each proxied client gets its own tunnel channel (`PeerLinks.dialFor`),
 * which starts with the client's identity (proxy-handshake.ts). Bytes are then relayed in both directions without being
 * parsed.
 *
 * Invariants: the client's input is held until the other member accepts the client, so nothing is sent twice; each side
 * is read only while little output is buffered for the other; a half-close is propagated, and if one side closes, the
 * other is closed too.
 */
import { ByteWriter, text } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import type { Stream } from '#node/io/transport.ts';
import type {
  ClientConnection,
  ClientHandler,
  Forwarder,
  UpstreamConnection,
  UpstreamEvents,
} from '#node/shard/ports.ts';
import { type HeldConnection, isHeld } from './client-socket.ts';
import { Connection } from './connection.ts';
import { FRAME_CLIENT, FRAME_HEADER_BYTES, writeFrame } from './frames.ts';
import type { PeerLinks } from './peers.ts';
import { encodeIntroduction } from './proxy-handshake.ts';
import { PROXY_STREAM_BYTES } from './connection-costs.ts';

/** The other member is not read while more than this many bytes are buffered for the client. */
const MAX_WAITING_BYTES = 64 * 1024;
/**
 * Further clients wait for their turn, so that the channels of five replicas stay below the other member's limit on
 * connections without a hello.
 */
const MAX_OPENING = 64;
/** The waiting clients fail if the other member has accepted none for this long. */
const QUEUE_STALL_MS = 6000;
/** The timeout for the other member to accept the client, from the start of its turn. */
const OPENING_TIMEOUT_MS = 2000;
/** The longest wait for replies after the listener has closed. */
const CLOSE_TIMEOUT_MS = 10_000;

export class ProxiedConnections implements Forwarder {
  readonly #links: PeerLinks;
  readonly #open = new Map<ProxiedConnection, string>();
  /** Those of the open connections that wait for their turn, in order, and those that have it. */
  readonly #waiting = new Map<ProxiedConnection, string>();
  readonly #opening = new Set<ProxiedConnection>();
  #progressAtMs = 0;

  constructor(links: PeerLinks) {
    this.#links = links;
  }

  open(
    client: ClientConnection,
    memberId: string,
    profile: object,
    events: UpstreamEvents,
  ): UpstreamConnection | null {
    invariant(isHeld(client), 'the client connection comes from the network layer');
    if (!this.#links.canProxyTo(memberId)) return null;
    const { remoteAddress, localAddress, tls, listener } = client;
    const { memberId: from } = this.#links;
    const to = memberId;
    const proxiedConnection: ProxiedConnection = new ProxiedConnection(
      client,
      encodeIntroduction({ from, to, remoteAddress, localAddress, tls, listener, profile }),
      {
        opened: () => {
          this.#progressAtMs = performance.now();
          this.#endTurn(proxiedConnection);
          events.opened();
        },
        closed: (reason) => {
          this.#open.delete(proxiedConnection);
          this.#endTurn(proxiedConnection);
          events.closed(reason);
        },
      },
    );
    this.#open.set(proxiedConnection, memberId);
    if (this.#waiting.size === 0) this.#progressAtMs = performance.now();
    this.#waiting.set(proxiedConnection, memberId);
    this.#startTurns();
    return proxiedConnection;
  }

  #endTurn(connection: ProxiedConnection): void {
    this.#waiting.delete(connection);
    if (this.#opening.delete(connection)) this.#startTurns();
  }

  #startTurns(): void {
    const isStalled = performance.now() - this.#progressAtMs > QUEUE_STALL_MS;
    for (const [connection, memberId] of this.#waiting) {
      if (this.#opening.size >= MAX_OPENING) return;
      this.#waiting.delete(connection);
      if (!isStalled && connection.dial(this.#links, memberId)) this.#opening.add(connection);
      else connection.close();
    }
  }

  /** Closes all connections proxied to `memberId`, after the link to that member has gone down. */
  lost(memberId: string): void {
    for (const [proxiedConnection, to] of this.#open)
      if (to === memberId) proxiedConnection.close();
  }
}

class ProxiedConnection implements UpstreamConnection {
  readonly fixedBytes = PROXY_STREAM_BYTES;
  readonly #client: HeldConnection;
  readonly #introduction: Uint8Array;
  readonly #stats = { inputBytes: 0, outputBytes: 0 };
  /** Null until the other member is reached. */
  #upstream: Connection | null = null;
  readonly #events: UpstreamEvents;
  #timer: NodeJS.Timeout | undefined;
  /** Bytes received from the other member before relaying starts. */
  readonly #early = new ByteWriter();
  #state: 'opening' | 'opened' | 'passing' | 'closed' = 'opening';
  #reason = '';

  constructor(client: HeldConnection, introduction: Uint8Array, events: UpstreamEvents) {
    this.#client = client;
    this.#introduction = introduction;
    this.#events = events;
  }

  get memoryBytes(): number {
    return this.#upstream?.memoryBytes ?? 0;
  }

  /** A channel, unlike a socket, reports that it has drained however little it held. */
  get #isUpstreamFull(): boolean {
    return (this.#upstream?.bufferedBytes ?? 0) > 0;
  }

  /** Returns false if this connection or the link to the member has closed meanwhile. */
  dial(links: PeerLinks, memberId: string): boolean {
    if (this.#state === 'closed' || !links.dialFor(memberId, (result) => this.#dialed(result)))
      return false;
    this.#timer = setTimeout(() => this.#fail('timed out'), OPENING_TIMEOUT_MS);
    return true;
  }

  /** Introduces the client once the other member is reached. */
  #dialed(result: Stream | Error): void {
    if (result instanceof Error) {
      this.#fail(result.message);
      return;
    }
    if (this.#state === 'closed') {
      result.destroy();
      return;
    }
    const upstream = new Connection({
      id: 0,
      stream: result,
      tls: true,
      listener: '',
      closeTimeoutMs: CLOSE_TIMEOUT_MS,
      stats: this.#stats,
    });
    this.#upstream = upstream;
    const handler: ClientHandler = {
      data: (bytes, start, end) => this.#answered(bytes, start, end),
      drained: () => undefined,
      ended: () => this.#fail('closed by the other member'),
      closed: () => this.#closed(),
    };
    upstream.begin(handler, () => undefined);
    const frame = new ByteWriter();
    writeFrame(frame, FRAME_CLIENT, this.#introduction);
    upstream.send(frame.bytes, 0, frame.length);
  }

  take(first: Uint8Array<ArrayBuffer>): void {
    const client = this.#client;
    const upstream = this.#upstream;
    invariant(
      this.#state === 'opened' && upstream !== null,
      'relaying starts only once, after the connection has opened',
    );
    this.#state = 'passing';
    client.send(this.#early.bytes, FRAME_HEADER_BYTES, this.#early.length);
    upstream.follow(this.#toClient(upstream), () => undefined);
    client.follow(this.#fromClient(upstream), () => this.#dismiss());
    upstream.give(first);
    upstream.resume();
    if (client.hasEnded) upstream.finish();
    else if (!this.#isUpstreamFull) client.resume();
  }

  close(): void {
    this.#fail('');
    if (this.#state === 'passing') this.#client.destroy();
  }

  /** Handles the reply to the introduction and buffers any bytes that follow it. */
  #answered(bytes: Uint8Array, start: number, end: number): void {
    const early = this.#early;
    early.raw(bytes, start, end);
    if (this.#state === 'opened' || early.length < FRAME_HEADER_BYTES) return;
    if (early.bytes[FRAME_HEADER_BYTES - 1] !== FRAME_CLIENT) {
      this.#fail(`refused: ${text(early.bytes, FRAME_HEADER_BYTES, early.length)}`);
      return;
    }
    clearTimeout(this.#timer);
    this.#upstream?.pause();
    this.#state = 'opened';
    this.#events.opened();
  }

  #toClient(upstream: Connection): ClientHandler {
    const client = this.#client;
    return {
      data: (bytes, start, end) => {
        client.send(bytes, start, end);
        if (client.bufferedBytes > MAX_WAITING_BYTES) upstream.pause();
      },
      drained: () => client.resume(),
      ended: () => {
        client.close();
        upstream.close();
      },
      closed: () => {
        client.close();
        this.#closed();
      },
    };
  }

  #fromClient(upstream: Connection): ClientHandler {
    const client = this.#client;
    return {
      data: (bytes, start, end) => {
        upstream.send(bytes, start, end);
        if (this.#isUpstreamFull) client.pause();
      },
      drained: () => upstream.resume(),
      // The client's last commands still receive replies.
      ended: () => upstream.finish(),
      closed: () => upstream.close(),
    };
  }

  /** Stops reading from the client, delivers the outstanding replies, and then closes it. */
  #dismiss(): void {
    this.#client.pause();
    this.#upstream?.finish();
    setTimeout(() => this.close(), CLOSE_TIMEOUT_MS).unref();
  }

  #fail(reason: string): void {
    this.#reason ||= reason;
    if (this.#upstream !== null) {
      this.#upstream.destroy();
    } else if (this.#state !== 'closed') {
      this.#state = 'closed';
      setImmediate(() => this.#closed());
    }
  }

  #closed(): void {
    clearTimeout(this.#timer);
    this.#events.closed(this.#reason || (this.#upstream?.error?.message ?? ''));
  }
}
