/** Relays one TCP connection in random pieces, which splits TLS records. It can also reset or corrupt it. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { setImmediate as nextIteration } from 'node:timers/promises';
import type { Prng } from '#base/prng.ts';

export interface RelayOptions {
  readonly random: Prng;
  readonly toPort: number;
  /** Only TLS can detect a changed byte. */
  readonly mayCorrupt: boolean;
  /** Called before a fault is injected. */
  readonly onFault: () => void;
}

/** Resolves with the port on which it accepts one connection. */
export async function startRelay(options: RelayOptions): Promise<number> {
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (near) => {
    server.close();
    const far = connect({ host: '127.0.0.1', port: options.toPort, allowHalfOpen: true });
    far.setNoDelay(true).on('error', () => near.destroy());
    near.on('error', () => far.destroy());
    far.once('connect', () => {
      void pump(near, far, options);
      void pump(far, near, options);
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

async function pump(from: Socket, to: Socket, options: RelayOptions): Promise<void> {
  const { random } = options;
  try {
    for await (const chunk of from.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
      for (let at = 0; at < chunk.length;) {
        const piece = chunk.subarray(at, at + 1 + random.below(2 ** (4 + random.below(14))));
        at += piece.length;
        if (random.chance(0.0005)) {
          options.onFault();
          if (!options.mayCorrupt || random.chance(0.5)) throw new Error('reset');
          piece[random.below(piece.length)] ^= 1;
        }
        await new Promise<void>((resolve, reject) =>
          to.write(piece, (error) => (error ? reject(error) : resolve())),
        );
        await nextIteration();
      }
    }
    to.end();
  } catch {
    for (const socket of [from, to]) {
      if (socket.writable) socket.resetAndDestroy();
      else socket.destroy();
    }
  }
}
