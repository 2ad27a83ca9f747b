import { expect, test } from 'vitest';
import { passwordWarning, passwordProblem } from './password.ts';

const bytes = (text: string, encoding?: BufferEncoding): Uint8Array => Buffer.from(text, encoding);

test('a password has 16 to 128 bytes', () => {
  expect([15, 16, 128, 129].map((length) => passwordProblem(new Uint8Array(length)))).toEqual([
    'a password has 16 to 128 bytes, not 15',
    null,
    null,
    'a password has 16 to 128 bytes, not 129',
  ]);
});

test.each([
  ['a newline', bytes('correct-horse\n'), /ends with a newline/],
  ['a byte order mark', bytes('\uFEFFcorrect-horse'), /begins with a UTF-8 byte order mark/],
  ['UTF-16', bytes('\uFEFFcorrect-horse', 'utf16le'), /is UTF-16/],
])('%s from the source file is reported', (_what, password, expected) => {
  expect(passwordWarning(password)).toMatch(expected);
});

test('no other bytes in a password cause a warning', () => {
  expect(passwordWarning(bytes(' “p\n\u00a0ä” '))).toBeNull();
});
