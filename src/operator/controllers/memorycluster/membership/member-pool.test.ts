/** Polls members that one HTTPS server on loopback imitates. */
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { createCa, issue, memberUri } from '#control/pki/certificate.ts';
import { serving } from '#operator/controllers/memorycluster/testing/observations.ts';
import { MAX_POLLS, MemberPool } from './member-pool.ts';

const CLUSTER = 'app/shop';
const MEMBERS = [...serving({ spec: { numShards: 12 } }).members.values()].map(({ name, pod }) => ({
  name,
  pod: pod && { ...pod, ip: '127.0.0.1' },
}));
const ignore = (): void => undefined;
const reply = (response: ServerResponse): void =>
  void response.end('{"memberId":"id","version":"0.3.0","formed":true}');

let server: Server;
let pool: MemberPool;
let respond: (response: ServerResponse) => void;
let counts: { identities: number; handshakes: number };

beforeEach(async () => {
  const ca = await createCa('peers');
  const { certificate: cert, key } = await issue({ ca, commonName: 'm', uris: [memberUri('id')] });
  const identity = { clusterId: 'id', tls: { cert, key, ca: ca.certificate } };
  counts = { identities: 0, handshakes: 0 };
  respond = reply;
  server = createServer({ cert, key }, (_request, response) => respond(response));
  server.on('secureConnection', () => counts.handshakes++);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const identityOf = () => {
    counts.identities++;
    return Promise.resolve(identity);
  };
  pool = new MemberPool(identityOf, ignore, (server.address() as AddressInfo).port);
});

afterEach(() => {
  pool.forget(CLUSTER);
  server.close();
});

test('a poll gets the identity once, and reuses the connections of the members that remain', async () => {
  await pool.poll(CLUSTER, MEMBERS, ignore);
  const [first, ...others] = MEMBERS;
  pool.keepOnly(CLUSTER, new Set(others.map(({ name }) => name)));
  const polled = await pool.poll(CLUSTER, others, ignore);
  expect(polled.map(({ name, error }) => name + error)).toEqual(others.map(({ name }) => name));
  expect(counts).toEqual({ identities: 2, handshakes: MEMBERS.length });
  expect(pool.client(CLUSTER, first.name)).toBeNull();
});

test('polls are limited, but members that do not respond hold up no others', async () => {
  const held: ServerResponse[] = [];
  respond = (response) => {
    if (held.push(response) === MEMBERS.length) held.forEach(reply);
  };
  const started: number[] = [];
  const polled = await pool.poll(CLUSTER, MEMBERS, () => {
    started.push(MEMBERS.filter(({ name }) => pool.client(CLUSTER, name) !== null).length);
  });
  expect(started[0]).toBe(MAX_POLLS);
  expect(polled.filter(({ status }) => status === null)).toEqual([]);
});

test.each([
  [{ formed: true, damage: null }, true],
  [{ formed: true, damage: { code: 'LOG_VERSION' } }, undefined],
  [{ formed: false }, undefined],
])(
  'a member of 0.2.0 has no status, and counts as too old only with data: %j',
  async (fields, isTooOld) => {
    respond = (response) =>
      void response.end(
        JSON.stringify({ member: 'm', memberId: 'id', version: '0.2.0', ...fields }),
      );
    const [polled] = await pool.poll(CLUSTER, MEMBERS.slice(0, 1), ignore);
    expect([polled.status, polled.error, polled.isTooOld]).toEqual([
      null,
      'm runs version 0.2.0; upgrade to 0.3.0 first',
      isTooOld,
    ]);
  },
);
