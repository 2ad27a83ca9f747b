/** Tests heartbeat threads with real threads and loopback sockets. The test acts as every member's command thread. */
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, expect, test } from 'vitest';
import { ByteWriter } from '#base/bytes.ts';
import { testTransport } from '#node/io/testing/paths.ts';
import { FRAME_HELLO, writeFrame } from '#node/net/frames.ts';
import { encodeHello, type PeerIdentity } from '#node/net/hello.ts';
import { issue, makeCa, type TestCa, writeTls } from '#node/net/testing/certificates.ts';
import { CLUSTER, identityOf } from '#node/net/testing/identity.ts';
import {
  type HeartbeatEvent,
  type HeartbeatTarget,
  HeartbeatThread,
  type HeartbeatThreadOptions,
} from './heartbeat.ts';
import { BEAT_BYTES, FRAME_ACK, FRAME_HEARTBEAT } from './message.ts';

const TIMING = { electionTimeoutMs: 400, heartbeatMs: 20, maxStallMs: 5000 };
const TERM = 3;

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

class Member {
  readonly memberId: string;
  readonly name: string;
  readonly news: HeartbeatEvent[] = [];
  readonly thread: HeartbeatThread;
  port = 0;

  constructor(number: number, options: Partial<HeartbeatThreadOptions> = {}) {
    this.memberId = number.toString(16).padStart(16, '0');
    this.name = `shop-0001-00${number}`;
    this.thread = new HeartbeatThread({
      ioPath: testTransport().path,
      self: identityOf(number),
      host: '127.0.0.1',
      port: 0,
      tlsDir: '',
      tlsReloadMs: 100,
      silenceMs: 3000,
      timing: TIMING,
      onEvent: (news) => this.news.push(news),
      ...options,
    });
    cleanups.push(() => this.thread.close());
  }

  async start(): Promise<this> {
    this.port = await this.thread.start();
    return this;
  }

  get target(): HeartbeatTarget {
    return { memberId: this.memberId, name: this.name, host: '127.0.0.1', port: this.port };
  }

  tick(): void {
    this.thread.command.tick(performance.now(), performance.now());
  }

  reported(what: HeartbeatEvent['what']): boolean {
    return this.news.some((news) => news.what === what);
  }
}

/** Starts a leader and a follower that have each other's address. */
async function pair(
  options: Partial<HeartbeatThreadOptions>[] = [{}, {}],
): Promise<[Member, Member]> {
  const leader = await new Member(1, options[0]).start();
  const follower = await new Member(2, options[1]).start();
  leader.thread.setMembers([follower.target]);
  follower.thread.setMembers([leader.target]);
  leader.thread.command.publish(TERM, 'leads');
  follower.thread.command.publish(TERM, 'follows');
  for (const member of [leader, follower]) member.tick();
  return [leader, follower];
}

async function until(done: () => boolean, ...living: Member[]): Promise<void> {
  while (!done()) {
    for (const member of living) member.tick();
    await sleep(5);
  }
}

function answered(leader: Member, follower: Member): number {
  return leader.thread.command.answeredSentMs(follower.memberId, TERM);
}

/** Blocks this thread, as a long script blocks a command thread. */
function stall(durationMs: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, durationMs);
}

/** Like {@link stall}, until the condition holds, but for less than `maxStallMs`. */
function stallUntil(condition: () => boolean): void {
  const endMs = performance.now() + TIMING.maxStallMs - 1000;
  while (!condition() && performance.now() < endMs) stall(10);
}

async function tlsDir(trusted: TestCa, cluster = CLUSTER, authority = trusted): Promise<string> {
  const leaf = await issue(authority, [`holdfast://${cluster}/member`]);
  const directory = writeTls({ ...leaf, ca: trusted.pem });
  cleanups.push(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

test('heartbeats are sent and acknowledged while both command threads are blocked', async () => {
  const [leader, follower] = await pair();
  await until(() => answered(leader, follower) > 0, leader, follower);
  expect(follower.thread.command.leaderContactMs(TERM)).toBeGreaterThan(0);
  const { command } = follower.thread;
  const lateMs = performance.now() + 500;
  stallUntil(() => answered(leader, follower) > lateMs && command.leaderContactMs(TERM) > lateMs);
  expect(answered(leader, follower)).toBeGreaterThan(lateMs);
  expect(command.leaderContactMs(TERM)).toBeGreaterThan(lateMs);
  expect(command.beforeVote(TERM + 1)).toBeGreaterThan(lateMs + TIMING.electionTimeoutMs);
  const nowMs = performance.now();
  await sleep(100);
  expect(answered(leader, follower)).toBeLessThan(nowMs + 1);
  expect(JSON.stringify([leader.news, follower.news])).not.toContain('larger than allowed');
});

test('heartbeats stop maxStallMs after the last tick of the leader', async () => {
  const timing = { ...TIMING, maxStallMs: 300 };
  const [leader, follower] = await pair([{ timing }, {}]);
  await until(() => answered(leader, follower) > 0, leader, follower);
  leader.tick();
  const lastTickMs = performance.now();
  stall(800);
  expect(answered(leader, follower)).toBeLessThanOrEqual(lastTickMs + timing.maxStallMs);
  leader.tick();
  await until(() => answered(leader, follower) > lastTickMs + 800, leader, follower);
});

test('heartbeats work over TLS, and certificates are reloaded at run time', async () => {
  const ca = await makeCa();
  const [first, second] = [await tlsDir(ca), await tlsDir(ca)];
  const [leader, follower] = await pair([{ tlsDir: first }, { tlsDir: second }]);
  await until(() => answered(leader, follower) > 0, leader, follower);
  const next = await makeCa();
  writeTls(await issue(next, [`holdfast://${CLUSTER}/member`]), second);
  const third = await new Member(3, { tlsDir: await tlsDir(next) }).start();
  third.thread.setMembers([follower.target]);
  await until(() => third.reported('up'));
});

test('a peer with a certificate from another cluster or another CA is refused', async () => {
  const ca = await makeCa();
  for (const strange of [await tlsDir(ca, 'other'), await tlsDir(ca, CLUSTER, await makeCa())]) {
    const [leader, follower] = await pair([{ tlsDir: await tlsDir(ca) }, { tlsDir: strange }]);
    await until(() => leader.reported('refused') && follower.reported('refused'), leader, follower);
    expect(answered(leader, follower)).toBe(0);
  }
});

test('an invalid heartbeat frame closes the connection', async () => {
  const leader = await new Member(1).start();
  leader.thread.setMembers([{ ...leader.target, memberId: '0000000000000002' }]);
  leader.thread.command.publish(TERM, 'leads');
  const future = new ByteWriter();
  for (const value of [TERM, 2 ** 52]) future.uint53(value);
  for (const [type, payload] of [
    [FRAME_HEARTBEAT, new Uint8Array(BEAT_BYTES - 1)],
    [FRAME_HEARTBEAT, new Uint8Array(BEAT_BYTES + 1)],
    [FRAME_HEARTBEAT, new Uint8Array(BEAT_BYTES).fill(255)],
    [FRAME_ACK + 1, new Uint8Array(BEAT_BYTES)],
    [FRAME_ACK, future.copy()],
  ] as const) {
    const socket = await dialAs(2, leader.port);
    const closed = once(socket, 'close');
    socket.write(frame(type, payload));
    await closed;
  }
  const peer = await dialAs(2, leader.port, 'peer');
  await once(peer, 'close');
});

test('a heartbeat thread that dies is reported and restarted', async () => {
  const [leader, follower] = await pair();
  await until(() => answered(leader, follower) > 0, leader, follower);
  expect(leader.thread.linkStates()).toEqual({ [follower.name]: 1 });
  leader.thread.setMembers([{ ...follower.target, name: 'm', port: 70_000 }]);
  await until(() => leader.reported('died'));
  const diedMs = performance.now();
  leader.thread.setMembers([follower.target]);
  expect(leader.thread.linkStates()).toEqual({ [follower.name]: 0 });
  await until(() => answered(leader, follower) > diedMs, leader, follower);
});

test('start fails if the port is in use', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  cleanups.push(() => server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await expect(new Member(1, { port }).start()).rejects.toMatchObject({ code: 'EADDRINUSE' });
});

async function dialAs(
  number: number,
  port: number,
  link: PeerIdentity['link'] = 'pulse',
): Promise<Socket> {
  const socket = connect(port, '127.0.0.1');
  socket.on('error', () => undefined);
  cleanups.push(() => socket.destroy());
  await once(socket, 'connect');
  socket.write(frame(FRAME_HELLO, encodeHello({ ...identityOf(number), link })));
  await once(socket, 'data');
  return socket.resume();
}

function frame(type: number, payload: Uint8Array): Uint8Array {
  const writer = new ByteWriter();
  writeFrame(writer, type, payload);
  return writer.copy();
}
