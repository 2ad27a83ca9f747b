/** Writes files into a tar archive (POSIX ustar). */

export interface ArchivedFile {
  /** At most 255 ASCII characters. A path longer than 100 needs a slash within its last 100. */
  readonly path: string;
  readonly text: string;
}

const BLOCK = 512;

/** @param seconds the modification time of the files, since the Unix epoch. */
export function archive(files: readonly ArchivedFile[], seconds: number): Uint8Array {
  const parts = files.flatMap(({ path, text }) => {
    const content = new TextEncoder().encode(text);
    const padding = (BLOCK - (content.length % BLOCK)) % BLOCK;
    return [header(path, content.length, seconds), content, new Uint8Array(padding)];
  });
  parts.push(new Uint8Array(2 * BLOCK));
  const bytes = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}

function header(path: string, size: number, seconds: number): Uint8Array {
  const block = new Uint8Array(BLOCK);
  const put = (text: string, at: number): void => {
    block.set(new TextEncoder().encode(text), at);
  };
  const octal = (value: number, digits: number): string => value.toString(8).padStart(digits, '0');
  const cut = path.length <= 100 ? 0 : path.indexOf('/', path.length - 101) + 1;
  put(path.slice(cut), 0);
  put(octal(0o600, 7), 100);
  put(octal(0, 7), 108);
  put(octal(0, 7), 116);
  put(octal(size, 11), 124);
  put(octal(Math.floor(seconds), 11), 136);
  put('        ', 148);
  put('0', 156);
  put('ustar\u000000', 257);
  if (cut > 0) put(path.slice(0, cut - 1), 345);
  put(
    `${octal(
      block.reduce((sum, byte) => sum + byte, 0),
      6,
    )}\u0000`,
    148,
  );
  return block;
}
