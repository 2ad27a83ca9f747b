/**
 * Validates a User's password from its Secret. A password may contain any bytes, and all are significant. No message
 * contains it.
 */

/** MemoryDB's bounds. */
const MIN_BYTES = 16;
const MAX_BYTES = 128;

/** Returns why the password is invalid, or null if it is valid. */
export function passwordProblem({ length }: Uint8Array): string | null {
  if (length >= MIN_BYTES && length <= MAX_BYTES) return null;
  return `a password has ${MIN_BYTES} to ${MAX_BYTES} bytes, not ${length}`;
}

/** Returns a warning about bytes that probably came from the Secret's source file by accident, or null. */
export function passwordWarning(password: Uint8Array): string | null {
  const [first, second, third] = password;
  const last = password.at(-1);
  let what: string;
  if (first === 0xff && second === 0xfe) what = 'is UTF-16';
  else if (first === 0xef && second === 0xbb && third === 0xbf)
    what = 'begins with a UTF-8 byte order mark';
  else if (last === 0x0a || last === 0x0d) what = 'ends with a newline';
  else return null;
  return `the password ${what}, which clients have to send as well`;
}
