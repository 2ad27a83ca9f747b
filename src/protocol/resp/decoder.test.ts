import { expect, test } from 'vitest';
import { fromLatin1 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { Arguments } from './arguments.ts';
import { DEFAULT_DECODER_LIMITS, RequestDecoder } from './decoder.ts';

/** Decodes `input` in pieces of `pieceBytes`. Returns the commands as argument lists, followed by the error, if any. */
function decode(input: string, pieceBytes: number, authenticated = true): unknown[] {
  const pieces: string[] = [];
  for (let at = 0; at < input.length; at += pieceBytes)
    pieces.push(input.slice(at, at + pieceBytes));
  return decodePieces(pieces, authenticated);
}

function decodePieces(pieces: readonly string[], authenticated = true): unknown[] {
  const decoder = new RequestDecoder();
  decoder.setLimits(DEFAULT_DECODER_LIMITS, authenticated);
  const longest = pieces.reduce((most, { length }) => Math.max(most, length), 0);
  const readBuffer = new Uint8Array(longest + 3);
  const out: unknown[] = [];
  for (const text of pieces) {
    const piece = fromLatin1(text);
    readBuffer.fill(0x21);
    readBuffer.set(piece, 3);
    decoder.feed(readBuffer, 3, 3 + piece.length);
    for (;;) {
      const outcome = decoder.next();
      if (outcome === 'more') break;
      if (outcome === 'error') return [...out, decoder.error];
      const { args } = decoder;
      out.push(Array.from({ length: args.count }, (_, i) => args.latin1(i)));
    }
  }
  return out;
}

const CASES: readonly (readonly [string, string, unknown[]])[] = [
  ['an array of bulks', '*2\r\n$3\r\nGET\r\n$1\r\nk\r\n', [['GET', 'k']]],
  ['an empty bulk', '*2\r\n$3\r\nGET\r\n$0\r\n\r\n', [['GET', '']]],
  ['bytes that look like RESP', '*1\r\n$5\r\n$1\r\na\r\n', [['$1\r\na']]],
  [
    'several commands',
    '*1\r\n$4\r\nPING\r\nPING\r\n*1\r\n$1\r\nx\r\n',
    [['PING'], ['PING'], ['x']],
  ],
  ['empty and negative arrays are skipped', '*0\r\n*-1\r\n*1\r\n$1\r\nx\r\n', [['x']]],
  ['an inline command', 'SET  k\t v \r\n', [['SET', 'k', 'v']]],
  ['an inline command ended by LF', 'PING\nPING\n', [['PING'], ['PING']]],
  ['empty lines are skipped', '\r\n\r\nPING\r\n', [['PING']]],
  ['quotes', `SET "a b" 'c d'\r\n`, [['SET', 'a b', 'c d']]],
  ['escapes', `"\\x41\\n\\"\\q\\xzz" '\\'\\n'\r\n`, [['A\n"qxzz', "'\\n"]]],
  ['a quote inside a word', `a"b c" d\r\n`, [['ab c', 'd']]],
  ['empty quotes', `SET k ""\r\n`, [['SET', 'k', '']]],
  ['an open quote', `GET "k\r\n`, ['ERR Protocol error: unbalanced quotes in request']],
  ['text after a quote', `GET "k"x\r\n`, ['ERR Protocol error: unbalanced quotes in request']],
  ['no count', '*\r\n', ['ERR Protocol error: invalid multibulk length']],
  ['a count that is no number', '*x\r\n', ['ERR Protocol error: invalid multibulk length']],
  ['too many arguments', '*2147483648\r\n', ['ERR Protocol error: invalid multibulk length']],
  ['no dollar', '*1\r\nx1\r\n', [`ERR Protocol error: expected '$', got 'x'`]],
  ['a negative bulk', '*1\r\n$-1\r\n', ['ERR Protocol error: invalid bulk length']],
  ['a bulk that is no number', '*1\r\n$a\r\n', ['ERR Protocol error: invalid bulk length']],
  ['a bulk too large', '*1\r\n$536870913\r\n', ['ERR Protocol error: invalid bulk length']],
  ['a zero byte hides the end of its line', 'PING\r\nGET a\0b\r\nPING\r\n', [['PING']]],
  [
    'a line that a zero byte made too long',
    `\0${'line\r\n'.repeat(20_000)}`,
    ['ERR Protocol error: too big inline request'],
  ],
  ['a line too long', 'x'.repeat(65537), ['ERR Protocol error: too big inline request']],
  ['a count too long', `*${'1'.repeat(65537)}`, ['ERR Protocol error: too big mbulk count string']],
  [
    'a length too long',
    `*1\r\n$${'1'.repeat(65537)}`,
    ['ERR Protocol error: too big bulk count string'],
  ],
  [
    'an error after a command',
    'PING\r\n*x\r\nPING\r\n',
    [['PING'], 'ERR Protocol error: invalid multibulk length'],
  ],
];

for (const [name, input, expected] of CASES) {
  test(`${name}: whole and byte by byte`, () => {
    expect(decode(input, input.length)).toEqual(expected);
    expect(decode(input, 1)).toEqual(expected);
    expect(decode(input, 7)).toEqual(expected);
  });
}

test('an unauthenticated client may send 10 arguments of 16384 bytes', () => {
  const bulk = (bytes: number): string => `$${bytes}\r\n${'a'.repeat(bytes)}\r\n`;
  const ten = `*10\r\n${bulk(1).repeat(9)}${bulk(16384)}`;
  expect(decode(ten, ten.length, false)).toHaveLength(1);
  expect(decode('*11\r\n', 1, false)).toEqual([
    'ERR Protocol error: unauthenticated multibulk length',
  ]);
  expect(decode('*1\r\n$16385\r\n', 1, false)).toEqual([
    'ERR Protocol error: unauthenticated bulk length',
  ]);
});

test('splitting one command does not affect the next, for all pairs of split points', () => {
  const many = 'abcdefghijkl'.split('');
  const input = [
    `*12\r\n${many.map((word) => `$1\r\n${word}\r\n`).join('')}`,
    '*2\r\n$3\r\nGET\r\n$10\r\n0123456789\r\n',
    'a\nb\r\n*0\r\n*1\r\n$0\r\n\r\n',
  ].join('');
  const commands = [many, ['GET', '0123456789'], ['a'], ['b'], ['']];
  for (let first = 1; first < input.length; first++) {
    for (let second = first + 1; second < input.length; second++) {
      const pieces = [input.slice(0, first), input.slice(first, second), input.slice(second)];
      expect({ pieces, commands: decodePieces(pieces) }).toEqual({ pieces, commands });
    }
  }
});

test('random streams decode to the same commands however they are split', () => {
  const seed = 20260;
  const random = new Prng(seed);
  for (let round = 0; round < 200; round++) {
    let input = '';
    const expected: string[][] = [];
    for (let c = random.below(6); c >= 0; c--) {
      const words = Array.from({ length: 1 + random.below(5) }, () =>
        'ab\r\n*$ 1'.repeat(random.below(9)).slice(0, random.below(60)),
      );
      expected.push(words);
      input += `*${words.length}\r\n${words.map((w) => `$${w.length}\r\n${w}\r\n`).join('')}`;
    }
    const piece = 1 + random.below(80);
    const commands = decode(input, piece);
    expect({ seed, round, piece, commands }).toEqual({ seed, round, piece, commands: expected });
  }
});

test('a large value that comes in many reads is copied a bounded number of times', () => {
  const decoder = new RequestDecoder();
  const size = 32 * 1024 * 1024;
  const head = fromLatin1(`*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$${size}\r\n`);
  decoder.feed(head, 0, head.length);
  expect(decoder.next()).toBe('more');
  const piece = new Uint8Array(65536).fill(0x61);
  for (let sent = 0; sent < size; sent += piece.length) {
    decoder.feed(piece, 0, piece.length);
    expect(decoder.next()).toBe('more');
  }
  decoder.feed(fromLatin1('\r\n'), 0, 2);
  expect(decoder.next()).toBe('command');
  expect(decoder.args.length(2)).toBe(size);
  expect(decoder.next()).toBe('more');
  expect(decoder.heldBytes).toBe(0);
});

test('an inline command in held input is parsed without scanning the input after it', () => {
  const decoder = new RequestDecoder();
  const count = 1_000_000;
  const input = new Uint8Array(count * 6);
  const line = fromLatin1('PING\r\n');
  for (let at = 0; at < input.length; at += line.length) input.set(line, at);
  decoder.feed(input, 0, input.length);
  decoder.hold();
  for (let i = 0; i < count; i++) if (decoder.next() !== 'command') throw new Error(`at ${i}`);
  expect(decoder.next()).toBe('more');
});

test('a command with three million arguments is decoded, and a count alone allocates no memory', () => {
  const decoder = new RequestDecoder();
  const header = fromLatin1('*2147483647\r\n');
  decoder.feed(header, 0, header.length);
  expect(decoder.next()).toBe('more');
  expect(decoder.heldBytes).toBe(header.length);
  const count = 3_000_001;
  const input = fromLatin1(`*${count}\r\n${'$1\r\nx\r\n'.repeat(count)}`);
  const other = new RequestDecoder();
  for (let at = 0; at < input.length; at += 65536) {
    const end = Math.min(at + 65536, input.length);
    other.feed(input, at, end);
    expect(other.next()).toBe(end === input.length ? 'command' : 'more');
  }
  expect(other.args.count).toBe(count);
  expect(other.args.latin1(count - 1)).toBe('x');
});

test('a request beyond the query buffer limit is refused', () => {
  const limits = { bulkBytes: 1000, argumentCount: 100, requestBytes: 100 };
  const decoder = new RequestDecoder(limits);
  const input = fromLatin1(`*1\r\n$900\r\n${'a'.repeat(200)}`);
  decoder.feed(input, 0, input.length);
  expect(decoder.next()).toBe('error');
  expect(decoder.error).toMatch(/^ERR Protocol error: request exceeds the query buffer limit/);
});

test('hold() keeps unconsumed input and decodes it before later input', () => {
  const decoder = new RequestDecoder();
  const readBuffer = fromLatin1('A\r\nB\r\nC');
  decoder.feed(readBuffer, 0, readBuffer.length);
  expect(decoder.next()).toBe('command');
  decoder.hold();
  readBuffer.fill(0);
  decoder.feed(fromLatin1('D\r\n'), 0, 3);
  expect(decoder.next()).toBe('command');
  expect(decoder.args.latin1(0)).toBe('B');
  expect(decoder.next()).toBe('command');
  expect(decoder.args.latin1(0)).toBe('CD');
  expect(decoder.next()).toBe('more');
});

function bulk(...words: readonly string[]): string {
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
}

test('lookahead finds the first keys of complete commands without consuming input', () => {
  const commands = [
    ['SET', 'a', '1'],
    ['PING'],
    ['eval', 'return 1', '1', 'bc', 'argument'],
    ['GET', 'd'],
  ];
  const whole = commands.map((words) => bulk(...words)).join('');
  const decoder = new RequestDecoder();
  const ahead = new Arguments();
  const see = (most: number): string[] => {
    decoder.firstKeysAhead(ahead, most);
    return Array.from({ length: ahead.count }, (_, i) => ahead.latin1(i));
  };
  const input = fromLatin1(`${whole}GET inline\r\n${bulk('GET', 'e')}*2\r\n$3\r\nGE`);
  decoder.feed(input, 0, input.length);
  expect(see(16)).toEqual(['a', 'bc', 'd']);
  expect(see(3)).toEqual(['a', 'bc']);
  for (const words of commands) {
    expect(decoder.next()).toBe('command');
    expect(Array.from(words, (_, i) => decoder.args.latin1(i))).toEqual(words);
  }
  expect(see(16)).toEqual([]);
  expect(decoder.next()).toBe('command');
  expect(see(16)).toEqual(['e']);
  expect(decoder.next()).toBe('command');
  expect(decoder.next()).toBe('more');
  expect(see(16)).toEqual([]);
});

/** Returns a decoder that holds a 10 MB SET that lacks only its final CRLF. */
function withLargeRequest(): RequestDecoder {
  const decoder = new RequestDecoder();
  const value = new Uint8Array(10_000_000).fill(0x76);
  for (const part of [fromLatin1(`*2\r\n$3\r\nSET\r\n$${value.length}\r\n`), value]) {
    decoder.feed(part, 0, part.length);
    expect(decoder.next()).toBe('more');
  }
  return decoder;
}

test('the buffer of a large request is freed after the command has run', () => {
  const decoder = withLargeRequest();
  const { buffer } = decoder.args.bytes;
  decoder.feed(fromLatin1('\r\n'), 0, 2);
  expect(decoder.next()).toBe('command');
  expect(decoder.args.bytes[decoder.args.end(1) - 1]).toBe(0x76);
  expect(decoder.next()).toBe('more');
  expect(buffer).toHaveProperty('detached', true);
  decoder.feed(fromLatin1('PING\r\n'), 0, 6);
  expect(decoder.next()).toBe('command');
});

test('the buffer of a large request is freed even if part of the next request follows', () => {
  const decoder = withLargeRequest();
  const { buffer } = decoder.args.bytes;
  const tail = fromLatin1('\r\n*1\r\n$4\r\nPI');
  decoder.feed(tail, 0, tail.length);
  expect(decoder.next()).toBe('command');
  expect(decoder.next()).toBe('more');
  expect(buffer).toHaveProperty('detached', true);
  decoder.feed(fromLatin1('NG\r\n'), 0, 4);
  expect(decoder.next()).toBe('command');
  expect(decoder.args.latin1(0)).toBe('PING');
});

test('the buffer of an incomplete large request is freed on close', () => {
  const decoder = withLargeRequest();
  const { buffer } = decoder.args.bytes;
  decoder.close();
  expect(buffer).toHaveProperty('detached', true);
  expect(decoder.next()).toBe('error');
});

test('converting a maximum-size argument to a string returns its first MiB', () => {
  const args = new Arguments();
  args.reset(new Uint8Array(2 ** 29));
  args.push(0, 2 ** 29);
  expect(args.text(0)).toHaveLength(2 ** 20);
  expect(args.latin1(0)).toHaveLength(2 ** 20);
});

test("one decoder's read-ahead is not used by another decoder or after its input has moved", () => {
  const keys = new Arguments();
  const [one, other] = ['one', 'other'].map((name) => {
    const decoder = new RequestDecoder();
    const input = fromLatin1([1, 2, 3].map((at) => bulk('GET', `${name}${at}`)).join(''));
    decoder.feed(input, 0, input.length);
    decoder.firstKeysAhead(keys, 16);
    return { decoder, input };
  });
  const nextKey = ({ decoder }: typeof one): string =>
    decoder.next() === 'command' ? decoder.args.latin1(1) : '';
  expect([one, other].map(nextKey)).toEqual(['one1', 'other1']);
  one.decoder.firstKeysAhead(keys, 16);
  expect(nextKey(one)).toBe('one2');
  one.decoder.hold();
  one.input.fill(0);
  expect([one, one, other].map(nextKey)).toEqual(['one3', '', 'other2']);
});

test('changed limits apply to commands that were already read ahead', () => {
  const decoder = new RequestDecoder();
  const input = fromLatin1(bulk('RESET') + bulk('SET', 'k', 'v'.repeat(20_000)));
  decoder.feed(input, 0, input.length);
  decoder.firstKeysAhead(new Arguments(), 16);
  expect(decoder.next()).toBe('command');
  decoder.setLimits(DEFAULT_DECODER_LIMITS, false);
  expect(decoder.next()).toBe('error');
});

test('options that follow a large value do not double its buffer', () => {
  const [valueBytes, readBytes] = [3_000_000, 64 * 1024];
  const request = fromLatin1(
    `*4\r\n$3\r\nSET\r\n$1\r\nk\r\n$${valueBytes}\r\n${'v'.repeat(valueBytes)}\r\n$2\r\nNX\r\n`,
  );
  const decoder = new RequestDecoder();
  decoder.setLimits(DEFAULT_DECODER_LIMITS, true);
  for (let at = 0; at < request.length; at += readBytes) {
    decoder.feed(request, at, Math.min(request.length, at + readBytes));
    decoder.next();
  }
  expect(decoder.args.latin1(3)).toBe('NX');
  expect(decoder.memoryBytes).toBeLessThan(1.1 * valueBytes);
});

test('the buffer of a waiting pipeline grows geometrically, wherever parsing has stopped', () => {
  const command = Buffer.from('*2\r\n$3\r\nGET\r\n$3\r\nkey\r\n');
  for (let parsed = 1; parsed <= command.length; parsed++) {
    const decoder = new RequestDecoder();
    decoder.requestBytes = 1000;
    decoder.feed(command, 0, parsed);
    decoder.next();
    decoder.feed(command, parsed, command.length);
    const sizes = new Set<number>();
    for (let count = 0; count < 2000; count++) {
      decoder.feed(command, 0, command.length);
      sizes.add(decoder.memoryBytes);
    }
    expect(sizes.size, `after ${parsed} bytes`).toBeLessThan(25);
  }
});
