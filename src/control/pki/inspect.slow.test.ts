/** Compares the check of `ca.crt` with `openssl verify`, for every way to divide a chain between the two files. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { lacksRoot, signerOf } from './inspect.ts';

const cwd = mkdtempSync(join(tmpdir(), 'holdfast-chains-'));
afterAll(() => rmSync(cwd, { recursive: true }));

function openssl(command: string): boolean {
  return spawnSync('openssl', command.split(' '), { cwd }).status === 0;
}

function create(name: string, issuer?: string): void {
  const key = `-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ${name}.key`;
  const signer = issuer === undefined ? '' : ` -CA ${issuer} -CAkey ${issuer}.key`;
  expect(openssl(`req -x509 ${key} -subj /CN=${name} -out ${name}${signer}`)).toBe(true);
}

function concatenate(file: string, names: readonly string[]): string {
  const text = names.map((name) => readFileSync(join(cwd, name), 'utf8')).join('');
  writeFileSync(join(cwd, file), text);
  return text;
}

function subsets(names: readonly string[]): readonly string[][] {
  return Array.from({ length: 2 ** names.length }, (_, bits) =>
    names.filter((_name, at) => ((bits >> at) & 1) === 1),
  );
}

test('a chain has a signer and a root exactly if OpenSSL verifies it', () => {
  create('root');
  create('upper', 'root');
  create('lower', 'upper');
  create('leaf', 'lower');
  create('other');
  const cas = ['lower', 'upper', 'root'];
  for (const sent of [['other'], ...subsets(cas).map((some) => ['leaf', ...some])]) {
    for (const trusted of subsets([...cas, 'other', 'leaf'])) {
      const [chain, bundle] = [concatenate('tls.crt', sent), concatenate('ca.crt', trusted)];
      const isValid = openssl('verify -trusted ca.crt -untrusted tls.crt tls.crt');
      const passes = signerOf(chain, bundle) !== null && !lacksRoot(chain, bundle);
      expect({ sent, trusted, isValid: passes }).toEqual({ sent, trusted, isValid });
    }
  }
});
