/** Tests authentication, limits, protocols and the audit trail with the JavaScript SDK. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { MemoryDB } from '@aws-sdk/client-memorydb';
import { STS } from '@aws-sdk/client-sts';
import { SmithyRpcV2CborProtocol } from '@smithy/core/cbor';
import type { NormalizedSchema } from '@smithy/core/schema';
import type { HttpRequest } from '@smithy/types';
import { expect, test } from 'vitest';
import { kubernetesBackend } from './kubernetes.ts';
import { CallQueue } from './limits.ts';
import { MEMORYDB } from './memorydb/service.ts';
import { readInput } from './protocol/input.ts';
import { operationNames, shapesOf } from './protocol/model.ts';
import { MAX_BODY_BYTES, MAX_CONNECTIONS_PER_ADDRESS } from './server.ts';
import { listen, outcome, SHOP, startGateway } from './testing/gateway.ts';

const ROLE = { RoleArn: 'arn:aws:iam::000000000000:role/deployer', RoleSessionName: 'test' };

/** Changes each request of `client` after it has been signed. */
function tamper(client: MemoryDB, change: (request: HttpRequest) => unknown): MemoryDB {
  client.middlewareStack.add(
    (next) => (call) => {
      change(call.request as HttpRequest);
      return next(call);
    },
    { step: 'deserialize' },
  );
  return client;
}

/** Returns a value in which every member is set. */
function sample(schema: NormalizedSchema, text: string): unknown {
  if (schema.isStructSchema()) {
    return Object.fromEntries(
      [...schema.structIterator()].map(([name, inner]) => [name, sample(inner, text)]),
    );
  }
  if (schema.isListSchema()) return [sample(schema.getValueSchema(), text)];
  if (schema.isTimestampSchema()) return new Date(0);
  if (schema.isBooleanSchema()) return false;
  return schema.isNumericSchema() ? 1 : text;
}

test.each(['', 'shop', '../__proto__\u001b'])(
  'all 45 operations give the same outcome in JSON and CBOR for the text %j',
  async (text) => {
    const names = operationNames(MEMORYDB.model);
    expect(names).toHaveLength(45);
    const json = (await startGateway()).db;
    const cbor = new MemoryDB({
      ...(await startGateway()).config,
      protocol: SmithyRpcV2CborProtocol,
    });
    for (const name of names) {
      const input = sample(shapesOf(MEMORYDB.model, name).input, text) as object;
      const method = (name[0].toLowerCase() + name.slice(1)) as 'describeClusters';
      const result = await outcome(json[method](input));
      expect(`${name} ${result}`).toMatch(
        /^\w+ (?:ok|40[04] (?!Unknown|Serialization)\w+: \P{Cc}+)$/u,
      );
      expect(await outcome(cbor[method](input))).toBe(result);
    }
  },
);

test('a wrong key, a wrong secret, an expired signature and a changed request are refused', async () => {
  const { config } = await startGateway();
  const call = (change: object, edit: (request: HttpRequest) => unknown = () => undefined) =>
    outcome(tamper(new MemoryDB({ ...config, ...change }), edit).describeACLs({ ACLName: 'one' }));
  const key = (accessKeyId: string, secretAccessKey: string) => ({
    credentials: { accessKeyId, secretAccessKey },
  });
  expect(await call({})).toMatch('404 ACLNotFoundFault');
  expect(await call(key('OTHER', 'secret'))).toMatch('403 UnrecognizedClientException');
  expect(await call(key('KEY', 'wrong'))).toMatch('403 InvalidSignatureException');
  expect(await call({ systemClockOffset: -20 * 60_000 })).toMatch(/^403 .*Signature expired/);
  expect(await call({}, ({ headers }) => delete headers['authorization'])).toMatch('403 Missing');
  expect(await call({}, (request) => (request.body = '{"ACLName":"two"}'))).toMatch(
    '403 InvalidSignature',
  );
  expect(
    await call({}, ({ headers }) => (headers['x-amz-target'] = 'AmazonMemoryDB.DeleteACL')),
  ).toMatch('403 InvalidSignature');
});

test('temporary credentials belong to one ServiceAccount and expire', async () => {
  const { config, clock } = await startGateway();
  const assume = (change: object) =>
    new STS(config).assumeRoleWithWebIdentity({ ...ROLE, WebIdentityToken: 'valid', ...change });
  expect(await outcome(assume({ WebIdentityToken: 'other' }))).toMatch('InvalidIdentityToken');
  expect(await outcome(assume({ RoleArn: `${ROLE.RoleArn}2` }))).toMatch('403 AccessDenied');
  expect(await outcome(assume({ Policy: '{}' }))).toMatch('no session policies');
  const {
    AccessKeyId = '',
    SecretAccessKey = '',
    SessionToken = '',
  } = (await assume({})).Credentials ?? {};
  const identify = (sessionToken: string) =>
    new STS({
      ...config,
      systemClockOffset: clock.nowMs - Date.now(),
      credentials: { accessKeyId: AccessKeyId, secretAccessKey: SecretAccessKey, sessionToken },
    }).getCallerIdentity({});
  expect((await identify(SessionToken)).UserId).toBe('system:serviceaccount:default:deployer');
  const forged = Buffer.from(SessionToken, 'base64url').toString().replace('deployer', 'admin');
  expect(await outcome(identify(Buffer.from(forged).toString('base64url')))).toMatch(
    'InvalidSignature',
  );
  clock.nowMs += 3_600_000;
  expect(await outcome(identify(SessionToken))).toMatch('ExpiredToken');
});

test.each([
  ['json', '{"ClusterName":"a","NodeType":"b"}', 'ACLName is required'],
  ['json', JSON.stringify({ ...SHOP, NumShards: 'three' }), 'NumShards must be an integer'],
  ['json', JSON.stringify({ ...SHOP, Tags: [null] }), 'Tags[0] must be an object'],
  ['json', JSON.stringify({ ...SHOP, Future: 1 }), 'does not know the parameter Future'],
  ['json', '{"secret', 'not valid json data'],
  ['cbor', '9a01ffffff', 'not valid cbor data'],
  ['cbor', 'c4823a0fffffff01', 'not valid cbor data'],
] as const)('the %s body %s is refused', (protocol, text, message) => {
  const body = Buffer.from(text, protocol === 'cbor' ? 'hex' : 'utf8');
  expect(() => readInput(protocol, body, shapesOf(MEMORYDB.model, 'CreateCluster').input)).toThrow(
    message,
  );
});

test('request size and rate are limited', async () => {
  const { db, clock } = await startGateway({}, 1);
  expect(await outcome(db.describeUsers({ UserName: 'x'.repeat(MAX_BODY_BYTES) }))).toMatch(/^413/);
  for (let count = 0; count < 5; count++) await db.describeUsers({});
  expect(await outcome(db.describeUsers({}))).toMatch('429 ThrottlingException');
  clock.nowMs += 1000;
  expect(await outcome(db.describeUsers({}))).toBe('ok');
});

test('an address has a limited number of connections at a time', async () => {
  const { db, config } = await startGateway();
  const port = Number(new URL(config.endpoint).port);
  const idle = Array.from({ length: MAX_CONNECTIONS_PER_ADDRESS }, () =>
    connect(port, '127.0.0.1'),
  );
  await Promise.all(idle.map((socket) => once(socket, 'connect')));
  expect(await outcome(db.describeUsers({}))).toMatch(/hang up|ECONNRESET|EPIPE/);
  for (const socket of idle) socket.destroy();
  await expect.poll(() => outcome(db.describeUsers({}))).toBe('ok');
});

test("one caller's slow calls fill only its own queue", async () => {
  const queue = new CallQueue();
  const slow = Promise.withResolvers<number>();
  const calls = Array.from({ length: 35 }, () => queue.run('one', () => slow.promise));
  await expect(queue.run('one', () => 0)).rejects.toThrow('already waiting');
  expect(await queue.run('other', () => 2)).toBe(2);
  slow.resolve(1);
  expect(await Promise.all(calls)).toHaveLength(35);
});

test('a flood of rejected requests hides no executed call, and no line has a password', async () => {
  const { db, lines, config } = await startGateway();
  for (let count = 0; count < 60; count++) await (await fetch(config.endpoint)).text();
  const AuthenticationMode = { Type: 'password' as const, Passwords: ['hunter2-hunter2-hunter2'] };
  const refusal = await outcome(
    db.createUser({ UserName: 'app', AccessString: '>hunter2', AuthenticationMode }),
  );
  await db.createUser({ UserName: 'app', AccessString: 'on', AuthenticationMode });
  expect(lines.filter((line) => line.includes('"status":405'))).toHaveLength(50);
  expect(lines.join('')).toContain(
    '"memorydb:CreateUser","caller":"system:serviceaccount:default:deployer","resource":"app","status":200',
  );
  expect(lines.join('') + refusal).not.toContain('hunter2');
  await expect.poll(() => lines.join('')).toContain('"suppressed":');
});

test.each([
  [0, '', '503 ServiceUnavailable'],
  [500, 'etcd is down', '503 ServiceUnavailable'],
  [401, 'Unauthorized', '503 ServiceUnavailable'],
  [404, '404 page not found', '503 ServiceUnavailable'],
  [404, 'memoryclusters.holdfast.dev "shop" not found', '404 ClusterNotFoundFault'],
  [403, 'forbidden', '403 AccessDeniedException'],
])('the API server reply %i %s becomes %s', async (status, message, expected) => {
  const users = new Set<unknown>();
  const details = message.includes('"shop"') ? { name: 'shop' } : {};
  const port = await listen(
    createServer((request, response) => {
      users.add(request.headers['impersonate-user']);
      if (status === 0) response.destroy();
      else response.writeHead(status).end(JSON.stringify({ message, details }));
    }),
  );
  const backend = kubernetesBackend({
    config: {
      getCurrentCluster: () => ({
        name: '',
        server: `http://127.0.0.1:${port}`,
        skipTLSVerify: false,
      }),
      applyToHTTPSOptions: async () => undefined,
    },
    clusterDomain: '',
    tables: null,
    backups: null,
    reclaimPolicy: 'Delete',
    accessKey: () => null,
    sessionSecret: () => '',
  });
  const { db } = await startGateway({ storeFor: (caller) => backend.storeFor(caller) });
  expect(await outcome(db.describeClusters({ ClusterName: 'shop' }))).toMatch(expected);
  expect([...users]).toEqual(['system:serviceaccount:default:deployer']);
});
