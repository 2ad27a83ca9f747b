import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { setImmediate as nextRound } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { testTransport } from '#node/io/testing/paths.ts';
import type { AcceptedSocket } from '#node/io/transport.ts';
import { Listener, STORM_SOCKETS } from './listener.ts';

const host = '127.0.0.1';
const transport = testTransport();

function listenerAt(port: number, width: number, accepted: AcceptedSocket[] = []): Listener {
  const listener = new Listener({ transport, host, port, width }, (socket) =>
    accepted.push(socket),
  );
  onTestFinished(() => {
    listener.close();
    for (const socket of accepted) transport.reject(socket);
  });
  return listener;
}

/** Blocks this thread until `count` connections are waiting on the port. */
function connectStorm(port: number, count: number): void {
  const program = `
    let left = ${count};
    for (let i = 0; i < ${count}; i++) {
      net.connect(${port}, '${host}', () => --left === 0 && process.exit());
    }`;
  execFileSync(process.execPath, ['-e', program]);
}

test.runIf(process.platform === 'linux')(
  'a connection storm is accepted in a few event-loop iterations, not one connection in each',
  async () => {
    const count = 10 * STORM_SOCKETS;
    const accepted: AcceptedSocket[] = [];
    connectStorm(await listenerAt(0, STORM_SOCKETS, accepted).open(), count);
    let rounds = 0;
    for (; accepted.length < count; rounds++) await nextRound();
    // The kernel distributes connections by hash: 10 per socket on average, and 50 with a probability of 1 in 10^17.
    expect(rounds).toBeLessThan(50);
  },
);

test.each([
  [STORM_SOCKETS, STORM_SOCKETS],
  [STORM_SOCKETS, 1],
  [1, STORM_SOCKETS],
])(
  'a port with %i listening sockets stays open and cannot be opened by a listener with %i',
  async (first, second) => {
    const accepted: AcceptedSocket[] = [];
    const port = await listenerAt(0, first, accepted).open();
    await expect(listenerAt(port, second).open()).rejects.toMatchObject({ code: 'EADDRINUSE' });
    connectStorm(port, STORM_SOCKETS);
    while (accepted.length < STORM_SOCKETS) await nextRound();
  },
);

test('a listener opens the requested port', async () => {
  const any = listenerAt(0, 1);
  const port = await any.open();
  any.close();
  const accepted: AcceptedSocket[] = [];
  expect(await listenerAt(port, STORM_SOCKETS, accepted).open()).toBe(port);
  connectStorm(port, 1);
  while (accepted.length === 0) await nextRound();
});

test.each(['after', 'while'])(
  'no connection is accepted if the listener is closed %s it opens',
  async (when) => {
    const listener = listenerAt(0, STORM_SOCKETS);
    const opening = listener.open();
    if (when === 'after') await opening;
    listener.close();
    const socket = connect(await opening, host);
    expect(await once(socket, 'error')).toMatchObject([{ code: 'ECONNREFUSED' }]);
  },
);
