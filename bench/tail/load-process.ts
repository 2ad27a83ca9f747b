/**
 * Sends GET and SET at fixed rates, whether or not replies arrive, so that a stall delays every request within it.
 * Readers and writers have separate connections. load.ts starts this process and controls it through messages.
 * It uses the member's transport, because Node's TLS sockets would take most of the CPU that it shares with followers.
 */
import { readFileSync } from 'node:fs';
import { slotOfKey } from '#base/slot.ts';
import { choosePath, transportOf } from '#node/io/paths.ts';
import { IGNORE_STREAM, type Stream } from '#node/io/transport.ts';
import { fail } from '#bench/load/client-process.ts';
import { ReplyScanner } from '#bench/load/reply-scanner.ts';
import { compile, writeDigits } from '#bench/load/template.ts';
import { incompressible } from '#bench/servers/incompressible.ts';
import type { CertificateFiles } from '#bench/servers/peers.ts';
import type { LoadRequest, Samples, SteadyLoad } from './load.ts';

/** Valkey reads one TLS record of a connection between two syncs, so fewer connections would queue requests. */
const CONNECTIONS = 50;
const INTERVAL_MS = 1;
/** The load uses the keys that stay in the first shard when a second one is added. */
const KEPT_SLOTS = 8192;

interface Link {
  readonly stream: Stream;
  readonly sentMs: number[];
}

const load = JSON.parse(process.argv[2]) as SteadyLoad;
const files = JSON.parse(process.argv[3]) as CertificateFiles;
const key = Buffer.from('key:000000000000');
const keyNumbers = Uint32Array.from({ length: load.keys }, (_, number) => number).filter(
  (number) => {
    writeDigits(key, 'key:'.length, number);
    return slotOfKey(key, 0, key.length) < KEPT_SLOTS;
  },
);
const templates = {
  get: compile('GET key:__rand_int__'),
  set: compile(`SET key:__rand_int__ ${incompressible(load.valueBytes)}`),
};
const certificates = {
  cert: readFileSync(files.certificate),
  key: readFileSync(files.key),
  ca: readFileSync(files.ca),
};
const dialer = transportOf(choosePath('auto').path).dialer({
  tls: { certificates, minVersion: 'TLSv1.3', peerCertificate: 'required' },
  timeoutMs: 10_000,
  readBudgetBytes: 1 << 16,
});
const links: Record<'get' | 'set', Link[]> = { get: [], set: [] };
let samples: Samples = { get: [], set: [], generator: [] };
let connectedPort = 0;
let timer: NodeJS.Timeout | undefined;

function connect(port: number, kind: 'get' | 'set'): Promise<Link> {
  const scanner = new ReplyScanner();
  const sentMs: number[] = [];
  const data = (bytes: Uint8Array, from: number, end: number): void => {
    const nowMs = performance.now();
    for (let count = scanner.scan(bytes, from, end); count > 0; count--)
      samples[kind].push(nowMs - (sentMs.shift() ?? 0));
    if (scanner.error !== '') fail(scanner.error);
  };
  const ended = (): void => fail('the server closed a connection');
  return new Promise((resolve) =>
    dialer.dial({ host: '127.0.0.1', port }, (stream) => {
      if (stream instanceof Error) fail(stream.message);
      stream.handler = {
        ...IGNORE_STREAM,
        data,
        ended,
        closed: (error) => error !== null && ended(),
      };
      resolve({ stream, sentMs });
    }),
  );
}

function start(): void {
  const startMs = performance.now();
  const sent = { get: 0, set: 0 };
  let lastMs = startMs;
  timer = setInterval(() => {
    const nowMs = performance.now();
    samples.generator.push(Math.max(0, nowMs - lastMs - INTERVAL_MS));
    lastMs = nowMs;
    for (const kind of ['set', 'get'] as const) {
      while (sent[kind] < ((nowMs - startMs) * load.perSecond[kind]) / 1000) {
        const { stream, sentMs } = links[kind][sent[kind]++ % CONNECTIONS];
        const { bytes, placeholders } = templates[kind];
        writeDigits(
          bytes,
          placeholders[0].offset,
          keyNumbers[Math.floor(Math.random() * keyNumbers.length)],
        );
        sentMs.push(performance.now());
        stream.write(bytes, 0, bytes.length);
      }
    }
  }, INTERVAL_MS);
}

async function handle(request: LoadRequest): Promise<void> {
  if (request.type === 'start') {
    for (const kind of ['get', 'set'] as const) {
      if (request.port !== connectedPort)
        for (const { stream } of links[kind].splice(0)) stream.destroy();
      while (links[kind].length < CONNECTIONS) links[kind].push(await connect(request.port, kind));
    }
    connectedPort = request.port;
    start();
  } else if (request.type === 'stop') {
    clearInterval(timer);
    const all = [...links.get, ...links.set];
    while (all.some(({ sentMs }) => sentMs.length > 0))
      await new Promise((resolve) => setTimeout(resolve, INTERVAL_MS));
  }
  process.send?.(samples);
  samples = { get: [], set: [], generator: [] };
}

process.on('message', (request: LoadRequest) => void handle(request));
process.on('disconnect', () => process.exit(0));
process.send?.(samples);
