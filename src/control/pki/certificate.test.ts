import { createPrivateKey, X509Certificate } from 'node:crypto';
import { connect, createServer, type TLSSocket } from 'node:tls';
import { beforeAll, expect, test } from 'vitest';
import { createCa, issue, type KeyPair, memberUri } from './certificate.ts';
import { inspect, needsRenewal, pairProblem, renewalReason } from './inspect.ts';

const DAY_MS = 86_400_000;
const SERVER_AUTHENTICATION = '1.3.6.1.5.5.7.3.1';
const CLIENT_AUTHENTICATION = '1.3.6.1.5.5.7.3.2';
let ca: KeyPair;

beforeAll(async () => {
  ca = await createCa('shop peers');
});

const NAMES = {
  dnsNames: ['localhost', 'shop.app.svc'],
  ipAddresses: ['127.0.0.1', '::1'],
  uris: [memberUri('5f0c')],
};

test('a leaf is signed by its CA, for both purposes and every kind of name', async () => {
  const leaf = new X509Certificate((await issue({ ca, commonName: 'x', ...NAMES })).certificate);
  const issuer = new X509Certificate(ca.certificate);
  expect(leaf.checkIssued(issuer)).toBe(true);
  expect(leaf.verify(issuer.publicKey)).toBe(true);
  expect(leaf.keyUsage).toEqual([SERVER_AUTHENTICATION, CLIENT_AUTHENTICATION]);
  expect(leaf.checkHost('shop.app.svc')).toBe('shop.app.svc');
  expect(leaf.checkHost('other.app.svc')).toBeUndefined();
  expect(leaf.checkIP('127.0.0.1')).toBe('127.0.0.1');
  expect(leaf.subjectAltName).toContain('URI:holdfast://5f0c/member');
  expect(leaf.publicKey.asymmetricKeyDetails).toEqual({ namedCurve: 'prime256v1' });
});

test('the returned key matches the certificate', async () => {
  const { certificate, key } = await issue({ ca, commonName: 'x', dnsNames: ['localhost'] });
  expect(new X509Certificate(certificate).checkPrivateKey(createPrivateKey(key))).toBe(true);
});

test('inspect returns the requested names', async () => {
  const leaf = await issue({ ca, commonName: 'shop-0001-001', ...NAMES });
  const info = inspect(leaf.certificate);
  expect(info.dnsNames).toEqual(NAMES.dnsNames);
  expect(info.ipAddresses).toEqual(NAMES.ipAddresses);
  expect(info.uris).toEqual(NAMES.uris);
  expect(info.isCa).toBe(false);
  expect(inspect(ca.certificate).isCa).toBe(true);
});

test('a leaf is valid for 90 days and is renewed after 60; a CA is valid for 10 years', async () => {
  const nowMs = Date.now();
  const leaf = await issue({ ca, commonName: 'x', dnsNames: ['localhost'], nowMs });
  const days = (inspect(leaf.certificate).notAfter.getTime() - nowMs) / DAY_MS;
  expect(days).toBeCloseTo(90, 1);
  expect(needsRenewal(leaf.certificate, nowMs + 59.9 * DAY_MS)).toBe(false);
  expect(needsRenewal(leaf.certificate, nowMs + 60.1 * DAY_MS)).toBe(true);
  const years = (inspect(ca.certificate).notAfter.getTime() - nowMs) / DAY_MS / 365.25;
  expect(years).toBeCloseTo(10, 2);
});

test('a leaf does not outlive its CA, and an expired CA signs nothing', async () => {
  const nowMs = Date.now();
  const shortCa = await createCa('short', { years: 0.1, nowMs });
  const leaf = await issue({ ca: shortCa, commonName: 'x', dnsNames: ['localhost'], nowMs });
  expect(inspect(leaf.certificate).notAfter).toEqual(inspect(shortCa.certificate).notAfter);
  const later = nowMs + 40 * DAY_MS;
  await expect(
    issue({ ca: shortCa, commonName: 'x', dnsNames: ['localhost'], nowMs: later }),
  ).rejects.toMatchObject({ code: 'CA_EXPIRED' });
});

test('a different notation of an IP address does not cause a renewal', async () => {
  const { certificate } = await issue({ ca, commonName: 'x', ipAddresses: ['0:0::0:1'] });
  const names = { ipAddresses: ['::1'] };
  expect(renewalReason(certificate, names, ca.certificate, Date.now())).toBeNull();
});

test('a certificate is renewed when its names or its issuer change, or when it cannot be read', async () => {
  const nowMs = Date.now();
  const names = { dnsNames: ['a', 'b'] };
  const { certificate } = await issue({ ca, commonName: 'x', ...names });
  const other = await createCa('shop peers');
  expect(renewalReason(certificate, { dnsNames: ['b', 'a'] }, ca.certificate, nowMs)).toBeNull();
  expect(renewalReason(certificate, { dnsNames: ['a'] }, ca.certificate, nowMs)).toBe(
    'NamesChanged',
  );
  expect(renewalReason(certificate, names, other.certificate, nowMs)).toBe('OtherIssuer');
  expect(renewalReason('nonsense', names, ca.certificate, nowMs)).toBe('Unreadable');
  expect(renewalReason(certificate, names, ca.certificate, nowMs + 61 * DAY_MS)).toBe('Expiring');
});

test('mutual TLS works between two leaves of one CA and fails with a leaf of another', async () => {
  const server = await issue({ ca, commonName: 'server', ...NAMES, usages: ['server'] });
  const client = await issue({ ca, commonName: 'client', ...NAMES, usages: ['client'] });
  const strangerCa = await createCa('shop peers');
  const stranger = await issue({ ca: strangerCa, commonName: 'client', ...NAMES });
  expect(await handshake(ca, server, client)).toBe('hello');
  await expect(handshake(ca, server, stranger)).rejects.toBeInstanceOf(Error);
  await expect(handshake(strangerCa, server, client)).rejects.toBeInstanceOf(Error);
  // A server certificate is not valid as a client certificate.
  await expect(handshake(ca, server, server)).rejects.toBeInstanceOf(Error);
});

/** Returns what a client that trusts `trusted` reads from a server that trusts the suite's CA. */
async function handshake(trusted: KeyPair, server: KeyPair, client: KeyPair): Promise<string> {
  const listener = createServer({
    key: server.key,
    cert: server.certificate,
    ca: ca.certificate,
    requestCert: true,
    rejectUnauthorized: true,
  });
  listener.on('secureConnection', (socket: TLSSocket) => socket.end('hello'));
  listener.on('tlsClientError', () => {});
  await new Promise<void>((resolve) => listener.listen(0, '127.0.0.1', resolve));
  const address = listener.address();
  const port = typeof address === 'object' && address !== null ? address.port : 0;
  try {
    return await new Promise<string>((resolve, reject) => {
      const socket = connect({
        host: '127.0.0.1',
        port,
        ca: trusted.certificate,
        key: client.key,
        cert: client.certificate,
      });
      let received = '';
      socket.on('data', (chunk) => (received += chunk.toString()));
      socket.on('end', () => (received === '' ? reject(new Error('ended')) : resolve(received)));
      socket.on('error', reject);
    });
  } finally {
    listener.close();
  }
}

test('each part of a user-supplied certificate is validated, with LF or CRLF line endings', async () => {
  const [leaf, other] = [
    await issue({ ca, commonName: 'a', ...NAMES }),
    await issue({ ca, commonName: 'b', ...NAMES }),
  ];
  const withCrLf = (pem: string): string => pem.replaceAll(/\r?\n/g, '\r\n');
  const windows = { certificate: withCrLf(leaf.certificate), key: withCrLf(leaf.key) };
  expect(pairProblem(leaf, ca.certificate)).toBeNull();
  expect(pairProblem(windows, withCrLf(ca.certificate))).toBeNull();
  expect(pairProblem({ ...leaf, key: other.key }, ca.certificate)).toMatch(/^tls.key is not/);
  expect(pairProblem({ ...leaf, key: 'x' }, ca.certificate)).toMatch(/^tls.key holds no/);
  expect(pairProblem({ ...leaf, certificate: 'x' }, ca.certificate)).toMatch(/^tls.crt holds no/);
  expect(pairProblem(leaf, 'x')).toMatch(/^ca.crt holds no/);
});

test.each([10, 0.1])(
  'certificates that replace each other within a second have distinct expiry times, under a CA with %s years left',
  async (years) => {
    const nowMs = Date.now();
    const ca = await createCa('ca', { years, nowMs });
    const ends = new Set<number>();
    let replaces = '';
    for (let count = 0; count < 4; count++) {
      const request = { ca, commonName: 'x', dnsNames: ['x'], nowMs, replaces };
      replaces = (await issue(request)).certificate;
      ends.add(inspect(replaces).notAfter.getTime());
    }
    expect(ends.size).toBe(4);
    expect(Math.max(...ends)).toBeLessThanOrEqual(inspect(ca.certificate).notAfter.getTime());
  },
);
