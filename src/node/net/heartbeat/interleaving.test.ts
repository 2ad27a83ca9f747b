/**
 * Checks that a member never both votes and promises not to vote. It runs the production code of the command thread and
 * the heartbeat thread in every interleaving of their shared-memory accesses.
 */
import { expect, test } from 'vitest';
import { readStamp, SLOTS, slotWord, STATE, type Words, writeStamp } from './cell.ts';
import { CommandSide } from './command-side.ts';
import { HeartbeatSide } from './heartbeat-side.ts';
import { interleave, type Thread } from './testing/interleave.ts';

const NOW_MS = 1000;
const TIMING = { electionTimeoutMs: 400, heartbeatMs: 50, maxStallMs: 5000 };

function follower(words: Words): CommandSide {
  const side = new CommandSide(words);
  side.tick(NOW_MS, NOW_MS - 10);
  side.publish(5, 'follows');
  return side;
}

/** Handles a vote request for term 6 as the Raft core does, and publishes the result as the member does. */
function vote(side: CommandSide): boolean {
  const granted = NOW_MS >= side.beforeVote(6);
  if (granted) side.publish(6, 'leaving');
  else side.publish(5, 'follows');
  return granted;
}

const voter: Thread<CommandSide, boolean> = { make: follower, act: vote };

const answerer = (times: number): Thread<HeartbeatSide, number> => ({
  make: (words) => new HeartbeatSide(words, TIMING, () => 0),
  act: (side) => {
    let answered = 0;
    for (let time = 0; time < times; time++) {
      if (side.onHeartbeat({ term: 5, sentUs: 1 + time, busy: false }, NOW_MS + time)) answered++;
    }
    return answered;
  },
});

test('R6: a member never both grants a vote and acknowledges a heartbeat of the previous term', () => {
  const outcomes = new Set<string>();
  const orders = interleave(follower, voter, answerer(2), (granted, answered) => {
    outcomes.add(`${granted} ${answered}`);
    expect(granted && answered > 0).toBe(false);
  });
  expect(orders).toBeGreaterThan(50);
  // Either no vote with zero, one or two acknowledgments, or a vote with none.
  expect([...outcomes].sort()).toEqual(['false 0', 'false 1', 'false 2', 'true 0']);
});

test('R6: returning to the old term after a pre-vote does not allow both a vote and an acknowledgment', () => {
  const outcomes = new Set<string>();
  const twice: Thread<CommandSide, boolean> = {
    make: follower,
    act: (side) => {
      side.beforeVote(6);
      side.publish(5, 'follows');
      return vote(side);
    },
  };
  interleave(follower, twice, answerer(1), (granted, answered) => {
    outcomes.add(`${granted} ${answered}`);
    expect(granted && answered > 0).toBe(false);
  });
  expect([...outcomes].sort()).toEqual(['false 0', 'false 1', 'true 0']);
});

/** Faulty memory that always returns the first value read from STATE. */
class StaleStateWords implements Words {
  readonly #words: Words;
  #state: bigint | null = null;

  constructor(words: Words) {
    this.#words = words;
  }

  load(at: number): bigint {
    if (at !== STATE) return this.#words.load(at);
    this.#state ??= this.#words.load(at);
    return this.#state;
  }

  store(at: number, value: bigint): void {
    this.#words.store(at, value);
  }
}

test('the test detects the race if the second read of STATE is disabled', () => {
  let both = 0;
  const withoutRecheck: Thread<HeartbeatSide, boolean> = {
    make: (words) => new HeartbeatSide(new StaleStateWords(words), TIMING, () => 0),
    act: (side) => side.onHeartbeat({ term: 5, sentUs: 1, busy: false }, NOW_MS),
  };
  interleave(follower, voter, withoutRecheck, (granted, answered) => {
    if (granted && answered) both++;
  });
  expect(both).toBeGreaterThan(0);
});

test('a stamp that is read during a write returns the time of the requested term or 0', () => {
  const word = slotWord(SLOTS - 1);
  const seen = new Set<number>();
  const writer: Thread<Words, null> = {
    make: (words) => words,
    act: (words) => {
      writeStamp(words, word, 6, 200);
      writeStamp(words, word, 7, 300);
      return null;
    },
  };
  for (const term of [5, 6, 7]) {
    const reader: Thread<Words, number> = {
      make: (words) => words,
      act: (words) => readStamp(words, word, term),
    };
    interleave(
      (words) => writeStamp(words, word, 5, 100),
      writer,
      reader,
      (_, us) => {
        seen.add(us);
        expect([0, (term - 4) * 100]).toContain(us);
      },
    );
  }
  expect([...seen].sort((a, b) => a - b)).toEqual([0, 100, 200, 300]);
});
