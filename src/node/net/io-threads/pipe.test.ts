import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import { PIPE_BYTES, PipeReader, PipeWriter } from './pipe.ts';

function pipe() {
  const memory = new SharedArrayBuffer(PIPE_BYTES);
  const woken = { reader: 0, writer: 0 };
  const writer = new PipeWriter(memory, () => woken.reader++);
  const reader = new PipeReader(memory, () => woken.writer++, new Uint8Array(4096));
  return { writer, reader, woken };
}

test(`messages of any length arrive complete and in order (seed ${SEED})`, () => {
  const random = new Prng(SEED);
  const { writer, reader } = pipe();
  const written: string[] = [];
  const read: string[] = [];
  let part = 0;
  let sum = 0;
  const events = {
    message(
      key: number,
      kind: number,
      bytes: Uint8Array,
      start: number,
      end: number,
      left: number,
    ): void {
      part += end - start;
      for (let i = start; i < end; i++) sum = (sum * 31 + bytes[i]) | 0;
      if (left > 0) return;
      read.push(`${key} ${kind} ${part} ${sum}`);
      part = 0;
      sum = 0;
    },
  };
  for (let round = 0; round < 600; round++) {
    const lengths = [0, random.below(40), random.below(5000), random.below(600_000)];
    const length = lengths[random.below(100) === 0 ? 3 : random.below(3)];
    const bytes = Uint8Array.from({ length: length + 3 }, (_, i) => (i * 7 + round) & 0xff);
    let expected = 0;
    for (let i = 3; i < bytes.length; i++) expected = (expected * 31 + bytes[i]) | 0;
    const key = random.below(2 ** 31) | 0;
    writer.write(key, round % 9, bytes, 3, bytes.length);
    bytes.fill(0);
    written.push(`${key} ${round % 9} ${length} ${expected}`);
    if (random.below(3) === 0) writer.flush();
    if (random.below(3) === 0) reader.read(events);
  }
  while (!writer.flush() || reader.read(events)) reader.read(events);
  expect(read).toEqual(written);
});

test('the first message wakes a sleeping reader once; an awake reader is not woken', () => {
  const { writer, reader, woken } = pipe();
  const events = { message: (): void => undefined };
  const send = (): void => {
    writer.write(1, 0, new Uint8Array(5), 0, 5);
    writer.flush();
  };
  send();
  expect(woken.reader).toBe(0);
  expect(reader.sleep()).toBe(false);
  expect(reader.read(events)).toBe(true);
  expect(reader.sleep()).toBe(true);
  send();
  send();
  expect(woken.reader).toBe(1);
  expect(reader.read(events)).toBe(true);
  send();
  expect(woken.reader).toBe(1);
});

test('a writer that finds the ring full is woken when space becomes free', () => {
  const { writer, reader, woken } = pipe();
  writer.write(1, 0, new Uint8Array(2 * PIPE_BYTES), 0, 2 * PIPE_BYTES);
  expect(writer.flush()).toBe(false);
  expect(writer.stagedBytes).toBeGreaterThan(PIPE_BYTES);
  expect(woken.writer).toBe(0);
  const events = { message: (): void => undefined };
  reader.read(events);
  expect(woken.writer).toBe(1);
  while (!writer.flush()) reader.read(events);
  expect(writer.stagedBytes).toBe(0);
});
