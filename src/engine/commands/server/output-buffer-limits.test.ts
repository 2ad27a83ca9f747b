import { expect, test } from 'vitest';
import { Keyspace } from '#storage/keyspace/keyspace.ts';
import { ServerSettings } from './settings.ts';

const NAME = 'client-output-buffer-limit';

function settings(): ServerSettings {
  return new ServerSettings(new Keyspace({ hashSeed: [1, 2] }).limits);
}

test('CONFIG SET changes only the named classes and rejects the same values as Redis', () => {
  const ours = settings();
  const cases = {
    'wrong number': 'Wrong number of arguments',
    'foo 1 2 3': 'Invalid client class',
    'master 1mb 1 1': 'Invalid client class',
    'normal 1x 1 1': 'Error in hard, soft',
    'normal 1 1 -1': 'Error in hard, soft',
  };
  for (const [text, rule] of Object.entries(cases)) {
    expect(ours.validationError(NAME, text)).toMatch(new RegExp(`^${rule}`));
  }
  for (const text of ['replica 1mb 2k 5', 'PUBSUB 1 2 3  normal 5 6 7', '']) {
    expect(ours.validationError(NAME, text)).toBeNull();
    ours.set(NAME, text);
  }
  expect(ours.get(NAME)).toBe('normal 5 6 7 slave 1048576 2000 5 pubsub 1 2 3');
});

test("MemoryDB's parameters set one number each", () => {
  const ours = settings();
  ours.set(`${NAME}-pubsub-soft-limit`, '1mb');
  ours.set(`${NAME}-pubsub-soft-seconds`, '7');
  expect(ours.subscriberLimit).toEqual({ hardBytes: 33554432, softBytes: 1048576, softSeconds: 7 });
  expect(ours.names()).not.toContain(`${NAME}-pubsub-soft-limit`);
});
