/** Tests `tls.issuerRef`. The tests write cert-manager's objects themselves; test/e2e runs its controllers. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { fieldAt, listAt } from '#kube/object.ts';
import { CertificateWorld } from '#operator/controllers/memorycluster/testing/certificate-world.ts';
import { serving } from '#operator/controllers/memorycluster/testing/observations.ts';
import { createCa, crossSign, issue, type KeyPair } from '#control/pki/certificate.ts';
import { signerOf } from '#control/pki/inspect.ts';
import type { PemIdentity } from '#control/resources/secrets.ts';

const API = '/apis/cert-manager.io/v1/namespaces/app';
const NAME = 'shop-tls-issued';
const WITH_ISSUER = { tls: { issuerRef: { name: 'company' } } };
const OVERLAP_MS = 120_000;

let world: CertificateWorld;
let ca: KeyPair;

beforeEach(async () => {
  vi.useFakeTimers({ toFake: ['Date'] });
  world = new CertificateWorld((nowMs) => vi.setSystemTime(nowMs));
  await world.start();
  ca = await createCa('company');
  putIssuer({ status: 'True' });
});

afterEach(async () => {
  vi.useRealTimers();
  await world.stop();
});

const certificate = () => world.server.object(`${API}/certificates/${NAME}`);
const requestedNames = (): string[] => listAt(certificate(), 'spec', 'dnsNames').map(String);

function putIssuer(ready: object): void {
  world.server.put(`${API}/issuers`, {
    apiVersion: 'cert-manager.io/v1',
    kind: 'Issuer',
    metadata: { name: 'company', namespace: 'app' },
    status: { conditions: [{ type: 'Ready', ...ready }] },
  });
}

function setCondition(condition: object): void {
  const found = certificate();
  if (found === undefined) throw new Error('there is no Certificate');
  const conditions = [{ observedGeneration: found.metadata.generation ?? 0, ...condition }];
  world.server.put(`${API}/certificates`, { ...found, status: { conditions } });
  world.pass(20_000);
}

async function sign(dnsNames = requestedNames(), bundle = ca.certificate): Promise<PemIdentity> {
  const identity = { ...(await issue({ ca, commonName: 'shop', dnsNames })), ca: bundle };
  world.putSecret(NAME, identity);
  setCondition({ type: 'Ready', status: 'True' });
  return identity;
}

async function startWithIssuer(): Promise<PemIdentity> {
  world.spec = WITH_ISSUER;
  await world.run(3);
  const identity = await sign();
  await world.run(3);
  return identity;
}

/** Checks that the new CA is published before its certificate is served, and the old CA until that is loaded. */
async function expectOverlap(old: PemIdentity, newCa: () => string): Promise<void> {
  await world.run(4);
  expect(world.published).toBe(old.ca + newCa());
  expect(world.secret('shop-tls').certificate).toBe(old.certificate);
  expect(world.tlsReady).toMatchObject({ status: 'True', reason: 'Rotating' });
  world.down.add('shop-0001-001');
  await world.run(4, OVERLAP_MS);
  expect(signerOf(world.secret('shop-tls').certificate, newCa())).not.toBeNull();
  expect(world.published).toBe(newCa() + old.ca);
  world.down.clear();
  await world.run(4);
  expect(world.published).toBe(newCa());
  expect(world.tlsReady?.reason).toBe('Issued');
}

test('a new cluster serves the issued certificate and its renewals, and has no client CA', async () => {
  const first = await startWithIssuer();
  expect(fieldAt(certificate(), 'spec', 'issuerRef')).toEqual({
    name: 'company',
    kind: 'Issuer',
    group: 'cert-manager.io',
  });
  expect(world.secret('shop-tls')).toEqual(first);
  expect(world.published).toBe(ca.certificate);
  expect(world.secret('shop-client-ca').certificate).toBe('');
  expect(world.status.inactiveFields).toEqual([]);
  const renewed = await sign();
  await world.run(2);
  expect(world.secret('shop-tls')).toEqual(renewed);
  expect(world.tlsReady?.reason).toBe('Issued');
});

test('a running cluster keeps its certificate until the issuer has signed, and changes back the same way', async () => {
  await world.run(3);
  const own = world.secret('shop-tls');
  world.spec = WITH_ISSUER;
  await world.run(4, OVERLAP_MS);
  expect(world.secret('shop-tls')).toEqual(own);
  expect(world.tlsReady?.reason).toBe('Issuing');
  const issued = await sign();
  await expectOverlap(own, () => ca.certificate);
  world.spec = {};
  await expectOverlap(issued, () => own.ca);
  expect(certificate()).toBeUndefined();
});

test("a renewal from the issuer's next CA waits until that CA is published", async () => {
  const old = await startWithIssuer();
  ca = await createCa('company 2');
  await sign();
  await expectOverlap(old, () => ca.certificate);
});

test('members that leave tls.secretName keep that certificate until the issuer has signed', async () => {
  const mine = await createCa('mine');
  const pair = await issue({ ca: mine, commonName: 'shop', dnsNames: ['shop'] });
  const given = { ...pair, ca: mine.certificate };
  world.putSecret('mine', given);
  const { live } = serving({ spec: { tls: { secretName: 'mine' } } });
  world.adjust = (observed) => ({ ...observed, live });
  world.spec = WITH_ISSUER;
  await world.run(3);
  expect(world.secret('shop-tls')).toEqual(given);
  world.adjust = (observed) => observed;
  await sign();
  await expectOverlap(given, () => ca.certificate);
});

test('a new member gets its Service only after the certificate names it, and the others keep theirs', async () => {
  await startWithIssuer();
  world.spec = { ...WITH_ISSUER, numShards: 2 };
  world.adjust = (observed) => ({
    ...observed,
    members: new Map(
      [...observed.members].map(([name, one]) => [
        name,
        { ...one, status: one.status && { ...one.status, clientHost: 'the pod' } },
      ]),
    ),
  });
  const services = async (): Promise<string[]> => {
    await world.run(3);
    return (await world.reconcile()).actions.flatMap((action) =>
      action.type === 'apply' && action.manifest.kind === 'Service'
        ? (/^shop-\d+-001$/.exec(action.manifest.metadata.name) ?? [])
        : [],
    );
  };
  expect(await services()).toEqual(['shop-0001-001']);
  expect(requestedNames()).toContain('shop-0002-001.app.svc.cluster.local');
  await sign();
  expect(await services()).toEqual(['shop-0001-001', 'shop-0002-001']);
});

test("without cert-manager, the cluster's own CA signs", async () => {
  world.server.fault = ({ path }, response) => {
    if (!path.includes('cert-manager.io')) return null;
    response.writeHead(404).end('404 page not found\n');
    return 'handled';
  };
  world.spec = WITH_ISSUER;
  await world.run(4);
  expect(world.tlsReady).toMatchObject({ status: 'False', reason: 'IssuerNotSupported' });
  expect(signerOf(world.secret('shop-tls').certificate, world.published)).not.toBeNull();
});

test.each<[string, string, () => unknown]>([
  [
    'IssuerNotFound',
    'Issuer company not found',
    () => world.server.remove(`${API}/issuers`, 'company'),
  ],
  ['IssuerNotReady', 'no key pair', () => putIssuer({ status: 'False', message: 'no key pair' })],
  [
    'IssuerRefused',
    'localhost is not allowed',
    () => setCondition({ type: 'Issuing', status: 'False', message: 'localhost is not allowed' }),
  ],
  ['IssuerRefused', 'omitted *.shop-nodes.app', () => sign(['shop.app.svc.cluster.local'])],
  ['IssuerCaMissing', 'no ca.crt', () => sign(requestedNames(), '')],
  [
    'IssuerCaMissing',
    'that verifies',
    async () => sign(requestedNames(), (await createCa('other')).certificate),
  ],
])('%s reports "%s", and the members keep their certificate', async (reason, text, fault) => {
  const served = await startWithIssuer();
  await fault();
  await world.run(3, OVERLAP_MS);
  expect(world.tlsReady).toMatchObject({ reason, message: expect.stringContaining(text) });
  expect(world.secret('shop-tls')).toEqual(served);
  expect(world.published).toBe(served.ca);
});

test("a certificate that outlives its issuer's CA is reported", async () => {
  await startWithIssuer();
  expect(world.tlsReady?.reason).toBe('Issued');
  // The same key and name, in a certificate that expires in 18 days.
  const root = await createCa('root', { years: 0.05 });
  const short = await crossSign(ca.certificate, root);
  await sign(requestedNames(), short + root.certificate);
  await world.run(3);
  expect(world.tlsReady).toMatchObject({ status: 'False', reason: 'CAExpiring' });
});

async function intermediate(): Promise<string> {
  return crossSign(ca.certificate, await createCa('root'));
}

test('a ca.crt with only an intermediate is reported, and its certificate is still renewed', async () => {
  const bundle = await intermediate();
  world.spec = WITH_ISSUER;
  await world.run(3);
  for (let round = 0; round < 2; round++) {
    const issued = await sign(requestedNames(), bundle);
    await world.run(3);
    expect(world.secret('shop-tls')).toEqual(issued);
    expect(world.tlsReady).toMatchObject({ status: 'False', reason: 'RootCaMissing' });
  }
});

test('a certificate without a root does not replace one that has a root', async () => {
  const working = await startWithIssuer();
  await sign(requestedNames(), await intermediate());
  await world.run(4, OVERLAP_MS);
  expect(world.secret('shop-tls')).toEqual(working);
  expect(world.tlsReady?.reason).toBe('RootCaMissing');
});

test('tls.secretName with only an intermediate is reported until the root is added', async () => {
  const root = await createCa('root');
  const middle = await crossSign(ca.certificate, root);
  const pair = await issue({ ca, commonName: 'shop', dnsNames: ['shop'] });
  world.spec = { tls: { secretName: 'mine' } };
  for (const [bundle, reason] of [
    [middle, 'RootCaMissing'],
    [middle + root.certificate, 'Issued'],
  ]) {
    world.putSecret('mine', { ...pair, ca: bundle });
    world.restartOperator();
    await world.run(3);
    expect(world.tlsReady?.reason).toBe(reason);
    expect(world.published).toBe(bundle);
  }
});
