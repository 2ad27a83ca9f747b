/**
 * Runs clients that write during a slot migration and follow MOVED immediately: `node writers-process.ts WRITING`, with
 * a JSON argument. For each line on stdin, it prints the latencies ({@link WriteLatencies}) since the previous line.
 */
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { utf8 } from '#base/bytes.ts';
import { SLOT_COUNT, slotOfKey } from '#base/slot.ts';
import { fail, open } from '#bench/load/client-process.ts';
import { Latencies } from '#bench/load/latencies.ts';

export interface Writing {
  /** The ports of the source and the target. */
  readonly ports: readonly [number, number];
  /** The number of clients that write to keys in all slots. Each pauses for `restMs` after a reply. */
  readonly writers: number;
  readonly restMs: number;
  /**
   * Writes in the order in which their slots migrate. Each is repeated until it is redirected, which measures its
   * cut-over.
   */
  readonly chased: readonly string[];
}

export interface WriteLatencies {
  readonly p99Ms: number;
  readonly longestMs: number;
  /** The latency of each chased write that was redirected, until the target acknowledged it. */
  readonly cutOversMs: readonly number[];
}

const KEYS = 10_000;

const { ports, writers, restMs, chased } = JSON.parse(process.argv[2]) as Writing;
/** 1 for each slot that is known to be the target's. */
const owners = new Uint8Array(SLOT_COUNT);
let latencies = new Latencies();
const cutOversMs: number[] = [];

/** Sends an inline command whose reply is a line; false when it is redirected. */
type Ask = (command: string) => Promise<boolean>;

async function connect(port: number): Promise<Ask> {
  let reply = '';
  let answered: ((isDone: boolean) => void) | null = null;
  const buffer = Buffer.alloc(1024);
  const received = (_bytes: Uint8Array, length: number): void => {
    reply += buffer.toString('latin1', 0, length);
    if (!reply.endsWith('\n')) return;
    const isMoved = ports.some((to) => reply.startsWith('-MOVED') && reply.endsWith(`:${to}\r\n`));
    if (reply.startsWith('-') && !isMoved) fail(reply);
    reply = '';
    answered?.(!isMoved);
  };
  const socket = await open(port, { buffer, received });
  socket.on('close', () => fail('a connection was closed'));
  return (command) =>
    new Promise((resolve) => {
      answered = resolve;
      socket.write(`${command}\r\n`);
    });
}

/** Follows redirects between the two shards. Returns the index of the shard that ran the command. */
async function follow(shards: readonly Ask[], first: number, command: string): Promise<number> {
  let at = first;
  while (!(await shards[at](command))) at = 1 - at;
  return at;
}

async function write(): Promise<never> {
  const shards = await Promise.all(ports.map(connect));
  for (;;) {
    const key = `written:${Math.floor(Math.random() * KEYS)}`;
    const slot = slotOfKey(utf8(key), 0, key.length);
    const sentMs = performance.now();
    owners[slot] = await follow(shards, owners[slot], `SET ${key} ${sentMs}`);
    latencies.add(performance.now() - sentMs);
    await sleep(restMs);
  }
}

async function chase(): Promise<void> {
  const shards = await Promise.all(ports.map(connect));
  for (const command of chased) {
    // This slot may already have migrated together with the previous one.
    for (let isHere = await shards[0](command); isHere;) {
      await sleep(1);
      const sentMs = performance.now();
      isHere = (await follow(shards, 0, command)) === 0;
      if (!isHere) cutOversMs.push(performance.now() - sentMs);
    }
  }
}

for (let i = 0; i < writers; i++) void write();
const chasing = chase();
for await (const line of createInterface({ input: process.stdin })) {
  if (line === 'moved') await chasing;
  const { longestMs } = latencies;
  const felt: WriteLatencies = { p99Ms: latencies.percentile(0.99), longestMs, cutOversMs };
  latencies = new Latencies();
  process.stdout.write(`${JSON.stringify(felt)}\n`);
}
process.exit(0);
