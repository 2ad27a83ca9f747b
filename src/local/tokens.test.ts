import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { TokenIssuer } from './tokens.ts';

test('a token is valid only for its folder and audience, until it expires', () => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-tokens-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const issuer = new TokenIssuer(folder);
  expect(new TokenIssuer(folder).verify(issuer.issue('app', 'shop', 60), 'shop')).toBe('app');
  const refused = [
    issuer.issue('app', 'other', 60),
    issuer.issue('app', 'shop', -1),
    new TokenIssuer(join(folder, 'other')).issue('app', 'shop', 60),
    'a.b.c',
    '..',
    '',
  ];
  for (const token of refused) expect(issuer.verify(token, 'shop')).toBeNull();
});
