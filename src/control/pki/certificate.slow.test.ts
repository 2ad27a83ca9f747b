/** Needs the `openssl` program, because Node has no strict verification. Clients such as Python 3.13 use it. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createCa, issue, memberUri } from './certificate.ts';

test.each(['sslserver', 'sslclient'])(
  'strict verification accepts the chain for %s',
  async (purpose) => {
    const cwd = mkdtempSync(join(tmpdir(), 'holdfast-pki-'));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    const ca = await createCa('shop peers');
    const names = { dnsNames: ['shop.app.svc'], ipAddresses: ['::1'], uris: [memberUri('5f0c')] };
    const leaf = await issue({ ca, commonName: 'shop-0001-001', ...names });
    writeFileSync(join(cwd, 'ca.crt'), ca.certificate);
    writeFileSync(join(cwd, 'leaf.crt'), leaf.certificate);
    const args = ['verify', '-x509_strict', '-purpose', purpose, '-CAfile', 'ca.crt', 'leaf.crt'];
    expect(execFileSync('openssl', args, { cwd, encoding: 'utf8' })).toBe('leaf.crt: OK\n');
  },
);
