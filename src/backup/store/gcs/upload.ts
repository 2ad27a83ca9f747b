/**
 * Sends the content of a resumable upload to Google Cloud Storage. The object becomes visible with the last request,
 * which is sent only after the content has ended without an error. Google deletes an unfinished upload after a week.
 */
import type { GoogleAuth } from 'google-auth-library';
import { createHash } from 'node:crypto';
import { isOnePiece, PIECE_BYTES, type Upload } from '#backup/store/bucket.ts';
import { cut } from '#backup/store/chunks.ts';
import { REQUEST_MS, type Requests, UPLOAD_MS } from '#backup/store/requests.ts';
import { StoreError } from '#backup/store/store.ts';

const INCOMPLETE = 308;
const EMPTY = Buffer.alloc(0);

export interface Session {
  /** The URL of the upload. It is a credential. */
  readonly url: string;
  readonly auth: GoogleAuth;
  readonly requests: Requests;
  readonly location: string;
}

interface Chunk {
  readonly bytes: Buffer;
  readonly first: number;
  /** The MD5 of the whole object, which the store verifies. Only the last chunk has it. */
  readonly md5?: string;
}

/** Cancels the upload if it fails. */
export async function sendContent(session: Session, upload: Upload): Promise<void> {
  const { name, size, content } = upload;
  const buffer = Promise.resolve(Buffer.allocUnsafeSlow(isOnePiece(size) ? size : PIECE_BYTES));
  const sum = createHash('md5');
  let first = 0;
  let rest: Buffer = EMPTY;
  try {
    for await (const bytes of cut(content, size, PIECE_BYTES, () => buffer)) {
      sum.update(bytes);
      if (bytes.length < PIECE_BYTES || first + bytes.length === size) {
        rest = bytes;
      } else {
        await sendChunk(session, name, { bytes, first });
        first += bytes.length;
      }
    }
    await sendChunk(session, name, { bytes: rest, first, md5: sum.digest('base64') });
  } catch (error) {
    const cancel = { url: session.url, method: 'DELETE', timeout: REQUEST_MS } as const;
    await session.auth.request(cancel).catch(() => undefined);
    throw error;
  }
}

/** The store may keep only the start of a chunk, or all of it although the response was lost. */
async function sendChunk(session: Session, name: string, chunk: Chunk): Promise<void> {
  const { bytes, first, md5 } = chunk;
  const end = first + bytes.length;
  const total = md5 === undefined ? '*' : String(end);
  const what = `write ${name}`;
  const failed = `cannot ${what} in ${session.location}`;
  let isRetry = false;
  await session.requests.run(what, async () => {
    const from = isRetry ? await put(session, EMPTY, { 'content-range': 'bytes */*' }) : first;
    isRetry = true;
    if (from === Infinity || (from === end && md5 === undefined)) return;
    if (from < first || from > end) {
      throw new StoreError(
        'Failed',
        `${failed}: the store has ${from} bytes of the upload instead of ${first}`,
      );
    }
    const range = from === end ? '*' : `${from}-${end - 1}`;
    const stored = await put(session, bytes.subarray(from - first), {
      'content-range': `bytes ${range}/${total}`,
      ...(md5 === undefined ? {} : { 'x-goog-hash': `md5=${md5}` }),
    });
    if (stored === (md5 === undefined ? end : Infinity)) return;
    throw new StoreError('Unreachable', `${failed}: the store kept only a part of the data`);
  });
}

/** Returns the number of bytes that the store has, or Infinity if the object is complete. */
async function put(
  { auth, url }: Session,
  body: Buffer,
  headers: Record<string, string>,
): Promise<number> {
  const response = await auth.request({
    url,
    method: 'PUT',
    headers,
    body,
    timeout: UPLOAD_MS,
    redirect: 'manual',
    validateStatus: (status) => status === INCOMPLETE || (status >= 200 && status < 300),
  });
  if (response.status !== INCOMPLETE) return Infinity;
  const last = /-(\d+)$/.exec(response.headers.get('range') ?? '');
  return last === null ? 0 : Number(last[1]) + 1;
}
