import { createHmac, generateKeyPairSync } from 'node:crypto';
import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { scaled, SEED } from '#base/testing/seeds.ts';
import type { TokenTrust } from '#protocol/acl/login.ts';
import { SUBJECT, TestIssuer } from './testing/issuer.ts';
import { TokenVerifier } from './token-verifier.ts';

const rsa = new TestIssuer('RS256');
const ec = new TestIssuer('ES256');
const BOTH = { ...rsa.trust, keys: [...rsa.trust.keys, ...ec.trust.keys] };
const NOW = Date.parse('2030-01-01T12:00:00Z') / 1000;
const TIMES = { iat: NOW, nbf: NOW, exp: NOW + 3600 };

function trusting(trust: TokenTrust = BOTH) {
  const warn = vi.fn();
  const verifier = new TokenVerifier({ warn });
  verifier.trust(trust);
  const verify = (text: string, seconds = NOW) =>
    verifier.verify(Buffer.from(text), 'app', seconds * 1000);
  return { verifier, verify, warn };
}

const token = (claims: object = {}, header: object = {}): string =>
  rsa.token({ ...TIMES, ...claims }, header);
const unsigned = (jwt: string): string => jwt.slice(0, jwt.lastIndexOf('.'));

function presigned(fields: Record<string, string> = {}, host = 'shop'): string {
  const query = new URLSearchParams({
    Action: 'connect',
    User: 'app',
    'X-Amz-Date': '20300101T120000Z',
    'X-Amz-Expires': '900',
    'X-Amz-Security-Token': token(),
    ...fields,
  });
  return `${host}/?${query.toString()}`;
}

function signedWithPublicKey(): string {
  const signed = unsigned(token({}, { alg: 'HS256' }));
  const signature = createHmac('sha256', rsa.trust.keys[0]['n']).update(signed).digest('base64url');
  return `${signed}.${signature}`;
}

test.each([
  ['RS256', token()],
  ['ES256', ec.token(TIMES)],
  ['no key ID', token({}, { kid: undefined })],
  ['the audience as a string', token({ aud: rsa.trust.audience })],
  ['a lifetime of 24 hours', token({ exp: NOW + 86_400 })],
  ['an expiry within the leeway', token({ exp: NOW - 59 })],
  ['a start within the leeway', token({ nbf: NOW + 60 })],
  ['a trailing line feed', `${token()}\n`],
  ['the presigned form', presigned()],
])('a token with %s is accepted', (_, text) => {
  expect(trusting().verify(text)).toEqual({ subject: SUBJECT });
});

test.each([
  ["the gateway's audience", 'wrong-audience', token({ aud: ['holdfast.dev/gateway'] })],
  ['a longer audience', 'wrong-audience', token({ aud: `${rsa.trust.audience}-2` })],
  ['no audience', 'wrong-audience', token({ aud: undefined })],
  ['another issuer', 'wrong-issuer', token({ iss: 'another' })],
  ['a past expiry', 'expired', token({ exp: NOW - 60 })],
  ['no expiry', 'malformed-token', token({ exp: undefined })],
  ['a time as text', 'malformed-token', token({ nbf: 'soon' })],
  ['a future start', 'not-yet-valid', token({ nbf: NOW + 61 })],
  ['a future issue time', 'not-yet-valid', token({ iat: NOW + 1e6, exp: NOW + 1e6 })],
  ['a long lifetime', 'lifetime-too-long', token({ iat: NOW - 86_400 })],
  ['a distant expiry', 'lifetime-too-long', token({ iat: undefined, exp: NOW + 1e6 })],
  ['the algorithm none', 'wrong-algorithm', `${unsigned(token({}, { alg: 'none' }))}.`],
  ['an HMAC of the public key', 'wrong-algorithm', signedWithPublicKey()],
  ["another key's algorithm", 'wrong-algorithm', token({}, { alg: 'ES256' })],
  ['an unknown key', 'unknown-key', new TestIssuer('ES256').token(TIMES)],
  ['a critical extension', 'malformed-token', token({}, { crit: ['b64'] })],
  ['no signature', 'wrong-signature', `${unsigned(ec.token(TIMES))}.`],
  ["another token's signature", 'wrong-signature', `${unsigned(token())}.${token().split('.')[2]}`],
  ['more than 16 KiB', 'malformed-token', token({ padding: 'x'.repeat(16_384) })],
  ['a URL for another cluster', 'wrong-cluster', presigned({}, 'bank')],
  ['a URL for another user', 'wrong-user', presigned({ User: 'admin' })],
  ['a URL for another action', 'malformed-token', presigned({ Action: 'delete' })],
  [
    'an old URL',
    'expired',
    presigned({ 'X-Amz-Date': '20300101T114400Z', 'X-Amz-Expires': '9999' }),
  ],
  ['a future URL', 'not-yet-valid', presigned({ 'X-Amz-Date': '20300101T120200Z' })],
  ['a URL without a date', 'malformed-token', presigned({ 'X-Amz-Date': '' })],
  ['a URL without a JWT', 'malformed-token', presigned({ 'X-Amz-Security-Token': '' })],
  [
    'a URL around an expired JWT',
    'expired',
    presigned({ 'X-Amz-Security-Token': token({ exp: 1 }) }),
  ],
])('a token with %s is refused as %s', (_, reason, text) => {
  expect(trusting().verify(text).reason).toBe(reason);
});

test('a cached token is refused after its expiry and after its key is removed', () => {
  const { verifier, verify } = trusting();
  const text = token();
  expect(verify(text)).toEqual({ subject: SUBJECT });
  expect(verify(text, NOW + 7200)).toEqual({ subject: SUBJECT, reason: 'expired' });
  for (const trust of [ec.trust, undefined]) {
    verifier.trust(trust);
    expect(verify(text)).toEqual({ reason: 'unknown-key' });
  }
});

test('malformed and weak keys are ignored, and the other keys work', () => {
  const [[rsaKey], [ecKey]] = [rsa.trust.keys, ec.trust.keys];
  const unusable = [
    null,
    {},
    { kty: 'oct', k: 'AAAA' },
    { ...rsaKey, n: '' },
    { ...rsaKey, e: 'AQ' },
    { ...rsaKey, use: 'enc' },
    { ...rsaKey, alg: 'PS256' },
    { ...ecKey, y: ecKey['x'] },
    generateKeyPairSync('rsa', { modulusLength: 1024 }).publicKey.export({ format: 'jwk' }),
    generateKeyPairSync('ec', { namedCurve: 'P-384' }).publicKey.export({ format: 'jwk' }),
  ] as unknown as TokenTrust['keys'];
  const { verify, warn } = trusting({ ...rsa.trust, keys: [...unusable, rsaKey] });
  expect(warn.mock.calls).toEqual([[{ ignored: unusable.length }, expect.any(String)]]);
  expect(verify(token())).toEqual({ subject: SUBJECT });
});

test('a token with an arbitrary part is refused, and its subject is not reported', async () => {
  const { verify } = trusting();
  const encoded = fc.json().map((json) => Buffer.from(json).toString('base64url'));
  const part = fc.oneof(encoded, fc.string({ unit: 'binary-ascii' }));
  const valid = fc.constantFrom(token(), ec.token(TIMES), presigned());
  await fc.assert(
    fc.property(valid, fc.nat(2), part, (text, at, other) => {
      expect(verify(text.split('.').with(at, other).join('.'))).toEqual({
        reason: expect.any(String),
      });
    }),
    { seed: SEED, numRuns: scaled(200) },
  );
});
