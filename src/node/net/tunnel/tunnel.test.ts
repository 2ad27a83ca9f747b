/** Tests tunnels on a real connection. */
import { randomBytes } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import { testTransport } from '#node/io/testing/paths.ts';
import { IGNORE_STREAM, type Stream } from '#node/io/transport.ts';
import { WINDOW_BYTES } from './channel.ts';
import { Tunnel } from './tunnel.ts';

const SETTINGS = { tls: null, timeoutMs: 10_000, readBudgetBytes: 1 << 20 };
const POLL = { timeout: 30_000 };
const DATA = new Uint8Array(randomBytes(2 << 20));
const closed = () => undefined;

async function connect(accepted: (stream: Stream) => void, silenceMs = 60_000) {
  const transport = testTransport();
  const far = Promise.withResolvers<Stream>();
  const near = Promise.withResolvers<Tunnel>();
  const acceptor = transport.acceptor(SETTINGS, {
    ready: (stream) => {
      stream.handler = new Tunnel(stream, { silenceMs: 60_000, accepted, closed });
      far.resolve(stream);
    },
    failed: far.reject,
  });
  const address = { host: '127.0.0.1', port: 0, backlog: 1, reusePort: false };
  const listener = await transport.listen(address, (socket) => acceptor.begin(socket));
  transport.dialer(SETTINGS).dial({ host: listener.host, port: listener.port }, (result) => {
    if (result instanceof Error) near.reject(result);
    else near.resolve(new Tunnel(result, { silenceMs, accepted: null, closed }));
  });
  const [tunnel, peer] = await Promise.all([near.promise, far.promise]);
  listener.close();
  onTestFinished(() => {
    tunnel.close();
    peer.destroy();
  });
  return { tunnel, peer };
}

function echo(stream: Stream) {
  stream.handler = {
    ...IGNORE_STREAM,
    data: (...range) => stream.write(...range),
    ended: () => stream.end(),
  };
}

test(`each channel delivers its bytes in order while others pause, stall and reset (SEED=${SEED})`, async () => {
  const random = new Prng(SEED);
  const { tunnel } = await connect(echo);
  const runs = Array.from({ length: 120 }, (_, at) => {
    const stream = tunnel.open();
    const kind = ['stalls', 'resets', 'reads', 'reads'][at % 4];
    const sent = DATA.subarray(at, at + 1 + random.below(2 ** random.below(21)));
    const run = { kind, sent, chunks: [] as Uint8Array[], events: [] as string[] };
    stream.handler = {
      ...IGNORE_STREAM,
      data: (bytes, start, end) => {
        run.chunks.push(bytes.slice(start, end));
        if (kind === 'resets') stream.destroy();
        else if (kind === 'stalls' || random.below(3) === 0) stream.pause();
        if (kind === 'reads') setImmediate(() => stream.resume());
      },
      ended: () => run.events.push('ended'),
      closed: () => run.events.push('closed'),
    };
    const cut = random.below(sent.length);
    stream.write(sent, 0, cut);
    if (random.below(2) === 0) stream.writeOwned(sent.slice(cut));
    else stream.writeShared({ bytes: sent.subarray(cut), holders: 0 });
    stream.end();
    return run;
  });
  await expect
    .poll(() => new Set(runs.map(({ kind, events }) => [kind, ...events].join(' '))), POLL)
    .toEqual(new Set(['stalls', 'resets closed', 'reads ended closed']));
  const isRight = ({ kind, chunks, sent }: (typeof runs)[number]) => {
    const received = Buffer.concat(chunks);
    return kind === 'reads' ? received.equals(sent) : received.length <= WINDOW_BYTES;
  };
  expect(runs.findIndex((run) => !isRight(run))).toBe(-1);
});

test('a close is visible before unsent data, and before the data of the same iteration', async () => {
  const accepted: Stream[] = [];
  const { tunnel } = await connect((stream) => accepted.push(stream));
  const [worker, producer] = [tunnel.open(), tunnel.open()];
  await expect.poll(() => accepted.length, POLL).toBe(2);
  const seen = Promise.withResolvers();
  accepted[0].pause();
  accepted[1].handler = { ...IGNORE_STREAM, data: () => seen.resolve(accepted[0].hasPeerClosed()) };
  worker.write(DATA, 0, DATA.length);
  producer.write(DATA, 0, 1);
  worker.end();
  expect(await seen.promise).toBe(true);
});

test('the channels close if the peer stops answering', async () => {
  const { tunnel, peer } = await connect(echo, 100);
  peer.pause();
  const { promise, resolve } = Promise.withResolvers();
  tunnel.open().handler = { ...IGNORE_STREAM, closed: resolve };
  expect(await promise).toBeInstanceOf(Error);
  expect(tunnel.canOpen).toBe(false);
});
