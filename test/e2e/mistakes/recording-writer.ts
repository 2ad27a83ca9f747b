/** Writes numbered keys to the cluster `shop` through any outage, and verifies all that were acknowledged. */
import { eventually } from '#base/testing/eventually.ts';
import { ClientPod, type RunningProgram } from '../client-pod.ts';
import type { Namespace } from '../cluster.ts';

const NODE = ['node', '--input-type=module'];
const CONNECT = `
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from 'ioredis';

const connect = (tls) =>
  new Cluster([{ host: 'shop', port: 6379 }], {
    dnsLookup: (address, callback) => callback(null, address),
    clusterRetryStrategy: () => null,
    slotsRefreshTimeout: 3000,
    redisOptions: { tls, connectTimeout: 3000 },
  }).on('error', () => undefined);
`;

/** Prints the number of each acknowledged key. It trusts any CA, so that it keeps writing while the CA is replaced. */
const WRITE = `${CONNECT}
let isStopped = false;
process.stdin.once('data', () => (isStopped = true));
for (let number = 0, client = null; !isStopped; number++) {
  client ??= connect({ rejectUnauthorized: false });
  const reply = await Promise.race([client.set('key:' + number, number).catch(() => null), sleep(4000)]);
  if (reply === 'OK') console.log(number);
  else client = void client.disconnect();
  await sleep(reply === 'OK' ? 80 : 500);
}
process.stdout.write('', () => process.exit(0));
`;

/** Prints those of `numbers` whose keys are lost. ioredis sends GETEX only to primaries. */
const VERIFY = `${CONNECT}
setTimeout(() => process.exit(1), 60_000);
const client = connect({ ca });
const lost = [];
while (numbers.length > 0) {
  const read = async (number) => (await client.getex('key:' + number)) === number || lost.push(number);
  await Promise.all(numbers.splice(0, 500).map(read));
}
process.stdout.write(JSON.stringify(lost), () => process.exit(0));
`;

export class RecordingWriter {
  readonly #namespace: Namespace;
  readonly #pod: ClientPod;
  readonly #program: RunningProgram;

  private constructor(namespace: Namespace, pod: ClientPod) {
    this.#namespace = namespace;
    this.#pod = pod;
    this.#program = pod.start([...NODE, '--eval', WRITE], {});
  }

  static async start(namespace: Namespace): Promise<RecordingWriter> {
    return new RecordingWriter(namespace, await ClientPod.start(namespace, { caConfigMap: '' }));
  }

  /** Waits until `count` more writes are acknowledged. */
  async advance(count: number): Promise<void> {
    const program = this.#program;
    const wanted = program.lines.length + count;
    await eventually('writes are acknowledged', 180_000, async () => {
      if (program.failure !== '') throw new Error(program.failure);
      return program.lines.length >= wanted || undefined;
    });
  }

  /** Reads every acknowledged key with the published CA, and returns their number. Only errors are retried. */
  async verify(): Promise<number> {
    const numbers = [...this.#program.lines];
    const lost = await eventually('all keys are readable', 180_000, async () => {
      const { data } = await this.#namespace.get<{ data: Record<string, string> }>(
        'configmap',
        'shop-ca',
      );
      const input = `const [ca, numbers] = ${JSON.stringify([data['ca.crt'], numbers])};`;
      return JSON.parse(await this.#pod.script([...NODE, '-'], input + VERIFY)) as string[];
    });
    if (lost.length > 0)
      throw new Error(
        `${lost.length} of ${numbers.length} acknowledged writes are lost: ${lost.slice(0, 20).join(', ')}`,
      );
    return numbers.length;
  }

  async stop(): Promise<void> {
    await this.#program.stop();
  }
}
