import { rmSync } from 'node:fs';
import { Agent, request as httpsRequest } from 'node:https';
import { afterEach, beforeAll, expect, test } from 'vitest';
import { UNFORMED } from '#protocol/admin/testing/status.ts';
import { issue, makeCa, writeTls } from '#node/net/testing/certificates.ts';
import type { TestCa, TestLeaf } from '#node/net/testing/certificates.ts';
import { TlsFiles } from '#node/net/tls-files.ts';
import { AdminServer } from './admin.ts';
import type { AdminHandler, Answer, MemberStatus } from './handler.ts';

const CLUSTER = '11111111-2222-3333-4444-555555555555';
const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

const STATUS: MemberStatus = {
  ...UNFORMED,
  member: 'shop-0001-001',
  memberId: '0123456789abcdef',
  clusterId: CLUSTER,
  shard: '0001',
  kind: 'data',
  newestEngineVersion: '8.0',
  formed: true,
  record: null,
  damage: null,
  disk: { everFormed: true, healthy: true, freeBytes: 1, totalBytes: 2 },
  role: 'primary',
  ready: true,
  term: 4,
  leader: '0123456789abcdef',
  lease: true,
  commitIndex: 10,
  appliedIndex: 10,
  lastIndex: 10,
  lastTerm: 4,
  configIndex: 1,
  voters: ['0123456789abcdef'],
  learners: [],
  followers: [],
  slots: ['0-16383'],
  settingsRevision: 3,
  refusedUsers: [],
  clockSkewMs: 0,
  quorum: true,
  furtherKeys: 0,
  keys: 0,
  memoryBytes: 0,
  isBuildingIndexes: false,
  reservedBytes: 0,
  searchIndexBytes: 0,
  maxmemoryPolicy: 'noeviction',
  maxmemoryBytes: 0,
  maxResidentBytes: 0,
  ineligibleBytes: 0,
  measuredIneligibleBytes: 0,
  clientHost: 'shop-0001-001',
  external: { listenPort: 0, error: '', certifiedNames: [], address: null },
  certificates: { clientNotAfter: '', peerNotAfter: '' },
  moves: null,
  retired: false,
  seed: null,
};

/** A fake handler that records its calls and returns the answer that the test sets. */
class Recorder implements AdminHandler {
  readonly calls: [string, unknown][] = [];
  answer: Answer<never> | null = null;
  fail: Error | null = null;

  status(): MemberStatus {
    return STATUS;
  }
  bootstrap = (record: unknown) => this.#call('bootstrap', record, {});
  join = (record: unknown) => this.#call('join', record, {});
  changeMembership = (request: unknown) => this.#call('changeMembership', request, { index: 12 });
  archiveData = (request: unknown) => this.#call('archiveData', request, {});
  recover = (request: unknown) => this.#call('recover', request, {});
  putMigrations = (request: unknown) => this.#call('putMigrations', request, {});
  maxUnitBytes = 0;
  following = (request: unknown) => this.#call('following', request, {});
  retire = () => this.#call('retire', null, {});
  slotSizes = (survey: number) => this.#call('slotSizes', survey, { measuredPercentage: 40 });
  putPeers = (peers: unknown) => this.#call('putPeers', peers, {});
  putSettings = (settings: unknown) =>
    this.#call('putSettings', settings, { revision: 3, index: 17 });
  switchover = (request: unknown) => this.#call('switchover', request, { refusedWriteMs: 61 });
  digest = () => this.#call('digest', null, { index: 9, digest: 'ab' });
  checkpoint = () => this.#call('checkpoint', null, { index: 21 });
  snapshots = () => this.#call('snapshots', null, { files: [] });
  readLog = (request: unknown) =>
    this.#call('readLog', request, { sizeBytes: 6, octets: this.octets() });
  snapshotPiece = (index: number, offset: number, maxBytes: number) =>
    this.#call('snapshotPiece', [index, offset, maxBytes], {
      sizeBytes: 6,
      octets: this.octets(),
    });
  putInitialSnapshot = (offset: number, octets: Uint8Array) =>
    this.#call('putSeed', [offset, Buffer.from(octets).toString()], {});
  finishInitialSnapshot = (sizeBytes: number) =>
    this.#call('finishSeed', sizeBytes, { checkedBytes: 7 });
  octets = async function* (): AsyncGenerator<Uint8Array> {
    yield Buffer.from('pie');
    yield Buffer.from('ces');
  };

  #call<T>(name: string, value: unknown, ok: T): Promise<Answer<T>> {
    this.calls.push([name, value]);
    if (this.fail !== null) return Promise.reject(this.fail);
    return Promise.resolve(this.answer ?? { ok });
  }
}

async function listen(handler: AdminHandler, maxBodyBytes = 10_000): Promise<number> {
  const server = new AdminServer(
    { host: '127.0.0.1', port: 0, clusterId: CLUSTER, tls: null, maxBodyBytes },
    handler,
  );
  const port = await server.listen();
  cleanups.push(() => server.close());
  return port;
}

async function start(handler: AdminHandler, maxBodyBytes?: number) {
  const port = await listen(handler, maxBodyBytes);
  return async (method: string, path: string, body?: unknown) => {
    const response = await fetch(`http://127.0.0.1:${port}${path}`, {
      method,
      ...(body === undefined
        ? {}
        : { body: typeof body === 'string' ? body : JSON.stringify(body) }),
    });
    return { status: response.status, json: (await response.json()) as Record<string, unknown> };
  };
}

const RECORD = {
  clusterId: CLUSTER,
  shard: '0001',
  createdAt: '2026-01-02T03:04:05.678Z',
  voters: [
    { name: 'shop-0001-001', memberId: '00000000000000a1', kind: 'data', host: 'a', peerPort: 1 },
    {
      name: 'shop-0001-l01',
      memberId: '00000000000000a2',
      kind: 'log',
      host: '10.0.0.1',
      peerPort: 2,
    },
    { name: 'shop-0001-l02', memberId: '00000000000000a3', kind: 'log', host: '::1', peerPort: 3 },
  ],
  slots: [
    [0, 5460],
    [6000, 16383],
  ],
};
const PEER = {
  name: 'shop-0001-001',
  shard: '0001',
  kind: 'data',
  host: 'a.b.svc',
  address: 'fd00::7',
  peerPort: 16379,
  clientPort: 6379,
  clientHost: 'shop-0001-001.b.svc',
};
const SETTINGS = {
  revision: 3,
  users: [
    {
      name: 'app',
      on: true,
      passwordSha256: ['a'.repeat(64)],
      noPassword: false,
      accessString: 'on ~* +@all',
    },
  ],
  parameters: { timeout: '300' },
};

test("every request reaches the handler with its body, and the handler's answer is returned", async () => {
  const handler = new Recorder();
  const ask = await start(handler);
  expect(await ask('GET', '/v1/status')).toEqual({ status: 200, json: STATUS });
  expect(await ask('POST', '/v1/bootstrap', RECORD)).toEqual({ status: 200, json: {} });
  expect(await ask('PUT', '/v1/peers', { members: [PEER] })).toMatchObject({ status: 200 });
  expect(await ask('PUT', '/v1/settings', SETTINGS)).toEqual({
    status: 200,
    json: { revision: 3, index: 17 },
  });
  const switchover = { configIndex: 7, term: 4, target: '00000000000000a2' };
  expect((await ask('POST', '/v1/hand-over', switchover)).json).toEqual({ refusedWriteMs: 61 });
  expect((await ask('POST', '/v1/hand-over', { configIndex: 7, term: 4 })).status).toBe(200);
  expect((await ask('POST', '/v1/join', RECORD)).json).toEqual({});
  const change = {
    change: 'add-learner',
    memberId: '00000000000000a4',
    configIndex: 0,
    term: 4,
  };
  expect((await ask('POST', '/v1/membership', change)).json).toEqual({ index: 12 });
  const archive = { memberId: '00000000000000a4', reason: 'removed', configIndex: 12, term: 4 };
  expect((await ask('POST', '/v1/set-aside', archive)).json).toEqual({});
  expect((await ask('GET', '/v1/digest')).json).toEqual({ index: 9, digest: 'ab' });
  expect(await ask('GET', '/v1/slot-sizes?survey=7')).toMatchObject({
    status: 202,
    json: { measuredPercentage: 40 },
  });
  expect(handler.calls).toEqual([
    ['bootstrap', RECORD],
    ['putPeers', [PEER]],
    ['putSettings', SETTINGS],
    ['switchover', switchover],
    ['switchover', { configIndex: 7, term: 4 }],
    ['join', RECORD],
    ['changeMembership', change],
    ['archiveData', archive],
    ['digest', null],
    ['slotSizes', 7],
  ]);
});

test('a snapshot chunk is streamed, and an error during streaming closes the connection', async () => {
  const handler = new Recorder();
  const ask = await start(handler);
  expect((await ask('POST', '/v1/checkpoint', {})).json).toEqual({ index: 21 });
  expect((await ask('GET', '/v1/snapshots')).json).toEqual({ files: [] });
  expect(await ask('GET', '/v1/snapshots?awaited=x')).toMatchObject({ status: 400 });
  const port = await listen(handler);
  const url = `http://127.0.0.1:${port}/v1/snapshots/17`;
  const answer = await fetch(`${url}?offset=5&bytes=9000000`);
  expect(answer.headers.get('content-type')).toBe('application/octet-stream');
  expect(answer.headers.get('content-length')).toBe('6');
  expect(await answer.text()).toBe('pieces');
  expect(handler.calls.at(-1)).toEqual(['snapshotPiece', [17, 5, 4 << 20]]);
  await (await fetch(url)).text();
  expect(handler.calls.at(-1)).toEqual(['snapshotPiece', [17, 0, 4 << 20]]);
  handler.octets = async function* () {
    yield Buffer.from('pie');
    await Promise.reject(new Error('disk on fire'));
  };
  await expect(fetch(url).then((broken) => broken.text())).rejects.toThrow(
    /terminated|fetch failed/,
  );
  const refusal = { status: 404, error: 'SnapshotGone', message: 'none' } as const;
  handler.answer = { refusal };
  expect(await ask('GET', '/v1/snapshots/17')).toMatchObject({
    status: 404,
    json: { error: 'SnapshotGone' },
  });
  const calls = handler.calls.length;
  for (const query of ['offset=-1', 'offset=a', 'bytes=0', 'bytes=1e3', 'offset=']) {
    expect(await ask('GET', `/v1/snapshots/17?${query}`)).toMatchObject({ status: 400 });
  }
  for (const path of ['/v1/snapshots/', '/v1/snapshots/a', '/v1/snapshots/<index>']) {
    expect(await ask('GET', path)).toMatchObject({ status: 404, json: { error: 'NotFound' } });
  }
  expect(handler.calls).toHaveLength(calls);
});

test('an initial snapshot is uploaded in raw chunks and polled until it is stored', async () => {
  const handler = new Recorder();
  const ask = await start(handler);
  expect(await ask('PUT', '/v1/seed?offset=9', '{not json')).toEqual({ status: 200, json: {} });
  expect(await ask('POST', '/v1/seed', { sizeBytes: 18 })).toEqual({
    status: 202,
    json: { checkedBytes: 7 },
  });
  expect(handler.calls).toEqual([
    ['putSeed', [9, '{not json']],
    ['finishSeed', 18],
  ]);
  const seeded = { ...RECORD, seed: { digest: 'a1'.repeat(16) } };
  expect(await ask('POST', '/v1/bootstrap', seeded)).toMatchObject({ status: 200 });
  expect(handler.calls.at(-1)).toEqual(['bootstrap', seeded]);
});

test('fields that this version does not know are ignored', async () => {
  const handler = new Recorder();
  const ask = await start(handler);
  await ask('POST', '/v1/hand-over', { configIndex: 1, term: 1, target: null, later: true });
  expect(handler.calls).toEqual([['switchover', { configIndex: 1, term: 1 }]]);
});

test('a malformed body is rejected with the field and the rule, and does not reach the handler', async () => {
  const handler = new Recorder();
  const ask = await start(handler);
  const [voter] = RECORD.voters;
  const wrong: [string, string, unknown, string][] = [
    ['POST', '/v1/bootstrap', 'no json', 'the body is not JSON'],
    ['POST', '/v1/bootstrap', [], 'the body must be an object'],
    ['POST', '/v1/bootstrap', { ...RECORD, shard: '' }, 'shard must be 1 to 16'],
    [
      'POST',
      '/v1/bootstrap',
      { ...RECORD, voters: [voter, voter] },
      'voters must be an odd number',
    ],
    ['POST', '/v1/bootstrap', { ...RECORD, voters: [voter, voter, voter] }, 'different memberIds'],
    ['POST', '/v1/bootstrap', { ...RECORD, voters: RECORD.voters.slice(1, 2) }, 'a data member'],
    [
      'POST',
      '/v1/bootstrap',
      { ...RECORD, voters: [{ ...voter, memberId: 'A1' }] },
      'voters[0].memberId must be 16',
    ],
    [
      'POST',
      '/v1/bootstrap',
      {
        ...RECORD,
        slots: [
          [5, 9],
          [9, 10],
        ],
      },
      'slots must be ascending',
    ],
    ['POST', '/v1/bootstrap', { ...RECORD, slots: [[0, 16384]] }, 'slots must be ascending'],
    [
      'PUT',
      '/v1/peers',
      { members: [{ ...PEER, peerPort: 0 }] },
      'members[0].peerPort must be a whole number from 1',
    ],
    [
      'PUT',
      '/v1/peers',
      { members: [{ ...PEER, clientHost: 'a b' }] },
      'members[0].clientHost must be a host name',
    ],
    [
      'PUT',
      '/v1/peers',
      { members: [{ ...PEER, address: 'a.b.svc' }] },
      'members[0].address must be an IP address',
    ],
    ['PUT', '/v1/peers', { members: 'x' }, 'members must be a list'],
    ['PUT', '/v1/settings', { ...SETTINGS, revision: 1.5 }, 'revision must be a whole number'],
    [
      'PUT',
      '/v1/settings',
      { ...SETTINGS, users: [...SETTINGS.users, ...SETTINGS.users] },
      'different names',
    ],
    [
      'PUT',
      '/v1/settings',
      { ...SETTINGS, users: [{ ...SETTINGS.users[0], passwordSha256: ['secret'] }] },
      '64 hexadecimal',
    ],
    [
      'PUT',
      '/v1/settings',
      { ...SETTINGS, parameters: { timeout: 5 } },
      'parameters must be an object',
    ],
    ['POST', '/v1/hand-over', { configIndex: 1, term: -1 }, 'term must be a whole number'],
    ['POST', '/v1/join', { ...RECORD, shard: '' }, 'shard must be 1 to 16'],
    ['POST', '/v1/bootstrap', { ...RECORD, seed: 'x' }, 'seed must be an object'],
    ['POST', '/v1/bootstrap', { ...RECORD, seed: {} }, 'seed.digest is required'],
    ['PUT', '/v1/seed?offset=x', 'bytes', 'offset must be a whole number'],
    ['POST', '/v1/seed', { sizeBytes: 0 }, 'sizeBytes must be a whole number from 1'],
    ['POST', '/v1/membership', { change: 'swap' }, 'change must be add-learner or promote'],
    ['POST', '/v1/set-aside', { reason: 'removed', memberId: '1' }, 'memberId must be 16'],
  ];
  for (const [method, path, body, message] of wrong) {
    const { status, json } = await ask(method, path, body);
    expect([message, status, json.error]).toEqual([message, 400, 'BadRequest']);
    expect(json.message).toContain(message);
  }
  expect(handler.calls).toEqual([]);
});

test('a refusal is returned with its status, error and details', async () => {
  const handler = new Recorder();
  const ask = await start(handler);
  handler.answer = {
    refusal: {
      status: 409,
      error: 'NotPrimary',
      message: 'ask another',
      details: { primary: 'a1' },
    },
  };
  expect(await ask('PUT', '/v1/settings', SETTINGS)).toEqual({
    status: 409,
    json: { error: 'NotPrimary', message: 'ask another', primary: 'a1' },
  });
});

test('a handler error returns 500 with its message, and the server keeps running', async () => {
  const handler = new Recorder();
  const ask = await start(handler);
  handler.fail = new Error('disk on fire');
  expect(await ask('GET', '/v1/digest')).toEqual({
    status: 500,
    json: { error: 'Internal', message: 'disk on fire' },
  });
  expect((await ask('GET', '/v1/status')).status).toBe(200);
});

test('unknown paths, wrong methods and bodies that are too large are refused', async () => {
  const ask = await start(new Recorder(), 1000);
  expect(await ask('GET', '/v1/nothing')).toMatchObject({
    status: 404,
    json: { error: 'NotFound' },
  });
  expect(await ask('GET', '/toString')).toMatchObject({ status: 404 });
  expect(await ask('POST', '/v1/status', {})).toMatchObject({
    status: 405,
    json: { error: 'MethodNotAllowed', message: '/v1/status takes GET, not POST' },
  });
  const large = JSON.stringify({ members: [], pad: 'x'.repeat(2000) });
  expect(await ask('PUT', '/v1/peers', large)).toMatchObject({
    status: 413,
    json: { error: 'TooLarge' },
  });
  expect((await ask('GET', '/v1/status')).status).toBe(200);
});

let ca: TestCa;
beforeAll(async () => {
  ca = await makeCa();
});

interface Client {
  readonly leaf?: TestLeaf;
  readonly path?: string;
}

function askTls(
  port: number,
  { leaf, path = '/v1/status' }: Client,
): Promise<{ status: number; body: string }> {
  return new Promise((resolve, reject) => {
    const agent = new Agent({ keepAlive: false });
    const credentials = leaf === undefined ? {} : { cert: leaf.cert, key: leaf.key };
    const request = httpsRequest(
      { host: '127.0.0.1', port, path, agent, ca: ca.pem, ...credentials },
      (response) => {
        let body = '';
        response.on('data', (chunk) => (body += String(chunk)));
        response.on('end', () => resolve({ status: response.statusCode ?? 0, body }));
      },
    );
    request.on('error', reject);
    request.end();
  });
}

test("only this cluster's operator has full access, and certificates reload without a restart", async () => {
  const member = `holdfast://${CLUSTER}/member`;
  const directory = writeTls(await issue(ca, [member]));
  cleanups.push(() => rmSync(directory, { recursive: true, force: true }));
  const tls = new TlsFiles({ directory, reloadMs: 1000, onError: () => undefined });
  const server = new AdminServer(
    { host: '127.0.0.1', port: 0, clusterId: CLUSTER, tls },
    new Recorder(),
  );
  const port = await server.listen();
  cleanups.push(() => server.close());

  const operator = await issue(ca, [`holdfast://${CLUSTER}/operator`]);
  expect((await askTls(port, { leaf: operator })).status).toBe(200);
  const refused = await askTls(port, { leaf: await issue(ca, [member]) });
  expect(refused.status).toBe(403);
  expect(JSON.parse(refused.body)).toMatchObject({ error: 'WrongIdentity' });
  const backupJob = await issue(ca, [`holdfast://${CLUSTER}/courier`]);
  const statusForBackupJob = async (path: string) =>
    (await askTls(port, { leaf: backupJob, path })).status;
  expect(await statusForBackupJob('/v1/status')).toBe(200);
  expect(await statusForBackupJob('/v1/snapshots')).toBe(200);
  expect(await statusForBackupJob('/v1/snapshots/3')).toBe(200);
  expect(await statusForBackupJob('/v1/log?after=0')).toBe(200);
  expect(await statusForBackupJob('/v1/digest')).toBe(403);
  expect(await statusForBackupJob('/v1/settings')).toBe(403);
  const other = await issue(ca, ['holdfast://another/operator', 'holdfast://another/courier']);
  expect((await askTls(port, { leaf: other })).status).toBe(403);
  await expect(askTls(port, {})).rejects.toThrow(/certificate required|ECONNRESET|hang up/);
  const forged = await issue(await makeCa('forger'), [`holdfast://${CLUSTER}/operator`]);
  await expect(askTls(port, { leaf: forged })).rejects.toThrow(/unknown ca|ECONNRESET|hang up/);

  // After the CA is rotated, only operator certificates from the new CA are trusted.
  const rotated = await makeCa('rotated');
  writeTls(await issue(rotated, [member]), directory);
  expect(tls.poll()).toBe(true);
  const before = ca;
  ca = rotated;
  expect(
    (await askTls(port, { leaf: await issue(rotated, [`holdfast://${CLUSTER}/operator`]) })).status,
  ).toBe(200);
  await expect(askTls(port, { leaf: operator })).rejects.toThrow(/alert|ECONNRESET|hang up/);
  ca = before;
});

test('requests about following are validated before they reach the member', async () => {
  const handler = new Recorder();
  const call = await start(handler);
  const bodies = {
    demote: { epoch: 1, positions: { a: { offset: 7, timeMs: 9, detail: '' } } },
    stop: { epoch: 1, reason: { code: 'Moved', message: 'moved', isInconsistent: true } },
    promote: { epoch: 1, token: '' },
  };
  for (const [kind, body] of Object.entries(bodies)) {
    expect((await call('POST', `/v1/following/${kind}`, { epoch: 1 })).status).toBe(400);
    expect((await call('POST', `/v1/following/${kind}`, body)).status).toBe(200);
    expect(handler.calls.splice(0)).toEqual([['following', { kind, ...body }]]);
  }
});
