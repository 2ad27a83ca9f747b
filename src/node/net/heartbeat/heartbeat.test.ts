/** Tests the command-thread side and the heartbeat-thread side on one shared memory cell, with explicit times. */
import { expect, test } from 'vitest';
import { ByteReader } from '#base/bytes.ts';
import { CELL_BYTES, SharedWords, SLOTS } from './cell.ts';
import { CommandSide } from './command-side.ts';
import { findEpochNs, msSince } from './epoch.ts';
import { HeartbeatSide } from './heartbeat-side.ts';
import { decodeBeat, encodeBeat } from './message.ts';

const TIMING = { electionTimeoutMs: 400, heartbeatMs: 50, maxStallMs: 5000 };
const OTHER = '00000000000000a2';

function member() {
  const words = new SharedWords(new SharedArrayBuffer(CELL_BYTES));
  const command = new CommandSide(words);
  /** The time that the command thread has waited for a CPU. */
  const waited = { ms: 0 };
  const heartbeat = new HeartbeatSide(words, TIMING, () => waited.ms * 1000);
  return { words, command, heartbeat, waited, slot: command.slotOf(OTHER) };
}

test('a leader sends heartbeats in its term until maxStallMs after the last tick of its command thread', () => {
  const { command, heartbeat } = member();
  expect(heartbeat.beat(1000)).toBe(null);
  command.tick(1000, 0);
  command.publish(7, 'leads');
  expect(heartbeat.beat(1010)).toEqual({ term: 7, sentUs: 1_010_000, busy: false });
  expect(heartbeat.beat(6000)).toEqual({ term: 7, sentUs: 6_000_000, busy: true });
  expect(heartbeat.beat(6001)).toBe(null);
  command.tick(6100, 0);
  expect(heartbeat.beat(6101)).not.toBe(null);
});

test('a member that is not the leader sends no heartbeats', () => {
  const { command, heartbeat } = member();
  command.tick(1000, 0);
  command.publish(7, 'follows');
  expect(heartbeat.beat(1000)).toBe(null);
  command.publish(7, 'leads');
  command.publish(7, 'leaving');
  expect(heartbeat.beat(1000)).toBe(null);
});

test('a follower acknowledges only heartbeats of its own term, and then cannot vote for an election timeout', () => {
  const { command, heartbeat } = member();
  command.tick(1000, 1000);
  command.publish(7, 'follows');
  expect(heartbeat.onHeartbeat({ term: 6, sentUs: 1, busy: false }, 1000)).toBe(false);
  expect(heartbeat.onHeartbeat({ term: 8, sentUs: 1, busy: false }, 1000)).toBe(false);
  expect(command.beforeVote(8)).toBe(0);
  expect(heartbeat.onHeartbeat({ term: 7, sentUs: 1, busy: false }, 1000)).toBe(false);
  command.publish(7, 'follows');
  expect(heartbeat.onHeartbeat({ term: 7, sentUs: 1, busy: false }, 1000)).toBe(true);
  expect(command.leaderContactMs(7)).toBe(1000);
  expect(command.leaderContactMs(8)).toBe(0);
  expect(command.beforeVote(8)).toBeGreaterThanOrEqual(1400);
  expect(command.beforeVote(8)).toBeLessThan(1402);
});

test('a leader, or a member without a known leader, acknowledges no heartbeats', () => {
  const { command, heartbeat } = member();
  command.tick(1000, 1000);
  for (const role of ['leads', 'leaving'] as const) {
    command.publish(7, role);
    expect(heartbeat.onHeartbeat({ term: 7, sentUs: 1, busy: false }, 1000)).toBe(false);
  }
});

test('a follower stops acknowledging when its core has received nothing for maxStallMs plus an election timeout', () => {
  const { command, heartbeat } = member();
  command.tick(1000, 1000);
  command.publish(7, 'follows');
  command.tick(7000, 1000);
  expect(heartbeat.onHeartbeat({ term: 7, sentUs: 1, busy: false }, 6400)).toBe(true);
  expect(heartbeat.onHeartbeat({ term: 7, sentUs: 1, busy: false }, 6401)).toBe(false);
  command.tick(7010, 7005);
  expect(heartbeat.onHeartbeat({ term: 7, sentUs: 1, busy: false }, 7020)).toBe(true);
});

test('waiting for a CPU does not count as a stall, up to a total of four times maxStallMs', () => {
  for (const role of ['leads', 'follows'] as const) {
    const { command, heartbeat, waited } = member();
    const lives = (nowMs: number): boolean =>
      role === 'leads'
        ? heartbeat.beat(nowMs) !== null
        : heartbeat.onHeartbeat({ term: 7, sentUs: 1, busy: true }, nowMs);
    waited.ms = 70_000;
    command.tick(1000, 1000);
    command.publish(7, role);
    expect(lives(1101)).toBe(true);
    waited.ms += 4000;
    expect(lives(10_000)).toBe(true);
    expect(lives(10_001)).toBe(false);
    waited.ms += 90_000;
    expect(lives(21_000)).toBe(true);
    expect(lives(21_001)).toBe(false);
    command.tick(22_000, 22_000);
    expect(lives(27_000)).toBe(true);
    expect(lives(27_001)).toBe(false);
  }
});

test('a follower keeps acknowledging a recently busy leader until the core of the leader can send again', () => {
  const leader = member();
  const { command, heartbeat } = member();
  for (const each of [leader.command, command]) each.tick(1000, 1000);
  leader.command.publish(7, 'leads');
  command.publish(7, 'follows');
  leader.waited.ms = 0;
  expect(leader.heartbeat.beat(1101)?.busy).toBe(false);
  leader.waited.ms = 9000;
  const during = leader.heartbeat.beat(11_000);
  expect(during?.busy).toBe(true);
  leader.command.tick(15_990, 0);
  expect(leader.heartbeat.beat(15_999)?.busy).toBe(true);
  expect(leader.heartbeat.beat(16_000)?.busy).toBe(false);
  command.tick(12_000, 1000);
  if (during === null) throw new Error('expected a heartbeat from the leader');
  expect(heartbeat.onHeartbeat(during, 12_000)).toBe(true);
  expect(heartbeat.onHeartbeat({ ...during, busy: false }, 12_000)).toBe(false);
});

test('a heartbeat encodes the busy flag in a way that an older member reads as a valid time', () => {
  for (const busy of [true, false]) {
    const beat = { term: 7, sentUs: 123_456_789, busy };
    const bytes = encodeBeat(beat);
    expect(decodeBeat(bytes)).toEqual(beat);
    expect(Number.isSafeInteger(new ByteReader(bytes.subarray(8)).uint53())).toBe(true);
  }
});

test('a leader records for each member the latest acknowledged heartbeat of the current term', () => {
  const { command, heartbeat, slot } = member();
  command.tick(1000, 0);
  command.publish(7, 'leads');
  const first = heartbeat.beat(1000);
  const second = heartbeat.beat(1050);
  if (first === null || second === null) throw new Error('expected a heartbeat from the leader');
  expect(command.answeredSentMs(OTHER, 7)).toBe(0);
  expect(heartbeat.onAck(slot, second)).toBe(true);
  expect(heartbeat.onAck(slot, first)).toBe(true);
  expect(command.answeredSentMs(OTHER, 7)).toBe(1050);
  expect(command.answeredSentMs('00000000000000a3', 7)).toBe(0);
  command.publish(9, 'leads');
  heartbeat.beat(1100);
  expect(heartbeat.onAck(slot, second)).toBe(true);
  expect(command.answeredSentMs(OTHER, 9)).toBe(0);
});

test('an acknowledgment of a heartbeat that was never sent is rejected', () => {
  const { command, heartbeat, slot } = member();
  command.tick(1000, 0);
  command.publish(7, 'leads');
  heartbeat.beat(1000);
  expect(heartbeat.onAck(slot, { term: 7, sentUs: 1_000_001, busy: false })).toBe(false);
  expect(heartbeat.onAck(slot, { term: 8, sentUs: 1, busy: false })).toBe(false);
  expect(command.answeredSentMs(OTHER, 7)).toBe(0);
});

test('a restarted heartbeat thread keeps the promise of the previous thread', () => {
  const { words, command, heartbeat } = member();
  command.tick(5000, 5000);
  command.publish(7, 'follows');
  expect(heartbeat.onHeartbeat({ term: 7, sentUs: 1, busy: false }, 5000)).toBe(true);
  // The first heartbeat of the new thread is older than the last one that the previous thread acknowledged.
  const next = new HeartbeatSide(words, TIMING, () => 0);
  expect(next.onHeartbeat({ term: 7, sentUs: 1, busy: false }, 4900)).toBe(true);
  expect(command.beforeVote(8)).toBeGreaterThanOrEqual(5400);
  expect(command.leaderContactMs(7)).toBe(5000);
});

test('a member keeps its slot permanently, and slotOf returns -1 when no slot is free', () => {
  const { command, slot } = member();
  for (let id = 1; id < SLOTS; id++) expect(command.slotOf(`${id}`)).toBe(id);
  expect(command.slotOf('one more')).toBe(-1);
  expect(command.slotOf(OTHER)).toBe(slot);
});

test('the epoch is the time at which performance.now() was 0', () => {
  const epochNs = findEpochNs();
  for (let sample = 0; sample < 100; sample++) {
    const before = performance.now();
    const now = msSince(epochNs);
    expect(now).toBeGreaterThan(before - 0.5);
    expect(now).toBeLessThan(performance.now() + 0.5);
  }
});
