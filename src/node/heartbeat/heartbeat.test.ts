/** Tests the command-thread side and the heartbeat-thread side on one shared memory cell, with explicit times. */
import { expect, test } from 'vitest';
import { ByteReader } from '#base/bytes.ts';
import { decodeBeat, encodeBeat } from './message.ts';
import { CELL_BYTES, SharedWords, SLOTS } from './cell.ts';
import { CommandSide } from './command-side.ts';
import { findEpochNs, msSince } from './epoch.ts';
import { PulseSide } from './heartbeat-side.ts';

const TIMING = { electionTimeoutMs: 400, heartbeatMs: 50, maxStallMs: 5000 };
const OTHER = '00000000000000a2';

function member() {
  const words = new SharedWords(new SharedArrayBuffer(CELL_BYTES));
  const command = new CommandSide(words);
  /** The time that the command thread has waited for a CPU. */
  const waited = { ms: 0 };
  const pulse = new PulseSide(words, TIMING, () => waited.ms * 1000);
  return { words, command, pulse, waited, slot: command.slotOf(OTHER) };
}

test('a leader sends heartbeats in its term until maxStallMs after the last tick of its command thread', () => {
  const { command, pulse } = member();
  expect(pulse.beat(1000)).toBe(null);
  command.tick(1000, 0);
  command.publish(7, 'leads');
  expect(pulse.beat(1010)).toEqual({ term: 7, sentUs: 1_010_000, busy: false });
  expect(pulse.beat(6000)).toEqual({ term: 7, sentUs: 6_000_000, busy: true });
  expect(pulse.beat(6001)).toBe(null);
  command.tick(6100, 0);
  expect(pulse.beat(6101)).not.toBe(null);
});

test('a member that is not the leader sends no heartbeats', () => {
  const { command, pulse } = member();
  command.tick(1000, 0);
  command.publish(7, 'follows');
  expect(pulse.beat(1000)).toBe(null);
  command.publish(7, 'leads');
  command.publish(7, 'leaving');
  expect(pulse.beat(1000)).toBe(null);
});

test('a follower acknowledges only heartbeats of its own term, and then cannot vote for an election timeout', () => {
  const { command, pulse } = member();
  command.tick(1000, 1000);
  command.publish(7, 'follows');
  expect(pulse.answers({ term: 6, sentUs: 1, busy: false }, 1000)).toBe(false);
  expect(pulse.answers({ term: 8, sentUs: 1, busy: false }, 1000)).toBe(false);
  expect(command.beforeVote(8)).toBe(0);
  expect(pulse.answers({ term: 7, sentUs: 1, busy: false }, 1000)).toBe(false);
  command.publish(7, 'follows');
  expect(pulse.answers({ term: 7, sentUs: 1, busy: false }, 1000)).toBe(true);
  expect(command.heardMs(7)).toBe(1000);
  expect(command.heardMs(8)).toBe(0);
  expect(command.beforeVote(8)).toBeGreaterThanOrEqual(1400);
  expect(command.beforeVote(8)).toBeLessThan(1402);
});

test('a leader, or a member without a known leader, acknowledges no heartbeats', () => {
  const { command, pulse } = member();
  command.tick(1000, 1000);
  for (const standing of ['leads', 'leaving'] as const) {
    command.publish(7, standing);
    expect(pulse.answers({ term: 7, sentUs: 1, busy: false }, 1000)).toBe(false);
  }
});

test('a follower stops acknowledging when its core has received nothing for maxStallMs plus an election timeout', () => {
  const { command, pulse } = member();
  command.tick(1000, 1000);
  command.publish(7, 'follows');
  command.tick(7000, 1000);
  expect(pulse.answers({ term: 7, sentUs: 1, busy: false }, 6400)).toBe(true);
  expect(pulse.answers({ term: 7, sentUs: 1, busy: false }, 6401)).toBe(false);
  command.tick(7010, 7005);
  expect(pulse.answers({ term: 7, sentUs: 1, busy: false }, 7020)).toBe(true);
});

test('waiting for a CPU does not count as a stall, up to a total of four times maxStallMs', () => {
  for (const standing of ['leads', 'follows'] as const) {
    const { command, pulse, waited } = member();
    const lives = (nowMs: number): boolean =>
      standing === 'leads'
        ? pulse.beat(nowMs) !== null
        : pulse.answers({ term: 7, sentUs: 1, busy: true }, nowMs);
    waited.ms = 70_000;
    command.tick(1000, 1000);
    command.publish(7, standing);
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
  const { command, pulse } = member();
  for (const each of [leader.command, command]) each.tick(1000, 1000);
  leader.command.publish(7, 'leads');
  command.publish(7, 'follows');
  leader.waited.ms = 0;
  expect(leader.pulse.beat(1101)?.busy).toBe(false);
  leader.waited.ms = 9000;
  const during = leader.pulse.beat(11_000);
  expect(during?.busy).toBe(true);
  leader.command.tick(15_990, 0);
  expect(leader.pulse.beat(15_999)?.busy).toBe(true);
  expect(leader.pulse.beat(16_000)?.busy).toBe(false);
  command.tick(12_000, 1000);
  if (during === null) throw new Error('expected a heartbeat from the leader');
  expect(pulse.answers(during, 12_000)).toBe(true);
  expect(pulse.answers({ ...during, busy: false }, 12_000)).toBe(false);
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
  const { command, pulse, slot } = member();
  command.tick(1000, 0);
  command.publish(7, 'leads');
  const first = pulse.beat(1000);
  const second = pulse.beat(1050);
  if (first === null || second === null) throw new Error('expected a heartbeat from the leader');
  expect(command.answeredSentMs(OTHER, 7)).toBe(0);
  expect(pulse.answered(slot, second)).toBe(true);
  expect(pulse.answered(slot, first)).toBe(true);
  expect(command.answeredSentMs(OTHER, 7)).toBe(1050);
  expect(command.answeredSentMs('00000000000000a3', 7)).toBe(0);
  command.publish(9, 'leads');
  pulse.beat(1100);
  expect(pulse.answered(slot, second)).toBe(true);
  expect(command.answeredSentMs(OTHER, 9)).toBe(0);
});

test('an acknowledgment of a heartbeat that was never sent is rejected', () => {
  const { command, pulse, slot } = member();
  command.tick(1000, 0);
  command.publish(7, 'leads');
  pulse.beat(1000);
  expect(pulse.answered(slot, { term: 7, sentUs: 1_000_001, busy: false })).toBe(false);
  expect(pulse.answered(slot, { term: 8, sentUs: 1, busy: false })).toBe(false);
  expect(command.answeredSentMs(OTHER, 7)).toBe(0);
});

test('a restarted heartbeat thread keeps the promise of the previous thread', () => {
  const { words, command, pulse } = member();
  command.tick(5000, 5000);
  command.publish(7, 'follows');
  expect(pulse.answers({ term: 7, sentUs: 1, busy: false }, 5000)).toBe(true);
  // The first heartbeat of the new thread is older than the last one that the previous thread acknowledged.
  const next = new PulseSide(words, TIMING, () => 0);
  expect(next.answers({ term: 7, sentUs: 1, busy: false }, 4900)).toBe(true);
  expect(command.beforeVote(8)).toBeGreaterThanOrEqual(5400);
  expect(command.heardMs(7)).toBe(5000);
});

test('a member keeps its slot permanently, and slotOf returns -1 when no slot is free', () => {
  const { command, slot } = member();
  for (let id = 1; id < SLOTS; id++) expect(command.slotOf(`${id}`)).toBe(id);
  expect(command.slotOf('one more')).toBe(-1);
  expect(command.slotOf(OTHER)).toBe(slot);
});

test('the epoch is the time at which performance.now() was 0', () => {
  const epochNs = findEpochNs();
  for (let look = 0; look < 100; look++) {
    const before = performance.now();
    const now = msSince(epochNs);
    expect(now).toBeGreaterThan(before - 0.5);
    expect(now).toBeLessThan(performance.now() + 0.5);
  }
});
