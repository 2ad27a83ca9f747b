/**
 * Validates the Secret of `storage.encryption.secretName`. Its `key` entry is a file of lines `<keyId> <64 hexadecimal
 * digits>`. The node encrypts with the first key and can decrypt with all of them (`node/log/key-file.ts`). No message
 * contains the file's content.
 */

/** The key in the Secret's data, which is also the name of the mounted file. */
export const ENCRYPTION_KEY = 'key';

const LINE = /^[A-Za-z0-9._-]{1,64}[ \t]+[0-9A-Fa-f]{64}$/;

/** Returns a description of the key file's problem, without its content, or null if it is valid. */
export function encryptionKeyProblem(text: string): string | null {
  if (text.includes('\0')) return 'it is UTF-16; it must be UTF-8';
  const lines = text.split('\n').map((line) => line.trim());
  const given = lines.filter((line) => line !== '' && !line.startsWith('#'));
  if (given.length === 0) return 'it contains no key';
  const wrong = lines.findIndex((line) => line !== '' && !line.startsWith('#') && !LINE.test(line));
  if (wrong >= 0) return `line ${wrong + 1} is not a key id and 64 hexadecimal digits`;
  const ids = new Set(given.map((line) => line.split(/[ \t]/, 1)[0]));
  return ids.size < given.length ? 'two lines have the same key id' : null;
}
