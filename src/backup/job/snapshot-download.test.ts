import { expect, test } from 'vitest';
import { NodeClientError } from '#clients/admin/errors.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { fileOf, HEAD, load } from '#storage/snapshot/testing/file.ts';
import { confirm, download, type SourceFile } from './snapshot-download.ts';

const MIB = 1 << 20;

/** A running file whose member publishes `bytes`, and answers every third request with `SnapshotPending`. */
function runningFile(bytes: Uint8Array, publishedTerm: number | null = 1): SourceFile {
  let requests = 0;
  const files =
    publishedTerm === null ? [] : [{ index: 5, term: publishedTerm, sizeBytes: bytes.length }];
  const client: SourceFile['client'] = {
    snapshots: () => Promise.resolve({ files }),
    snapshotPiece: (_, offset, maxBytes, into) => {
      if (++requests % 3 === 0) return Promise.reject(new NodeClientError('SnapshotPending', ''));
      const piece = bytes.subarray(offset, offset + maxBytes);
      into?.set(piece);
      return Promise.resolve(into?.subarray(0, piece.length) ?? piece);
    },
  };
  return { client, index: 5, term: 1, sizeBytes: 10, isRunning: true };
}

test.each([100, MIB, 4 * MIB + 1])(
  'a running file of %i bytes is read to its end',
  async (size) => {
    const bytes = Buffer.alloc(size, 'a period of 23 letters.');
    const chunks = await Array.fromAsync(
      download(runningFile(bytes), () => undefined),
      (chunk) => chunk.slice(),
    );
    expect(Buffer.concat(chunks).equals(bytes)).toBe(true);
  },
);

test('a streamed file counts only if its member has published the same term and digest', async () => {
  const driver = new Driver('primary');
  driver.set('key', 'value');
  const bytes = fileOf(driver.keyspace, HEAD);
  const { digest } = load(bytes);
  await confirm(runningFile(bytes), digest);
  const gone = { code: 'SnapshotGone' };
  await expect(confirm(runningFile(bytes, null), digest)).rejects.toMatchObject(gone);
  await expect(confirm(runningFile(bytes, 2), digest)).rejects.toMatchObject(gone);
  driver.set('key', 'diverged');
  const other = load(fileOf(driver.keyspace, HEAD)).digest;
  await expect(confirm(runningFile(bytes), other)).rejects.toMatchObject(gone);
});
