import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { seeds } from '#base/testing/seeds.ts';
import { Engine } from '#engine/commands/testing/engine.ts';

/** Returns the bulk strings of a flat reply. */
function items(reply: string): string[] {
  const lines = reply.split('\r\n');
  return lines.filter((_, i) => i > 0 && /^\$\d/.test(lines[i - 1]));
}

/** A reference model of a Redis list, backed by an array. */
class Model {
  elements: string[] = [];

  range(start: number, stop: number): string[] {
    const size = this.elements.length;
    const from = Math.max(0, start < 0 ? start + size : start);
    const to = stop < 0 ? stop + size : stop;
    return this.elements.slice(from, Math.max(0, to + 1));
  }

  remove(count: number, element: string): number {
    const positions = this.elements.flatMap((one, position) => (one === element ? [position] : []));
    const wanted =
      count === 0 ? positions : count > 0 ? positions.slice(0, count) : positions.slice(count);
    this.elements = this.elements.filter((_, position) => !wanted.includes(position));
    return wanted.length;
  }
}

/**
 * Runs one random command on the engine and the model. Returns the command, the actual reply and the expected reply.
 */
function step(engine: Engine, model: Model, random: Prng): [string[], string, string] {
  const element = `${'e'.repeat(random.chance(0.02) ? 5000 : 1)}${random.below(12)}`;
  const position = random.below(model.elements.length + 4) - 2;
  const size = model.elements.length;
  const call = (words: (string | number)[], right: string): [string[], string, string] => {
    const line = words.map(String);
    return [line, engine.call(...line), right];
  };
  switch (random.below(9)) {
    case 0:
      model.elements.unshift(element);
      return call(['LPUSH', 'l', element], `:${size + 1}\r\n`);
    case 1: {
      const many = Array.from({ length: random.below(30) + 1 }, () => `m${random.below(9)}`);
      model.elements.push(...many);
      return call(['RPUSH', 'l', ...many], `:${size + many.length}\r\n`);
    }
    case 2: {
      const taken = random.chance(0.5) ? model.elements.shift() : undefined;
      if (taken !== undefined) return call(['LPOP', 'l'], `$${taken.length}\r\n${taken}\r\n`);
      const last = model.elements.splice(-3).reverse();
      const right = last.map((one) => `$${one.length}\r\n${one}\r\n`).join('');
      return call(['RPOP', 'l', 3], size === 0 ? '*-1\r\n' : `*${last.length}\r\n${right}`);
    }
    case 3: {
      const there = position >= 0 ? position < size : position + size >= 0;
      if (there) model.elements[position < 0 ? position + size : position] = element;
      const refused = size === 0 ? '-ERR no such key\r\n' : '-ERR index out of range\r\n';
      return call(['LSET', 'l', position, element], there ? '+OK\r\n' : refused);
    }
    case 4: {
      const pivot = `m${random.below(12)}`;
      const at = model.elements.indexOf(pivot);
      const before = random.chance(0.5);
      if (at >= 0) model.elements.splice(before ? at : at + 1, 0, element);
      const right = size === 0 ? 0 : at < 0 ? -1 : size + 1;
      return call(['LINSERT', 'l', before ? 'BEFORE' : 'AFTER', pivot, element], `:${right}\r\n`);
    }
    case 5: {
      const count = random.below(7) - 3;
      return call(['LREM', 'l', count, element], `:${model.remove(count, element)}\r\n`);
    }
    case 6: {
      const stop = random.chance(0.9) ? -1 - random.below(3) : random.below(20);
      const start = random.below(2);
      model.elements = model.range(start, stop);
      return call(['LTRIM', 'l', start, stop], '+OK\r\n');
    }
    case 7: {
      const at = model.elements.indexOf(element);
      return call(['LPOS', 'l', element], at < 0 ? '$-1\r\n' : `:${at}\r\n`);
    }
    default: {
      const moved = model.elements.pop();
      if (moved !== undefined) model.elements.unshift(moved);
      const right = moved === undefined ? '$-1\r\n' : `$${moved.length}\r\n${moved}\r\n`;
      return call(['LMOVE', 'l', 'l', 'RIGHT', 'LEFT'], right);
    }
  }
}

test('random sequences of list commands match an array model', () => {
  for (const seed of seeds(20)) {
    const engine = new Engine();
    const model = new Model();
    const random = new Prng(seed);
    for (let i = 0; i < 400; i++) {
      const [line, ours, right] = step(engine, model, random);
      expect({ seed, i, line, reply: ours }).toEqual({ seed, i, line, reply: right });
      if (i % 20 !== 0) continue;
      expect({ seed, i, items: items(engine.call('LRANGE', 'l', '0', '-1')) }).toEqual({
        seed,
        i,
        items: model.elements,
      });
      const from = random.below(40) - 20;
      const to = random.below(40) - 20;
      expect(items(engine.call('LRANGE', 'l', `${from}`, `${to}`))).toEqual(model.range(from, to));
    }
    engine.call('DEL', 'l');
  }
});

test('a list is a listpack up to 8 KiB, and converts back below half of that', () => {
  const engine = new Engine();
  const encoding = (): string => engine.call('OBJECT', 'ENCODING', 'l').split('\r\n')[1];
  engine.call('RPUSH', 'l', 'x'.repeat(4000));
  engine.call('RPUSH', 'l', 'x'.repeat(4000));
  expect(encoding()).toBe('listpack');
  engine.call('RPUSH', 'l', 'x'.repeat(300));
  expect(encoding()).toBe('quicklist');
  engine.call('LPOP', 'l');
  engine.call('LPOP', 'l');
  expect(encoding()).toBe('listpack');
});

test('rotating a one-element list keeps the key and its expiry', () => {
  const engine = new Engine();
  engine.call('RPUSH', 'l', 'a');
  engine.call('PEXPIRE', 'l', '5000');
  expect(engine.call('LMOVE', 'l', 'l', 'LEFT', 'RIGHT')).toBe('$1\r\na\r\n');
  expect(engine.call('RPOPLPUSH', 'l', 'l')).toBe('$1\r\na\r\n');
  expect(engine.call('PTTL', 'l')).toBe(':5000\r\n');
  expect(engine.call('LRANGE', 'l', '0', '-1')).toBe('*1\r\n$1\r\na\r\n');
  // The element is larger than half of the listpack limit.
  engine.call('RPUSH', 'long', 'x'.repeat(5000));
  engine.call('LMOVE', 'long', 'long', 'LEFT', 'LEFT');
  expect(engine.call('OBJECT', 'ENCODING', 'long')).toBe('$8\r\nlistpack\r\n');
});

test('removing the last element deletes the key', () => {
  const lines = [
    ['LPOP', 'l'],
    ['RPOP', 'l', '5'],
    ['LREM', 'l', '0', 'a'],
    ['LTRIM', 'l', '5', '10'],
    ['LMPOP', '1', 'l', 'LEFT', 'COUNT', '2'],
  ];
  for (const line of lines) {
    const engine = new Engine();
    engine.call('RPUSH', 'l', 'a');
    engine.call(...line);
    expect([line, engine.call('EXISTS', 'l')]).toEqual([line, ':0\r\n']);
  }
  const engine = new Engine();
  engine.call('RPUSH', 'l', 'a');
  engine.call('LMOVE', 'l', 'l', 'LEFT', 'LEFT');
  expect(engine.call('EXISTS', 'l')).toBe(':1\r\n');
});

test('LMOVE preserves the bytes of a long element', () => {
  const engine = new Engine();
  const long = 'z'.repeat(100_000);
  engine.call('RPUSH', '{l}1', 'a', long);
  expect(engine.call('LMOVE', '{l}1', '{l}2', 'RIGHT', 'LEFT')).toBe(`$100000\r\n${long}\r\n`);
  expect(engine.call('LRANGE', '{l}2', '0', '-1')).toBe(`*1\r\n$100000\r\n${long}\r\n`);
});

test('LMPOP pops from the first existing list, and fails if an earlier key has another type', () => {
  const engine = new Engine();
  engine.call('RPUSH', '{l}2', 'a', 'b', 'c');
  const reply = engine.call('LMPOP', '2', '{l}1', '{l}2', 'RIGHT', 'COUNT', '2');
  expect(reply).toBe('*2\r\n$4\r\n{l}2\r\n*2\r\n$1\r\nc\r\n$1\r\nb\r\n');
  engine.call('SET', '{l}1', 'v');
  expect(engine.call('LMPOP', '2', '{l}1', '{l}2', 'LEFT')).toMatch(/^-WRONGTYPE/);
  expect(engine.call('LMPOP', '2', '{l}2', '{l}1', 'LEFT')).toBe(
    '*2\r\n$4\r\n{l}2\r\n*1\r\n$1\r\na\r\n',
  );
});
