/** Tests failures of a bucket and of the network to it. `contract.test.ts` covers the common Store behavior. */
import {
  CreateMultipartUploadCommand,
  ListMultipartUploadsCommand,
  S3Client,
} from '@aws-sdk/client-s3';
import { mkdtempSync, readdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { issue, makeCa, writeTls } from '#node/net/testing/certificates.ts';
import { SmallDisk, whyNoSmallDisks } from '../../../../test/crash/small-disk.ts';
import { S3Store } from './store.ts';
import { digestOf, noise, pieces, textOf } from '#backup/store/testing/content.ts';
import { FlakyProxy } from '#backup/store/testing/flaky-proxy.ts';
import { listen } from '#backup/store/testing/listen.ts';
import { locationAt, setAwsEnvironment, TEST_KEYS } from '#backup/store/testing/s3-access.ts';
import { S3Server, VERSITY } from '#backup/store/testing/s3-server.ts';

const MIB = 1 << 20;
const noDisks = whyNoSmallDisks();
const root = mkdtempSync(join(tmpdir(), 'holdfast-s3-'));

beforeEach(() => setAwsEnvironment(TEST_KEYS));
afterAll(() => rmSync(root, { recursive: true, force: true }));

describe.skipIf(VERSITY === undefined)('a bucket (needs versitygw on PATH)', () => {
  const folder = join(root, 'server');
  let server: S3Server;
  let line: FlakyProxy;
  let client: S3Client;

  beforeAll(async () => {
    server = await S3Server.start({ folder, buckets: ['backups'] });
    const { endpoint } = server;
    client = new S3Client({ endpoint, region: 'us-east-1', forcePathStyle: true });
  });
  beforeEach(async () => {
    line = await FlakyProxy.to(server.port);
  });
  afterEach(() => line.close());
  afterAll(async () => {
    client.destroy();
    await server.kill();
  });

  async function uploads(): Promise<(string | undefined)[]> {
    const answer = await client.send(new ListMultipartUploadsCommand({ Bucket: 'backups' }));
    return (answer.Uploads ?? []).map(({ Key }) => Key);
  }

  test('a read resumes after each broken connection', async () => {
    const store = new S3Store(locationAt(line));
    const sizeBytes = 20 * MIB;
    await store.create('read/id/a', sizeBytes, noise(1, sizeBytes));
    for (const afterBytes of [5, 100_000, 5 * MIB, 7 * MIB]) {
      line.cuts.push({ direction: 'answer', afterBytes });
    }
    expect(await digestOf(store.read('read/id/a'))).toBe(await digestOf(noise(1, sizeBytes)));
    expect(line.cutCount).toBe(4);
    store.close();
  });

  test('an upload survives broken connections', async () => {
    const store = new S3Store(locationAt(line));
    await store.create('write/id/small', 1, pieces('1'));
    for (const afterBytes of [MIB, 3 * MIB, 8 * MIB]) {
      line.cuts.push({ direction: 'request', afterBytes });
    }
    const sizeBytes = 20 * MIB;
    await store.create('write/id/a', sizeBytes, noise(2, sizeBytes));
    expect(line.cutCount).toBe(3);
    expect(await digestOf(store.read('write/id/a'))).toBe(await digestOf(noise(2, sizeBytes)));
    store.close();
  });

  test('a writer whose response was lost recognizes its own object', async () => {
    const store = new S3Store(locationAt(line));
    await store.create('lost/id/first', 1, pieces('1'));
    line.cuts.push({ direction: 'answer', afterBytes: 0 });
    await store.create('lost/id/a', 1, pieces('2'));
    expect(line.cutCount).toBe(1);
    expect(await textOf(store.read('lost/id/a'))).toBe('2');
    await expect(store.create('lost/id/a', 1, pieces('3'))).rejects.toMatchObject({
      code: 'Exists',
    });
    store.close();
  });

  test('an upload waits for a server that restarts during the write', async () => {
    const store = new S3Store(locationAt(server));
    const sizeBytes = 30 * MIB;
    let restarted = Promise.resolve(server);
    async function* content(): AsyncIterable<Uint8Array> {
      let bytes = 0;
      for await (const piece of noise(3, sizeBytes)) {
        yield piece;
        bytes += piece.length;
        if (bytes < 18 * MIB || bytes - piece.length >= 18 * MIB) continue;
        await server.kill();
        restarted = S3Server.start({ folder, buckets: [], port: server.port });
      }
    }
    await store.create('killed/id/a', sizeBytes, content());
    server = await restarted;
    expect(await digestOf(store.read('killed/id/a'))).toBe(await digestOf(noise(3, sizeBytes)));
    store.close();
  });

  test('a failed upload leaves nothing, and an abandoned upload is aborted after a day', async () => {
    const store = new S3Store(locationAt(server));
    const sizeBytes = 10 * MIB;
    const short = store.create('swept/id/a', sizeBytes, noise(1, 9 * MIB));
    await expect(short).rejects.toThrow('bytes for an object of');
    expect(await uploads()).toEqual([]);

    const foreign = ['team/prod/swept/id/video.mp4', 'team/prod/swept/other/b.rdb'];
    for (const Key of ['team/prod/swept/id/b/0123456789ab/0001.snapshot', ...foreign]) {
      await client.send(new CreateMultipartUploadCommand({ Bucket: 'backups', Key }));
    }
    const young = new S3Store(locationAt(server));
    await young.create('swept/id/young', sizeBytes, noise(1, sizeBytes));
    expect(await uploads()).toHaveLength(3);
    const yesterday = new Date(Date.now() - 25 * 3600_000);
    const making = join(folder, 'backups/.sgwtmp/multipart');
    for (const name of readdirSync(making, { recursive: true, encoding: 'utf8' })) {
      utimesSync(join(making, name), yesterday, yesterday);
    }
    const next = new S3Store(locationAt(server));
    await next.create('swept/id/next', sizeBytes, noise(1, sizeBytes));
    expect(new Set(await uploads())).toEqual(new Set(foreign));
    for (const used of [store, young, next]) used.close();
  });

  test('bytes that were changed in the store are reported as Damaged', async () => {
    const store = new S3Store(locationAt(server));
    for (const sizeBytes of [1000, 10 * MIB]) {
      const name = `changed/id/${sizeBytes}`;
      await store.create(name, sizeBytes, noise(1, sizeBytes));
      writeFileSync(join(folder, 'backups/team/prod', name), Buffer.alloc(3, 'x'), { flag: 'r+' });
      await expect(digestOf(store.read(name))).rejects.toMatchObject({ code: 'Damaged' });
    }
    store.close();
  });

  test.skipIf(noDisks !== null)('a full disk in the store is reported as Full', async () => {
    const disk = new SmallDisk(join(root, 'small'), 24 * MIB);
    const small = await S3Server.start({ folder: disk.path, buckets: ['backups'] });
    const store = new S3Store(locationAt(small));
    try {
      await store.create('full/id/a', 1, pieces('1'));
      for (const sizeBytes of [7 * MIB, 40 * MIB]) {
        disk.fill(MIB);
        const why = store.create('full/id/b', sizeBytes, noise(1, sizeBytes));
        await expect(why).rejects.toMatchObject({ code: 'Full' });
        disk.free();
      }
      expect((await Array.fromAsync(store.list(''))).map(({ name }) => name)).toEqual([
        'full/id/a',
      ]);
    } finally {
      store.close();
      await small.kill();
      disk.unmount();
    }
  });

  test.each([
    ['bucket', { bucket: 'nobodys' }, {}, 'NoPlace', 'there is no bucket nobodys at http://127'],
    ['region', { region: 'eu-west-1' }, {}, 'NoPlace', 'is in region us-east-1, not in eu-west-1'],
    ['key', {}, { AWS_ACCESS_KEY_ID: 'x' }, 'Denied', 'check AWS_ACCESS_KEY_ID'],
    ['secret', {}, { AWS_SECRET_ACCESS_KEY: 'x' }, 'Denied', 'check AWS_SECRET_ACCESS_KEY'],
  ])('the error for a wrong %s names the cause', async (_, change, environment, code, text) => {
    setAwsEnvironment({ ...TEST_KEYS, ...environment });
    const store = new S3Store(locationAt(server, change));
    const tries = [
      () => store.create('shop/id/a', 1, pieces('1')),
      () => textOf(store.read('shop/id/a')),
      () => Array.fromAsync(store.list('')),
      () => store.remove(['shop/id/a']),
    ];
    for (const use of tries) {
      await expect(use()).rejects.toMatchObject({ name: 'StoreError', code });
      await expect(use()).rejects.toThrow(text);
    }
    store.close();
  });

  test('the errors for an unknown CA and for TLS to a plain HTTP server name the cause', async () => {
    const tlsFolder = writeTls(await issue(await makeCa()), mkdtempSync(join(root, 'tls-')));
    const secure = await S3Server.start({ folder: join(root, 'tls'), buckets: [], tlsFolder });
    const errorAt = async (endpoint: string) => {
      const store = new S3Store(locationAt({ endpoint }));
      const error = await textOf(store.read('a')).catch(({ message }: Error) => message);
      store.close();
      return error;
    };
    expect(await errorAt(secure.endpoint)).toContain('Set NODE_EXTRA_CA_CERTS');
    expect(await errorAt(server.endpoint.replace('http:', 'https:'))).toContain(
      'try http instead of https',
    );
    await secure.kill();
    expect(await errorAt(secure.endpoint)).toContain(`connection refused by ${secure.endpoint}`);
    expect(() => new S3Store(locationAt({ endpoint: 'store:9000' }))).toThrow('must be a URL');
  });
});

/** Responds to every request with `status` and records the request. */
function answerAll(status: number, asked: string[]): Server {
  return createServer((request, response) => {
    asked.push(`${request.method} ${request.url}`);
    request.resume().on('end', () => response.writeHead(status, { etag: '"1"' }).end());
  });
}

test('without credentials, the error names the variables to set and no metadata service is called', async () => {
  const asked: string[] = [];
  const metadata = answerAll(404, asked);
  const { endpoint } = await listen(metadata);
  setAwsEnvironment({ AWS_EC2_METADATA_SERVICE_ENDPOINT: endpoint });
  const store = new S3Store(locationAt({ endpoint }));
  const why = textOf(store.read('a'));
  await expect(why).rejects.toMatchObject({ code: 'Denied' });
  await expect(why).rejects.toThrow('Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY');
  expect(asked).toEqual([]);
  store.close();
  metadata.close();
});
