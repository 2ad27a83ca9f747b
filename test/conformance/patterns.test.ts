/**
 * Matches random glob patterns against random strings, and checks that Holdfast finds exactly the matches that real
 * servers find.
 */
import { expect, test } from 'vitest';
import { fromLatin1 } from '#base/bytes.ts';
import { globMatches } from '#base/glob.ts';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import { ORACLES } from './oracles.ts';
import { readPlain } from './plain-reply.ts';
import { RedisConnection, startRedis } from './redis-server.ts';

const LETTERS = 'abAZ-z[]^\\*?|\0\x7f\x80\xe0\xff';
const TEXTS = 400;
const PATTERNS = 2000;

test.each(ORACLES)(`patterns match as in %s (seed ${SEED})`, async (oracle) => {
  const server = await startRedis(oracle);
  try {
    const connection = await RedisConnection.open(server.port);
    const random = new Prng(SEED);
    const texts = inOrder(
      new Set(['', ...Array.from({ length: TEXTS }, () => word(random, LETTERS))]),
    );
    await connection.pipeline(texts.map(({ text }) => ['SET', text, '']));
    // KEYS treats a single `*` as a special case and skips pattern matching.
    const patterns = Array.from({ length: PATTERNS }, () => word(random, LETTERS)).filter(
      (pattern) => pattern !== '*',
    );
    const replies = await connection.pipeline(patterns.map((pattern) => ['KEYS', pattern]));
    for (const [i, pattern] of patterns.entries()) {
      expect([pattern, matching(pattern, texts, false)]).toEqual([pattern, sorted(replies[i])]);
    }

    const names = inOrder(sorted(await connection.call('COMMAND', 'LIST')));
    const filter = ['COMMAND', 'LIST', 'FILTERBY', 'PATTERN'];
    const forNames = patterns.map((_, i) => patternOf(random, names[i % names.length].text));
    const found = await connection.pipeline(forNames.map((pattern) => [...filter, pattern]));
    for (const [i, pattern] of forNames.entries()) {
      expect([pattern, matching(pattern, names, true)]).toEqual([pattern, sorted(found[i])]);
    }
    connection.close();
  } finally {
    await server.stop();
  }
});

function word(random: Prng, letters: string): string {
  let out = '';
  for (let left = random.below(9); left > 0; left--) out += letters[random.below(letters.length)];
  return out;
}

/** Returns a pattern that may match `name` case-insensitively. */
function patternOf(random: Prng, name: string): string {
  let pattern = '';
  for (const letter of name.slice(0, random.below(name.length + 1))) {
    const upper = letter.toUpperCase();
    const forms = [letter, upper, '?', '*', `\\${upper}`, `[${upper}${word(random, LETTERS)}]`];
    pattern += forms[random.below(forms.length)];
    if (random.chance(0.1)) pattern += `[${word(random, LETTERS)}-${upper}]*`;
  }
  return `${pattern}*`;
}

interface Text {
  readonly text: string;
  readonly bytes: Uint8Array;
}

function inOrder(texts: Iterable<string>): Text[] {
  return [...texts].sort().map((text) => ({ text, bytes: fromLatin1(text) }));
}

function matching(pattern: string, texts: readonly Text[], ignoreCase: boolean): string[] {
  const p = fromLatin1(pattern);
  return texts
    .filter(({ bytes }) => globMatches(p, 0, p.length, bytes, 0, bytes.length, ignoreCase))
    .map(({ text }) => text);
}

function sorted(reply: string): string[] {
  const values = readPlain(reply);
  return Array.isArray(values) ? values.map(String).sort() : [];
}
