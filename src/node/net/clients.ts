/**
 * The client port, TCP or TLS: accepts connections, hands their bytes to the shard, and sends replies.
 *
 * Where there are porters (`#node/io-threads`), other threads have the sockets, and do the handshakes.
 *
 * Invariants: `open` is called once a connection and `closed` once after it; no handler is called after
 * `closed`; no more than `maxConnections` are open.
 */
import type { Socket } from 'node:net';
import { ByteWriter, utf8 } from '#base/bytes.ts';
import type { ClientHandler, Clients } from '#node/shard/ports.ts';
import { Connection, type ConnectionIdentity } from './connection.ts';
import { Entrance, WIDE } from './listener.ts';
import { FRAME_CLIENT, writeFrame } from './frames.ts';
import { Handshakes } from './handshakes.ts';
import type { HeldConnection } from './client-socket.ts';
import type { Introduction, Origin } from './proxy-handshake.ts';
import { RawStream } from './raw-stream.ts';
import type { TlsFiles } from './tls-files.ts';

/** Threads that have the sockets of clients in place of this one. */
export interface SocketTakers {
  /** Sockets that they have. */
  readonly sockets: number;
  /** Has `listener` told of each client who has shown that he is one. To be called before the first {@link take}. */
  onOpened(listener: (client: TakenClient) => void): void;
  /**
   * Takes over a socket that was not read yet, when there are so many clients. False: this thread is to serve it, and
   * it is as it was.
   */
  take(socket: Socket, clients: number): boolean;
  /** Ends the threads. */
  close(): Promise<void>;
}

/** Makes the connection of a client whose socket another thread has. */
export type TakenClient = (identity: ConnectionIdentity) => HeldConnection;

export interface ClientListenerOptions {
  /** Name in descriptors and redirects. */
  readonly listener: string;
  readonly host: string;
  /** 0: any free port. */
  readonly port: number;
  /** null: plaintext. */
  readonly tls: TlsFiles | null;
  readonly clientAuth: 'none' | 'optional' | 'required';
  readonly maxConnections: number;
  /** Does the memory budget allow this many more connections? Absent: it always does. */
  readonly hasMemoryFor?: (count: number) => boolean;
  /** Of connections that are accepted from now on; 0: off. */
  readonly keepAliveSeconds: () => number;
  /** Longest TLS handshake. Default 10000. */
  readonly handshakeTimeoutMs?: number;
  /** How long a connection that is being closed may take to accept its last bytes. Default 10000. */
  readonly closeTimeoutMs?: number;
  /** False: do not use the shared read buffer. Default true. */
  readonly staticRead?: boolean;
  /** Null or absent: this thread has all sockets. */
  readonly takers?: SocketTakers | null;
}

/** Figures since start; plain numbers, read at a scrape. */
export interface ClientStats {
  open: number;
  accepted: number;
  rejected: number;
  inputBytes: number;
  outputBytes: number;
  /** Connections are read into the shared buffer. */
  staticRead: boolean;
}

const TOO_MANY = utf8('-ERR max number of clients reached\r\n');
/** Handshakes under way beyond maxConnections, so that a full server can still say so over TLS. */
const HANDSHAKE_ALLOWANCE = 64;

/** Says to another member that the client whom it passes on is taken. */
const TAKEN = new ByteWriter();
writeFrame(TAKEN, FRAME_CLIENT, new Uint8Array(0));

/** Who is turned away is not listened to. */
const DEAF: ClientHandler = {
  data: () => undefined,
  drained: () => undefined,
  closed: () => undefined,
};

let lastConnectionId = 0;

export class ClientListener {
  readonly stats: ClientStats = {
    open: 0,
    accepted: 0,
    rejected: 0,
    inputBytes: 0,
    outputBytes: 0,
    staticRead: false,
  };
  readonly #options: ClientListenerOptions;
  readonly #clients: Clients;
  readonly #connections = new Set<HeldConnection>();
  readonly #entrance: Entrance;
  readonly #handshakes: Handshakes;
  readonly #takers: SocketTakers | null;
  readonly #stopWatching: () => void;
  /** Of TLS clients, and those whose handshakes are under way. */
  #rawSockets = 0;

  constructor(options: ClientListenerOptions, clients: Clients) {
    const { host, port, tls, clientAuth, takers = null } = options;
    this.#options = options;
    this.#clients = clients;
    this.#takers = takers;
    this.#handshakes = new Handshakes(
      { tls: tls?.current ?? null, clientAuth, timeoutMs: options.handshakeTimeoutMs ?? 10_000 },
      (socket) => this.#begin(this.#connectionOf(socket)),
    );
    this.#stopWatching =
      tls?.onChange((material) => this.#handshakes.use(material)) ?? (() => undefined);
    // a socket that was read cannot be given to another thread
    const pauseOnConnect = takers !== null;
    this.#entrance = new Entrance(
      { host, port, width: WIDE, allowHalfOpen: true, noDelay: true, pauseOnConnect },
      (socket) => this.#accept(socket),
    );
    this.stats.staticRead = options.staticRead !== false && RawStream.isKnown;
    takers?.onOpened((client) => this.#begin(client(this.#identity())));
  }

  /** Begins to accept; resolves with the port. Rejects with the system's error (`EADDRINUSE`…). */
  listen(): Promise<number> {
    return this.#entrance.open();
  }

  /** Accepts no more; open connections go on. */
  stopAccepting(): void {
    this.#stopWatching();
    this.#entrance.close();
  }

  /** Stops accepting, sends what is queued, closes every connection; resolves when all are gone. */
  async close(): Promise<void> {
    this.stopAccepting();
    const gone = [...this.#connections].map((connection) => connection.gone);
    for (const connection of this.#connections) connection.dismiss();
    await Promise.all(gone);
    await this.#takers?.close();
  }

  /**
   * Another member passes a client on: takes the connection by `take`, and treats it as one that was accepted here. A
   * text says why not.
   */
  adopt(introduction: Introduction, take: () => Socket): string | null {
    const { forwarded } = this.#clients;
    if (forwarded?.areTaken !== true) return 'this member is not the primary';
    const socket = take();
    socket.write(TAKEN.written);
    this.#keepAlive(socket);
    this.#begin(this.#connectionOf(socket, introduction), (connection) =>
      forwarded.open(connection, introduction.profile),
    );
    return null;
  }

  /** The link to that member is down: whoever it passed on is gone. */
  lost(memberId: string): void {
    for (const connection of this.#connections) {
      if (connection.passedOnBy === memberId) connection.destroy();
    }
  }

  #accept(socket: Socket): void {
    // a reset is how clients leave; 'close' follows
    socket.on('error', () => undefined);
    if (this.#options.tls !== null && !this.#hasRoomFor(socket)) return;
    this.#keepAlive(socket);
    if (this.#takers?.take(socket, this.stats.open) !== true) this.#handshakes.begin(socket);
  }

  /** For one whose handshake has yet to begin. */
  #hasRoomFor(socket: Socket): boolean {
    const sockets = this.#rawSockets + (this.#takers?.sockets ?? 0);
    const handshakes = sockets - this.stats.open - HANDSHAKE_ALLOWANCE;
    const lacksMemory = handshakes > 0 && this.#options.hasMemoryFor?.(handshakes) === false;
    if (lacksMemory || sockets >= this.#options.maxConnections + HANDSHAKE_ALLOWANCE) {
      this.stats.rejected++;
      socket.destroy();
      return false;
    }
    this.#rawSockets++;
    socket.on('close', () => this.#rawSockets--);
    return true;
  }

  #keepAlive(socket: Socket): void {
    const seconds = this.#options.keepAliveSeconds();
    if (seconds > 0) socket.setKeepAlive(true, seconds * 1000);
  }

  #connectionOf(socket: Socket, origin?: Origin): Connection {
    socket.on('error', () => undefined);
    const { staticRead, closeTimeoutMs = 10_000 } = this.#options;
    return new Connection({
      ...this.#identity(origin),
      socket,
      ...(origin === undefined ? {} : { origin }),
      byStream: staticRead === false,
      closeTimeoutMs,
    });
  }

  #identity(origin?: Origin): ConnectionIdentity {
    return {
      id: ++lastConnectionId,
      tls: origin?.tls ?? this.#options.tls !== null,
      listener: origin?.listener ?? this.#options.listener,
      stats: this.stats,
    };
  }

  #begin(
    connection: HeldConnection,
    open: (connection: HeldConnection) => ClientHandler = (one) => this.#clients.open(one),
  ): void {
    const { maxConnections, hasMemoryFor } = this.#options;
    if (this.stats.open >= maxConnections || hasMemoryFor?.(1) === false) {
      this.stats.rejected++;
      connection.begin(DEAF, () => undefined);
      connection.send(TOO_MANY, 0, TOO_MANY.length);
      connection.close();
      return;
    }
    this.stats.open++;
    this.stats.accepted++;
    this.#connections.add(connection);
    connection.begin(open(connection), () => {
      this.#connections.delete(connection);
      this.stats.open--;
    });
  }
}
