import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { setImmediate as nextRound } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { Entrance, WIDE } from './listener.ts';

const host = '127.0.0.1';

function entranceAt(port: number, width: number, accepted: Socket[] = []): Entrance {
  const entrance = new Entrance({ host, port, width }, (socket) => accepted.push(socket));
  onTestFinished(() => {
    entrance.close();
    for (const socket of accepted) socket.destroy();
  });
  return entrance;
}

/** Blocks this thread until `count` connections are waiting on the port. */
function crowdAt(port: number, count: number): void {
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
    const count = 10 * WIDE;
    const accepted: Socket[] = [];
    crowdAt(await entranceAt(0, WIDE, accepted).open(), count);
    let rounds = 0;
    for (; accepted.length < count; rounds++) await nextRound();
    // The kernel distributes connections by hash: 10 per socket on average, and 50 with a probability of 1 in 10^17.
    expect(rounds).toBeLessThan(50);
  },
);

test.each([
  [WIDE, WIDE],
  [WIDE, 1],
  [1, WIDE],
])(
  'a port with %i listening sockets stays open and cannot be opened by a listener with %i',
  async (first, second) => {
    const accepted: Socket[] = [];
    const port = await entranceAt(0, first, accepted).open();
    await expect(entranceAt(port, second).open()).rejects.toMatchObject({ code: 'EADDRINUSE' });
    crowdAt(port, WIDE);
    while (accepted.length < WIDE) await nextRound();
  },
);

test('a listener opens the requested port', async () => {
  const any = entranceAt(0, 1);
  const port = await any.open();
  any.close();
  const accepted: Socket[] = [];
  expect(await entranceAt(port, WIDE, accepted).open()).toBe(port);
  crowdAt(port, 1);
  while (accepted.length === 0) await nextRound();
});

test.each(['after', 'while'])(
  'no connection is accepted if the listener is closed %s it opens',
  async (when) => {
    const entrance = entranceAt(0, WIDE);
    const opening = entrance.open();
    if (when === 'after') await opening;
    entrance.close();
    const socket = connect(await opening, host);
    expect(await once(socket, 'error')).toMatchObject([{ code: 'ECONNREFUSED' }]);
  },
);
