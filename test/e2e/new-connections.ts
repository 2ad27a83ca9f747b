/** Opens new TLS connections again and again while a cluster changes. */
import { eventually } from '#base/testing/eventually.ts';
import type { Load } from './load.ts';

/** Each connection runs one command. The program ends when a line arrives on stdin. */
const PROGRAM = `
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { topology } from './member.mjs';

const read = () => readFileSync('/ca/ca.crt');
const first = read();
const { redis, shards } = await topology();
redis.disconnect();
const hosts = process.env.HOSTS?.split(',') ?? [process.env.HOST, ...shards.flatMap(({ nodes }) => nodes.map((one) => one.endpoint))];
let isStopped = false;
process.stdin.once('data', () => (isStopped = true));
for (let count = 0; !isStopped; count++) {
  const ca = process.env.CA_READ === 'once' ? first : read();
  const host = hosts[count % hosts.length];
  const client = new Redis({ host, username: process.env.REDIS_USER, password: process.env.PASSWORD, tls: { ca }, retryStrategy: () => null });
  let cause = '';
  client.on('error', (error) => (cause = error.message));
  console.log(await client.ping().catch((error) => host + ': ' + (cause || error.message)));
  client.disconnect();
  await sleep(Number(process.env.PAUSE_MS ?? 100));
}
process.stdout.write('', () => process.exit(0));
`;

/**
 * Runs `change` while a program connects. Returns the errors. The program connects to the comma-separated setting
 * `HOSTS`, or else to `HOST` and every data member.
 *
 * @param caRead whether the program reads the mounted CA only at its start, or for each connection
 */
export async function withNewConnections(
  { pod, settings }: Load,
  caRead: 'once' | 'always',
  change: () => Promise<unknown>,
): Promise<readonly string[]> {
  const words = ['node', '--input-type=module', '--eval', PROGRAM];
  const program = pod.start(words, { ...settings, CA_READ: caRead });
  const connections = (count: number): Promise<boolean> =>
    eventually('new connections are made', 60_000, async () => {
      if (program.failure !== '') throw new Error(program.failure);
      return program.lines.length >= count ? true : undefined;
    });
  await connections(1);
  await change();
  await connections(program.lines.length + 6);
  const lines = await program.stop();
  const errors = lines.filter((line) => line !== 'PONG');
  console.log(`e2e: ${lines.length} new connections, ${errors.length} failed`);
  return errors;
}
