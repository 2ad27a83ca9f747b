/** Opens a plaintext or TLS connection to a local server, reading into a buffer that the caller provides. */
import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';

export interface Endpoint {
  readonly port: number;
  /** The CA file to trust; null or absent for plaintext. */
  readonly caFile?: string | null | undefined;
}

export interface Dialling {
  /** Connections may share the buffer, because its content is consumed before {@link received} returns. */
  readonly buffer: Uint8Array;
  /** Called when bytes[0, length) arrive. `bytes` is `buffer`, except with TLS. */
  readonly received: (bytes: Uint8Array, length: number) => void;
  readonly ready?: () => void;
}

export function dial({ port, caFile }: Endpoint, { buffer, received, ready }: Dialling): Socket {
  const target = { host: '127.0.0.1', port, noDelay: true };
  if (typeof caFile === 'string') {
    const socket = connectTls({ ...target, ca: readFileSync(caFile) }, ready);
    socket.setNoDelay(true);
    socket.on('data', (chunk: Buffer) => received(chunk, chunk.length));
    return socket;
  }
  const callback = (length: number): boolean => {
    received(buffer, length);
    return true;
  };
  const socket = connect({ ...target, onread: { buffer, callback } });
  if (ready !== undefined) socket.once('connect', ready);
  return socket;
}
