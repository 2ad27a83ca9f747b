/**
 * Tests `tls.issuerRef` with cert-manager's CA issuer. If the cluster lacks cert-manager, the file installs it from
 * the manifest that `E2E_CERT_MANAGER` names, and removes it afterward. On kind, the default is a published release.
 */
import { X509Certificate } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { eventually } from '#base/testing/eventually.ts';
import { createCa } from '#control/pki/certificate.ts';
import { EXPECTED_SKIPS } from '../tiers/failures.ts';
import { change } from './change.ts';
import { ClientPod } from './client-pod.ts';
import { memoryCluster, Namespace, secret } from './cluster.ts';
import { type Load, underLoad, waitForStableAddresses } from './load.ts';
import { withNewConnections } from './new-connections.ts';
import { kubectl } from './shell.ts';

const CRD = ['get', 'crd', 'certificates.cert-manager.io', '--ignore-not-found'];
const IS_INSTALLED = (await kubectl(CRD)).trim() !== '';
const RELEASE =
  'https://github.com/cert-manager/cert-manager/releases/download/v1.19.1/cert-manager.yaml';
// The nodes of another driver's cluster may be unable to pull images.
const MANIFEST = process.env['E2E_CERT_MANAGER'] ?? (process.env['E2E_DRIVER'] ? '' : RELEASE);
const IS_MISSING = !IS_INSTALLED && MANIFEST === '';
const ISSUER_REF = { name: 'company' };

let namespace: Namespace;
let load: Load;
const company = await createCa('company');

function tlsReady(status: string, reason: string): Promise<number> {
  return namespace.waitFor('memorycluster', 'shop', { type: 'TLSReady', status, reason });
}

async function patchTls(tls: object): Promise<void> {
  const patch = JSON.stringify({ spec: { tls } });
  await namespace.kubectl('patch', 'memorycluster', 'shop', '--type=merge', '-p', patch);
}

function published(): Promise<string> {
  return namespace.kubectl('get', 'configmap', 'shop-ca', '-o', 'jsonpath={.data.ca\\.crt}');
}

/** Returns the certificate that a member presents, after verifying it with the mounted CA. */
async function presentedBy(host: string): Promise<X509Certificate> {
  const program = `const socket = tls.connect({ host: '${host}', port: 6379, ca: fs.readFileSync('/ca/ca.crt') },
    () => { console.log(socket.getPeerX509Certificate().toString()); socket.destroy(); });`;
  return new X509Certificate(await load.pod.exec(['node', '--eval', program]));
}

/** Waits for a change of the signer. The client's pod is annotated, so that the kubelet updates its CA in time. */
async function signerChanged(): Promise<void> {
  await tlsReady('True', 'Rotating');
  await eventually('both CAs are published', 30_000, async () =>
    (await published()).match(/BEGIN CERTIFICATE/g)?.length === 2 ? true : undefined,
  );
  await namespace.kubectl('annotate', 'pod', 'client', '--overwrite', `ca=${Date.now()}`);
  await tlsReady('True', 'Issued');
}

/** Returns the function that removes cert-manager again. */
async function installCertManager(): Promise<() => Promise<unknown>> {
  await kubectl(['apply', '--server-side', '-f', MANIFEST]);
  const spec = { selfSigned: {} };
  const issuer = {
    apiVersion: 'cert-manager.io/v1',
    kind: 'ClusterIssuer',
    metadata: ISSUER_REF,
    spec,
  };
  await eventually('the webhook of cert-manager answers', 300_000, () =>
    kubectl(['create', '--dry-run=server', '-f', '-'], { input: JSON.stringify(issuer) }),
  );
  return () => kubectl(['delete', '-f', MANIFEST, '--ignore-not-found']);
}

describe.skipIf(IS_MISSING)(`with cert-manager (skipped if ${EXPECTED_SKIPS.certManager})`, () => {
  beforeAll(() => (IS_INSTALLED ? undefined : installCertManager()));

  beforeAll(async () => {
    namespace = await Namespace.create('e2e-cert-manager');
    await namespace.apply(memoryCluster('shop', { numShards: 1, tls: { caOverlapSeconds: 10 } }));
    await namespace.ready('shop');
    const pod = await ClientPod.start(namespace, { caConfigMap: 'shop-ca' });
    load = { namespace, pod, settings: { HOST: 'shop' } };
    await waitForStableAddresses(load);
  });

  afterAll(() => namespace.drop());

  test('a running cluster serves throughout while its issuer is missing, not ready, and takes over', async () => {
    const errors = await withNewConnections(load, 'always', async () => {
      await patchTls({ issuerRef: ISSUER_REF });
      await tlsReady('False', 'IssuerNotFound');
      await namespace.apply({
        apiVersion: 'cert-manager.io/v1',
        kind: 'Issuer',
        metadata: ISSUER_REF,
        spec: { ca: { secretName: 'company' } },
      });
      await tlsReady('False', 'IssuerNotReady');
      await namespace.apply(
        secret('company', { 'tls.crt': company.certificate, 'tls.key': company.key }),
      );
      await signerChanged();
    });
    expect(errors).toEqual([]);
    expect((await published()).trim()).toBe(company.certificate.trim());
    expect((await presentedBy('shop')).issuer).toBe('CN=company');
  });

  test('a renewal with a new key fails no command', async () => {
    const before = await presentedBy('shop-0001-001');
    const results = await underLoad(load, 'renewal', async () => {
      const errors = await withNewConnections(load, 'once', async () => {
        await namespace.kubectl('delete', 'secret', 'shop-tls-issued');
        for (const member of ['shop-0001-001', 'shop-0001-002']) {
          await eventually(`${member} has a new key`, 120_000, async () =>
            (await presentedBy(member)).publicKey.equals(before.publicKey) ? undefined : true,
          );
        }
      });
      expect(errors).toEqual([]);
    });
    for (const result of results) expect(result).toMatchObject({ violations: [], unknown: 0 });
  });

  test('the certificate gets the names of a new member', async () => {
    await change(namespace, 'shop', { numReplicasPerShard: 2 });
    expect(await waitForStableAddresses(load)).toHaveLength(3);
    expect((await presentedBy('shop-0001-003')).issuer).toBe('CN=company');
  });

  test('without issuerRef, the cluster returns to its own CA and the Certificate is deleted', async () => {
    const errors = await withNewConnections(load, 'always', async () => {
      await patchTls({ issuerRef: null });
      await signerChanged();
    });
    expect(errors).toEqual([]);
    expect((await presentedBy('shop')).issuer).toBe('CN=shop client CA');
    expect(await namespace.list('certificates')).toEqual([]);
    await eventually('the issued Secret is deleted', 120_000, async () =>
      (await namespace.kubectl('get', 'secrets')).includes('shop-tls-issued') ? undefined : true,
    );
  });

  test('a new cluster starts with the certificate of a ClusterIssuer', async () => {
    const issuer = { name: namespace.name, kind: 'ClusterIssuer' };
    const spec = { numShards: 1, numReplicasPerShard: 0, tls: { issuerRef: issuer } };
    await namespace.apply(memoryCluster('cart', spec));
    const missing = { type: 'TLSReady', status: 'False', reason: 'IssuerNotFound' };
    await namespace.waitFor('memorycluster', 'cart', missing);
    const metadata = { name: issuer.name };
    try {
      const { kind } = issuer;
      await namespace.apply({
        apiVersion: 'cert-manager.io/v1',
        kind,
        metadata,
        spec: { selfSigned: {} },
      });
      await namespace.ready('cart');
      await namespace.waitFor('memorycluster', 'cart', { type: 'TLSReady', status: 'True' });
      expect(await namespace.kubectl('get', 'secrets')).not.toContain('cart-client-ca');
    } finally {
      await kubectl(['delete', 'clusterissuer', issuer.name, '--ignore-not-found']);
    }
  });
});
