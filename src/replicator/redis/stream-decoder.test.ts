import { expect, test } from 'vitest';
import { ROUTE_FLUSH, ROUTE_INDEXES, ROUTE_LIBRARIES, StreamDecoder } from './stream-decoder.ts';

const SLOT_OF_B = 3300;

function encode(...commands: string[]): string {
  const bulk = (word: string): string => `$${word.length}\r\n${word}\r\n`;
  return commands
    .map((command) => command.split(' '))
    .map((words) => `*${words.length}\r\n${words.map(bulk).join('')}`)
    .join('');
}

function decode(stream: string, chunkBytes = stream.length): unknown[][] {
  const decoder = new StreamDecoder(100, 2, [[0, 5460]]);
  const commands: unknown[][] = [];
  const add = (
    route: number,
    database: number,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): void => {
    commands.push([
      route,
      database,
      Buffer.from(bytes.subarray(start, end)).toString(),
      decoder.offset,
    ]);
  };
  for (let at = 0; at < stream.length; at += chunkBytes) {
    decoder.feed(Buffer.from(stream.slice(at, at + chunkBytes)));
    while (decoder.next()) decoder.emit({ add });
  }
  return commands;
}

test.each([
  [1, 1],
  [7, 10],
  [100_000, 3_000_000],
])('no position lies inside MULTI (chunks of %i bytes)', (chunkBytes, valueBytes) => {
  const set = `set b ${'x'.repeat(valueBytes)}`;
  const stream = encode('PING', 'MULTI', 'INCR b', 'SELECT 5', set, 'EXEC');
  expect(decode(stream + encode('MULTI', 'INCR b'), chunkBytes)).toEqual([
    [SLOT_OF_B, 2, encode('INCR b'), 100 + stream.length],
    [SLOT_OF_B, 5, encode(set), 100 + stream.length],
  ]);
});

test('commands are routed by their keys, and messages only advance the position', () => {
  const stream = encode(
    'REPLCONF GETACK *',
    'PUBLISH a 1',
    'SPUBLISH a 1',
    'BITOP NOT b b',
    'XGROUP CREATE b g 0',
    'FLUSHALL',
    'FUNCTION FLUSH',
  );
  expect(decode(stream).map(([route]) => route)).toEqual([
    SLOT_OF_B,
    SLOT_OF_B,
    ROUTE_FLUSH,
    ROUTE_LIBRARIES,
  ]);
});

test.each(['RESTORE-ASKING b 0 x', 'CLUSTER SYNCSLOTS CONF', 'TRIMSLOTS RANGES 1 1 2', 'SET a 1'])(
  '%s marks the target as inconsistent',
  (command) => {
    const reason = expect.objectContaining({ code: 'SourceResharded', isInconsistent: true });
    expect(() => decode(encode(command))).toThrow(expect.objectContaining({ reason }));
  },
);

test.each([
  'EVAL return 1 b',
  'CF.ADD b 1',
  'SET',
  'XGROUP NEW b',
  'FT.DROPINDEX i DD',
  'FT.DROP i',
  'FT.SUGADD b word 1',
  'FT.SUGDEL b word',
  'FT.DEL i b',
])('%s stops the following', (command) => {
  expect(() => decode(encode(command))).toThrow('cannot replicate');
});

test.each([
  'PING\r\n',
  '*0\r\n',
  '*1\r\n$-1\r\n',
  '*1\r\n$1\r\nab\r\n',
  encode('EXEC'),
  encode('SELECT x'),
])('%j is malformed', (stream) => {
  expect(() => decode(stream)).toThrow('malformed');
});

test.each([
  'FT._CREATEIFNX i SCHEMA t TEXT',
  '_FT._ALTERIFNX i SCHEMA ADD n NUMERIC',
  'FT._DROPINDEXIFX i _FORCEKEEPDOCS',
  'FT.DROPINDEX i',
  'FT._ALIASDELIFX a',
  'FT.SYNUPDATE i g a b',
  '_FT.SYNUPDATE i g a b',
  '_FT.DICTADD d a',
  'FT.DICTDEL d a',
])('%s changes only indexes', (command) => {
  expect(decode(encode(command)).map(([route]) => route)).toEqual([ROUTE_INDEXES]);
});
