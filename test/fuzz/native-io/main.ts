/**
 * Exercises a build of the native I/O module: `main.ts MODULE SEED CONVERSATIONS FILE`. It exits with an error if the
 * module breaks the transport's contract or leaks a descriptor. The module runs in threads that then end, the last one
 * with open connections, so that a leak checker sees everything that it fails to free.
 */
import { once } from 'node:events';
import { openSync, readdirSync } from 'node:fs';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import { invariant } from '#base/invariant.ts';
import { Prng } from '#base/prng.ts';
import { type NativeModule, openNativeModule } from '#node/io/native/module.ts';
import { NativeTransport } from '#node/io/native/transport.ts';
import { PortableTransport } from '#node/io/portable/transport.ts';
import type { StreamSettings, Transport } from '#node/io/transport.ts';
import { issue, makeCa, type TestLeaf } from '#node/net/testing/certificates.ts';
import { Conversation, type World } from './conversation.ts';
import { startRelay } from './relay.ts';

const CONCURRENCY = 16;
const host = '127.0.0.1';

interface Task {
  readonly path: string;
  readonly seed: number;
  readonly count: number;
  readonly file: number;
  readonly leaf: TestLeaf;
  readonly foreignLeaf: TestLeaf;
}

class Driver implements World {
  readonly random: Prng;
  /** Conversations with and without a fault. */
  readonly totals = { broken: 0, complete: 0 };
  readonly #task: Task;
  readonly #module: NativeModule;
  readonly #native: Transport;
  readonly #open = new Set<Conversation>();
  readonly #extra: Promise<void>[] = [];
  #left: number;

  constructor(task: Task, module: NativeModule) {
    this.random = new Prng(task.seed);
    this.#task = task;
    this.#module = module;
    this.#native = new NativeTransport(module);
    this.#left = task.count;
  }

  async run(): Promise<void> {
    const loop = async (): Promise<void> => {
      while (this.#left-- > 0) await this.#converse();
    };
    await Promise.all([this.#writeFile(), ...Array.from({ length: CONCURRENCY }, loop)]);
    while (this.#extra.length > 0) await this.#extra.pop();
  }

  disturb(): void {
    const ends = [...this.#open].flatMap((conversation) => conversation.ends);
    ends.at(this.random.below(ends.length + 1))?.destroy();
    if (this.#left-- > 0) this.#extra.push(this.#converse());
  }

  async #converse(): Promise<void> {
    const { random } = this;
    const conversation = new Conversation(this);
    const sides = [this.#native, random.chance(0.6) ? this.#native : new PortableTransport()];
    const [server, client] = random.chance(0.5) ? sides : sides.toReversed();
    const isTls = random.chance(0.7);
    // Node's own TLS server leaks each client certificate, which the leak checker would report.
    const peerCertificate = server === this.#native ? 'required' : 'none';
    const isForeign = isTls && random.chance(0.05);
    const settings = (leaf: TestLeaf): StreamSettings => {
      const [cert, key, ca] = [leaf.cert, leaf.key, leaf.ca].map((pem) => Buffer.from(pem));
      const certificates = { cert, key, ca };
      return {
        tls: isTls ? { certificates, minVersion: 'TLSv1.2', peerCertificate } : null,
        timeoutMs: 20_000,
        readBudgetBytes: 2 ** (16 + random.below(5)),
      };
    };
    const onFault = (): void => {
      conversation.isBroken = true;
    };
    if (isForeign) onFault();
    const attach = conversation.attach.bind(conversation);
    const acceptor = server.acceptor(settings(this.#task.leaf), { ready: attach, failed: attach });
    const listener = await server.listen({ host, port: 0, backlog: 1, reusePort: false }, (one) => {
      listener.close();
      acceptor.begin(one);
    });
    const relay = { random, toPort: listener.port, mayCorrupt: isTls, onFault };
    const port = random.chance(0.5) ? await startRelay(relay) : listener.port;
    const { leaf, foreignLeaf } = this.#task;
    this.#open.add(conversation);
    client.dialer(settings(isForeign ? foreignLeaf : leaf)).dial({ host, port }, attach);
    await conversation.done;
    this.#open.delete(conversation);
    this.totals[conversation.isBroken ? 'broken' : 'complete']++;
  }

  /** Keeps the writer thread busy beside the sockets. */
  async #writeFile(): Promise<void> {
    const module = this.#module;
    const bytes = new Uint8Array(1 << 20);
    invariant(module.binding.startWriter() === 0, 'the writer thread starts');
    while (this.#left > 0) {
      const length = this.random.below(bytes.length);
      const written = new Promise<number>((resolve) => (module.onWritten = resolve));
      module.binding.writeFile(this.#task.file, bytes, length, 0);
      invariant((await written) === length, 'a write is complete');
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  }
}

async function runThread(task: Task): Promise<void> {
  const module = openNativeModule(task.path);
  if (module instanceof Error) throw module;
  const driver = new Driver(task, module);
  const halfway = setInterval(() => {
    if (task.count !== Infinity || driver.totals.complete <= 2) return;
    parentPort?.postMessage(null);
    // The thread is terminated here, with its sockets open. Between `accept` and `adopt`, nothing would own a descriptor.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  }, 5);
  await driver.run();
  clearInterval(halfway);
  console.log(JSON.stringify(driver.totals));
}

async function runThreads([path, seed, count, filePath]: readonly string[]): Promise<void> {
  const ca = await makeCa();
  const [leaf, foreignLeaf] = [await issue(ca), { ...(await issue(await makeCa())), ca: ca.pem }];
  const file = openSync(filePath, 'w');
  const start = (conversations: number): Worker => {
    const task: Task = { path, seed: Number(seed), count: conversations, file, leaf, foreignLeaf };
    return new Worker(import.meta.filename, { workerData: task });
  };
  // Node opens a few descriptors for its first thread and keeps them.
  await once(start(0), 'exit');
  const before = readdirSync('/proc/self/fd').length;
  const [code] = (await once(start(Number(count)), 'exit')) as [number];
  invariant(code === 0, 'every conversation ends');
  invariant(
    readdirSync('/proc/self/fd').length === before,
    'a finished thread leaves no descriptor',
  );
  const busy = start(Infinity);
  await once(busy, 'message');
  await busy.terminate();
  invariant(
    readdirSync('/proc/self/fd').length === before,
    'a terminated thread leaves no descriptor',
  );
}

await (isMainThread ? runThreads(process.argv.slice(2)) : runThread(workerData as Task));
