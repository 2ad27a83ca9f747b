import { expect, test } from 'vitest';
import { ByteWriter } from '#base/bytes.ts';
import { Batches } from './batches.ts';

/** A leader of one term whose log ends at `lastIndex`. */
function proposer(
  term: number,
  lastIndex: number,
): { term: number; lastIndex: number; propose(): number } {
  return {
    term,
    lastIndex,
    propose(): number {
      return ++this.lastIndex;
    },
  };
}

function effects(bytes: number): ByteWriter {
  const writer = new ByteWriter();
  writer.raw(new Uint8Array(bytes));
  return writer;
}

test('each entry of a batch that is committed in its own term counts as executed', () => {
  const batches = new Batches(10);
  const leader = proposer(2, 4);
  batches.close(leader, effects(25), 0, 0);
  expect(batches.classify(4, 2)).toBe('foreign');
  for (const index of [5, 6, 7]) {
    expect(batches.classify(index, 2)).toBe('executed');
    expect(batches.committedNumber).toBe(0);
    expect(batches.advance(index)).toBe(index === 7);
  }
  expect(batches.committedNumber).toBe(1);
  expect(batches.classify(8, 3)).toBe('foreign');
});

test("a batch is lost if another leader's entry replaces one of its entries", () => {
  const batches = new Batches(10);
  batches.close(proposer(2, 4), effects(25), 0, 0);
  expect(batches.classify(5, 2)).toBe('executed');
  batches.advance(5);
  expect(batches.classify(6, 3)).toBe('lost');
});

test('W6: a batch is also lost if an entry of a later term is committed before its index', () => {
  // Entries 5 and 8 are batches, 6 is a checkpoint and 7 a config entry. The next leader has 5 and continues at 6.
  const batches = new Batches(100);
  const leader = proposer(2, 4);
  batches.close(leader, effects(20), 0, 0);
  leader.lastIndex = 7;
  batches.close(leader, effects(20), 0, 0);
  expect(batches.classify(5, 2)).toBe('executed');
  batches.advance(5);
  expect(batches.classify(6, 3)).toBe('lost');
});
