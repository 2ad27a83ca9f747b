import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Readable } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { locationAt, setAwsEnvironment, TEST_KEYS } from '#backup/store/testing/s3-access.ts';
import { S3Store } from './store.ts';

test('a part is signed, and is sent again in full after an error or a reset', async () => {
  const attempts = [0, 0];
  const parts: { body: Buffer; signed: unknown }[] = [];
  const server = createServer((request, response) => {
    const at = Number(/partNumber=(\d+)/.exec(request.url ?? '')?.[1]) - 1;
    const isPart = at >= 0 && request.url?.includes('large') === true;
    const attempt = isPart ? ++attempts[at] : 0;
    const chunks: Buffer[] = [];
    if (attempt === 1) request.socket.destroy();
    request.on('data', (chunk: Buffer) => chunks.push(chunk));
    request.on('end', () => {
      const signed = request.headers['x-amz-content-sha256'];
      if (isPart) parts[at] = { body: Buffer.concat(chunks), signed };
      if (attempt === 2) response.statusCode = 503;
      if (request.method === 'HEAD') response.statusCode = 404;
      response.end(request.method === 'PUT' ? '' : '<Result><UploadId>1</UploadId></Result>');
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  setAwsEnvironment({ ...TEST_KEYS, AWS_EC2_METADATA_DISABLED: 'true' });
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const content = randomBytes(9_000_001);
  await new S3Store(locationAt({ endpoint })).create(
    'a/large',
    content.length,
    Readable.from([content]),
  );
  expect(attempts).toEqual([3, 3]);
  expect(Buffer.concat(parts.map(({ body }) => body)).equals(content)).toBe(true);
  for (const { body, signed } of parts)
    expect(signed).toBe(createHash('sha256').update(body).digest('hex'));
});
