/**
 * Simulates an I/O thread between a client and a member, using the real connection class of `src/node/net/io-threads`.
 * The thread's messages arrive late but in order, and input arrives in pieces. The member therefore writes to clients
 * that have disconnected, and receives commands from clients that it has closed. Replies reach the client immediately,
 * because the rules check them at the time they are sent.
 */
import { IoThreadConnection } from '#node/net/io-threads/connection.ts';
import { ASK, BYTES, CLOSE, DESTROY } from '#node/net/io-threads/messages.ts';
import type { ClientHandler, Clients } from '#node/shard/ports.ts';
import type { SimConnection } from '../clients/client.ts';
import type { World } from './world.ts';

const USUAL_DELAY_MS = 0.05;
/** The longest time that the thread occasionally waits for a CPU. */
const LONGEST_DELAY_MS = 20;

/**
 * Works like `clients.open(client)`, with an I/O thread in between. `deliver` runs a function on the command thread.
 */
export function openViaIoThread(
  world: World,
  clients: Clients,
  client: SimConnection,
  deliver: (run: () => void) => void,
): ClientHandler {
  const { random } = world;
  const pipe: (() => void)[] = [];
  const later = (message: () => void): void => {
    pipe.push(message);
    const delayMs = random.chance(0.02) ? random.below(LONGEST_DELAY_MS) : USUAL_DELAY_MS;
    world.after(delayMs, () => deliver(() => pipe.shift()?.()));
  };
  const { id, remoteAddress, localAddress, tls, listener } = client;
  const connection = new IoThreadConnection({
    id,
    remoteAddress,
    localAddress,
    tls,
    listener,
    serverName: '',
    fd: -1,
    events: { reads: 0, writes: 0 },
    stats: { inputBytes: 0, outputBytes: 0 },
    post: (kind, bytes, start, end) => {
      if (client.closedByMember) return;
      if (kind === BYTES) client.send(bytes, start, end);
      else if (kind === ASK) later(() => connection.taken());
      else if (kind === CLOSE || kind === DESTROY) client.destroy();
    },
  });
  connection.begin(clients.open(connection), () => {});
  return {
    data: (bytes, start, end) => {
      if (client.closedByMember) return;
      const cut = random.chance(0.2) ? start + random.below(end - start) : start;
      if (cut > start) later(() => connection.received(bytes, start, cut));
      later(() => connection.received(bytes, cut, end));
    },
    drained: () => {},
    closed: () => later(() => connection.closed()),
  };
}
