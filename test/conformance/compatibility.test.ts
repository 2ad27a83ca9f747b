/**
 * Runs the Redis 7.2 cluster test cases of tair-opensource/resp-compatibility (see compatibility/LICENSE) against a
 * real node. Each case lists commands for an empty server and their expected replies.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { clusterForTests } from '../wire/cluster.ts';
import { type Plain, readPlain, textOf } from './plain-reply.ts';
import { RedisConnection } from './redis-server.ts';

interface Case {
  readonly name: string;
  readonly command: readonly string[];
  readonly result: readonly Plain[];
  /** The commands contain backslash escapes for binary data. */
  readonly command_binary?: true;
  /** Replies may come in any order. */
  readonly sort_result?: true;
}

const CASES = JSON.parse(
  readFileSync(join(import.meta.dirname, 'compatibility/cases.json'), 'utf8'),
) as readonly Case[];

const cluster = clusterForTests(`
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: compatible}
spec: {numReplicasPerShard: 0, aclName: open-access, tlsEnabled: false}
`);
let redis: RedisConnection;

beforeAll(async () => {
  redis = await RedisConnection.open(cluster.endpoints[0].port);
});

afterAll(() => redis?.close());

const ESCAPED: Readonly<Record<string, string>> = {
  n: '\n',
  r: '\r',
  t: '\t',
  a: '\x07',
  b: '\b',
};

/** Splits a command into arguments. Double quotes group words into one argument. */
function wordsOf(line: string, escaped: boolean): string[] {
  const text = escaped
    ? line.replace(/\\x([0-9a-f]{2})|\\(.)/gi, (_, digits?: string, letter = '') =>
        digits === undefined
          ? (ESCAPED[letter] ?? letter)
          : String.fromCharCode(Number.parseInt(digits, 16)),
      )
    : line;
  return text.split(/ (?=(?:[^"]*"[^"]*")*[^"]*$)/).map((word) => word.replaceAll('"', ''));
}

/** Strips the `+` from status replies, to match the format of the cases. */
function valueOf(reply: Plain): Plain {
  if (typeof reply === 'string') return reply.replace(/^\+/, '');
  return Array.isArray(reply) ? reply.map(valueOf) : reply;
}

/** Sorts the innermost arrays. */
function sorted(value: Plain): Plain {
  if (!Array.isArray(value)) return value;
  return value.some(Array.isArray)
    ? value.map(sorted)
    : value.toSorted((a, b) => (textOf(a) < textOf(b) ? -1 : 1));
}

test('every case gets its expected replies', async () => {
  const wrong: unknown[] = [];
  for (const { name, command, result, command_binary, sort_result } of CASES) {
    await redis.call('FLUSHALL');
    for (const [i, line] of command.entries()) {
      const reply = valueOf(readPlain(await redis.call(...wordsOf(line, command_binary === true))));
      const [own, expected] = sort_result ? [sorted(reply), sorted(result[i])] : [reply, result[i]];
      if (JSON.stringify(own) !== JSON.stringify(expected))
        wrong.push({ name, line, expected, own });
    }
  }
  expect(wrong).toEqual([]);
  expect(CASES).toHaveLength(307);
}, 120_000);
