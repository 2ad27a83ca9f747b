/**
 * Simulates a reconnect storm: `node login-storm-process.ts PORT SECONDS FILE` (protocol in client-process.ts), where
 * FILE holds a {@link LoginStorm}. Each client connects, sends AUTH, resets the connection and starts again.
 */
import { readFileSync } from 'node:fs';
import { awaitStart, fail, open, report } from './client-process.ts';
import { MeasuredTime } from './measured-time.ts';
import { encode } from './template.ts';

export interface LoginStorm {
  readonly clients: number;
  readonly user: string;
  /** Used in round-robin order. */
  readonly passwords: readonly string[];
  readonly isAccepted: boolean;
  /** If false, a client repeats AUTH on its connection, which reaches a higher rate. */
  readonly reconnects: boolean;
}

const PLUS = 0x2b;

const [port, seconds] = process.argv.slice(2, 4).map(Number);
const storm = JSON.parse(readFileSync(process.argv[4], 'utf8')) as LoginStorm;
const requests = storm.passwords.map((password) =>
  Buffer.from(encode(['AUTH', storm.user, password])),
);
const buffer = new Uint8Array(1024);
let sent = 0;

async function connect(time: MeasuredTime): Promise<void> {
  let sentMs = 0;
  const logIn = (): void => {
    sentMs = performance.now();
    socket.write(requests[sent++ % requests.length]);
  };
  const received = (bytes: Uint8Array, length: number): void => {
    if ((bytes[0] === PLUS) !== storm.isAccepted)
      fail(Buffer.from(bytes.subarray(0, length)).toString());
    const observed = time.done(sentMs, 1);
    if (observed !== null) {
      report(observed);
    } else if (storm.reconnects) {
      socket.resetAndDestroy();
      void connect(time);
    } else {
      logIn();
    }
  };
  const socket = await open(port, { buffer, received });
  logIn();
}

await awaitStart();
const time = new MeasuredTime(seconds);
for (let client = 0; client < storm.clients; client++) void connect(time);
