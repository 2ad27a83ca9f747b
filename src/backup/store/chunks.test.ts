import { Readable } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { sendInPieces } from './chunks.ts';

const MIB = 1 << 20;

/** Returns the number of buffers that three concurrent uploads have used. */
async function buffersFor(pieceMiB: number, failure?: Error): Promise<number> {
  const used = new Set<ArrayBufferLike>();
  const send = async ({ buffer }: Buffer): Promise<void> => {
    used.add(buffer);
    await turn();
    if (failure) throw failure;
  };
  const sending = { size: 4 * pieceMiB * MIB, pieceBytes: pieceMiB * MIB, buffers: 4, send };
  const content = Array(4 * pieceMiB).fill(Buffer.alloc(MIB));
  const results = await Promise.allSettled(
    [1, 2, 3].map(() => sendInPieces(Readable.from(content), sending)),
  );
  for (const { status } of results) expect(status).toBe(failure ? 'rejected' : 'fulfilled');
  return used.size;
}

test('uploads share one budget, and return it after a success or a failure', async () => {
  expect(await buffersFor(37)).toBeLessThanOrEqual(5);
  expect(await buffersFor(8, new Error('refused'))).toBe(12);
  expect(await buffersFor(8)).toBe(12);
});
