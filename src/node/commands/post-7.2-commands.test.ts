import { expect, test } from 'vitest';
import { OPEN_USER, type TestClient, TestHost } from '#node/session/testing/host.ts';
import { CommandIndex } from './command-index.ts';
import { admittedCommands } from './table.ts';

function connect(level: '7.2' | '7.3'): TestClient {
  return new TestHost([OPEN_USER], new CommandIndex(admittedCommands(false, level))).connect();
}

test('engine version 7.2 rejects later commands and options', () => {
  const client = connect('7.2');
  client.send('SET', 'k', 'v');
  expect(client.send('SET', 'k', 'w', 'IFEQ', 'v')).toBe('-ERR syntax error\r\n');
  expect(client.send('DELIFEQ', 'k', 'v')).toMatch("-ERR unknown command 'DELIFEQ'");
  expect(client.send('COMMAND', 'INFO', 'delifeq')).toBe('*1\r\n$-1\r\n');
  expect(client.send('COMMAND', 'DOCS', 'set')).not.toMatch('IFEQ');
});

test('SET IFEQ and DELIFEQ change a key only if it has the expected value', () => {
  const client = connect('7.3');
  expect(client.send('COMMAND', 'DOCS', 'set')).toMatch('IFEQ');
  expect(client.send('SET', 'k', 'w', 'IFEQ', 'v')).toBe('$-1\r\n');
  expect(client.send('EXISTS', 'k')).toBe(':0\r\n');
  client.send('SET', 'k', 'v');
  expect(client.send('SET', 'k', 'w', 'IFEQ', 'vv')).toBe('$-1\r\n');
  expect(client.send('SET', 'k', 'w', 'IFEQ', 'v', 'EX', '100')).toBe('+OK\r\n');
  expect(client.send('SET', 'k', 'x', 'GET', 'IFEQ', 'v')).toBe('$1\r\nw\r\n');
  expect(client.send('SET', 'k', 'x', 'IFEQ', 'w', 'GET', 'KEEPTTL')).toBe('$1\r\nw\r\n');
  expect(client.send('GET', 'k')).toBe('$1\r\nx\r\n');
  expect(client.send('TTL', 'k')).toMatch(/^:(100|99)\r\n$/);
  for (const words of [
    ['IFEQ'],
    ['NX', 'IFEQ', 'x'],
    ['IFEQ', 'x', 'XX'],
    ['IFEQ', 'x', 'IFEQ', 'x'],
  ]) {
    expect(client.send('SET', 'k', 'y', ...words)).toBe('-ERR syntax error\r\n');
  }
  expect(client.send('DELIFEQ', 'k', 'w')).toBe(':0\r\n');
  expect(client.send('DELIFEQ', 'k', 'x')).toBe(':1\r\n');
  expect(client.send('DELIFEQ', 'k', 'x')).toBe(':0\r\n');
  client.send('RPUSH', 'l', 'x');
  for (const line of [
    ['SET', 'l', 'y', 'IFEQ', 'x'],
    ['DELIFEQ', 'l', 'x'],
  ]) {
    expect(client.send(...line)).toMatch('-WRONGTYPE');
  }
});
