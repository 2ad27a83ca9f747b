import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { resolveLocation } from '#local/backups/location.ts';
import { defineClusters } from '#local/definition.ts';
import { observeUser } from './users.ts';
import { loadManifests, ManifestError, parseManifests } from './manifest.ts';
import { selfContained } from './problems.ts';

const CLUSTER = `
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: shop}
spec: {aclName: my-app-acl}
---
apiVersion: holdfast.dev/v1alpha1
kind: ACL
metadata: {name: my-app-acl}
spec: {userNames: [app-user, default]}
---
apiVersion: holdfast.dev/v1alpha1
kind: User
metadata: {name: app-user}
spec:
  accessString: "on ~* +@all"
  authenticationMode:
    type: password
    passwords: [{name: app-user-password, key: password}]
---
apiVersion: v1
kind: Secret
metadata: {name: app-user-password}
stringData: {password: correct-horse-battery}
`;

/** Returns the problems of a manifest text, as they are printed. */
function problems(content: string | Uint8Array): readonly string[] {
  try {
    defineClusters(selfContained(parseManifests('shop.yaml', content)).manifests);
    return [];
  } catch (error) {
    if (error instanceof ManifestError) return error.problems;
    throw error;
  }
}

test('a cluster includes its users, with password digests instead of passwords', () => {
  const [shop] = defineClusters(parseManifests('shop.yaml', CLUSTER));
  expect(shop.name).toBe('shop');
  expect(shop.spec.numShards).toBe(1);
  expect(shop.users).toEqual([
    {
      name: 'app-user',
      on: true,
      passwordSha256: [createHash('sha256').update('correct-horse-battery').digest('hex')],
      noPassword: false,
      accessString: 'on ~* +@all',
      uid: '',
    },
    {
      name: 'default',
      on: false,
      passwordSha256: [],
      noPassword: false,
      accessString: 'off -@all',
    },
  ]);
  expect(JSON.stringify(shop)).not.toContain('correct-horse');
});

test('data of a Secret is base64', () => {
  const encoded = Buffer.from('correct-horse-battery').toString('base64');
  const [plain] = defineClusters(parseManifests('a', CLUSTER));
  const [decoded] = defineClusters(
    parseManifests(
      'b',
      CLUSTER.replace(
        'stringData: {password: correct-horse-battery}',
        `data: {password: ${encoded}}`,
      ),
    ),
  );
  expect(decoded.users).toEqual(plain.users);
  expect(problems(CLUSTER.replace('stringData', 'data'))).toEqual([
    'shop.yaml:24: Secret/app-user-password: data.password must be base64; plain text belongs in stringData [format]',
  ]);
});

/** The same manifest as different shells and editors save it. */
const SAVED: Readonly<Record<string, Uint8Array>> = {
  'UTF-8 with a BOM': Buffer.from(`\uFEFF${CLUSTER}`),
  'UTF-16 with a BOM, by PowerShell': Buffer.from(`\uFEFF${CLUSTER}`, 'utf16le'),
  'UTF-16 with a BOM, high bytes first': Buffer.from(`\uFEFF${CLUSTER}`, 'utf16le').swap16(),
  'lines that end with CR LF': Buffer.from(CLUSTER.replaceAll('\n', '\r\n')),
  'lines that end with CR': Buffer.from(CLUSTER.replaceAll('\n', '\r')),
  'comments behind ---': Buffer.from(CLUSTER.replaceAll('---', '--- # next')),
};

test.each(Object.keys(SAVED))('a manifest saved as %s is read correctly', (how) => {
  const plain = defineClusters(parseManifests('a', CLUSTER));
  expect(defineClusters(parseManifests('b', SAVED[how]))).toEqual(plain);
});

test.each([
  [
    'another encoding',
    Buffer.from(CLUSTER.replace('horse', 'hörse'), 'latin1'),
    ['shop.yaml:24: not UTF-8: save the file as UTF-8'],
  ],
  [
    'UTF-16 without a BOM',
    Buffer.from(CLUSTER, 'utf16le'),
    ['shop.yaml:2: a NUL byte: save the file as UTF-8, not as UTF-16 or UTF-32'],
  ],
  [
    'half of a UTF-16 character',
    Buffer.concat([Buffer.from('\uFEFFkind: x', 'utf16le'), Buffer.from('x')]),
    ['shop.yaml:1: not UTF-16LE: save the file as UTF-8'],
  ],
])(
  '%s is reported with its line instead of being decoded by guessing',
  (_what, bytes, expected) => {
    expect(problems(bytes)).toEqual(expected);
  },
);

test.each([
  ['```yaml', 1, `\`\`\`yaml${CLUSTER}`, 'is Markdown'],
  ['a no-break space', 5, CLUSTER.replace('spec: {acl', 'spec:\u00a0{acl'), 'special space'],
  ['“quotes”', 16, CLUSTER.replace('"on ~* +@all"', '“on”: ~*'), 'typographic quotes'],
])('a pasted %s is reported first', (_what, line, content, expected) => {
  expect(problems(content)[0]).toMatch(new RegExp(`^shop\\.yaml:${line}: the line .*${expected}`));
});

test('lookalike characters inside a value are accepted', () => {
  const text = CLUSTER.replace('correct-horse-battery', '“correct”\u00a0horse-battery');
  expect(problems(text)).toEqual([]);
});

test('scalars are parsed as kubectl parses them', () => {
  const spec = '{tlsEnabled: no, numShards: 0x2, numReplicasPerShard: 01, port: 0o14353}';
  const [shop] = defineClusters(
    parseManifests('x', CLUSTER.replace('{aclName: my-app-acl}', spec)),
  );
  expect(shop.spec).toMatchObject({
    tlsEnabled: false,
    numShards: 2,
    numReplicasPerShard: 1,
    port: 6379,
  });
});

test('a number or a boolean where a string belongs is shown as it was typed', () => {
  const spec = 'spec:\n  engineVersion: 7.0\n  aclName: on';
  expect(problems(CLUSTER.replace('spec: {aclName: my-app-acl}', spec))).toEqual([
    'shop.yaml:6: MemoryCluster/shop: spec.engineVersion must be a string (is 7.0): write "7.0" [type]',
    'shop.yaml:7: MemoryCluster/shop: spec.aclName must be a string (is on): write "on" [type]',
  ]);
  const [secret] = problems(CLUSTER.replace('correct-horse-battery', '1234567890123456'));
  expect(secret).toBe(
    'shop.yaml:24: Secret/app-user-password: stringData.password must be a string: write it in quotes [type]',
  );
});

test('anchors, merges and multi-line base64 are accepted, and a duplicate key is rejected', () => {
  const encoded = Buffer.from('correct-horse-battery').toString('base64');
  const folded = `data: {<<: &d {password: "${encoded.slice(0, 8)}\\n${encoded.slice(8)}"}}`;
  const text = CLUSTER.replace('stringData: {password: correct-horse-battery}', folded);
  expect(defineClusters(parseManifests('b', text))).toEqual(
    defineClusters(parseManifests('a', CLUSTER)),
  );
  expect(problems(CLUSTER.replace('{aclName', '{aclName: a, aclName'))).toEqual([
    'shop.yaml:5: not YAML: Map keys must be unique',
  ]);
});

test('stringData overrides data, and a trailing newline in a password is reported', () => {
  const both = 'data: {password: b3RoZXI=}\nstringData: {password: "correct-horse-battery\\n"}';
  const text = CLUSTER.replace('stringData: {password: correct-horse-battery}', both);
  const { users, secrets } = parseManifests('x', text);
  expect([...users.values()].map((user) => observeUser(user, secrets).ready.message)).toContain(
    'ready for use by ACLs; Secret app-user-password, key password: the password ends with a newline, which clients have to send as well',
  );
});

test('a folder loads the manifests in it', () => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-manifests-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [cluster, ...others] = CLUSTER.split('\n---\n');
  writeFileSync(join(folder, 'cluster.yaml'), cluster);
  writeFileSync(join(folder, 'others.yml'), others.join('\n---\n'));
  writeFileSync(join(folder, 'notes.txt'), 'not a manifest');
  const { clusters, acls, users } = loadManifests([folder]);
  expect([clusters, acls, users].map((found) => [...found.keys()])).toEqual([
    ['shop'],
    ['my-app-acl'],
    ['app-user'],
  ]);
});

test('a password in an access string is refused and not printed', () => {
  const [problem] = problems(CLUSTER.replace('on ~* +@all', 'on >correct-horse ~* +@all'));
  expect(problem).toMatch(/^shop\.yaml:16: .*\[U2 NoSecrets\]$/);
  expect(problem).not.toContain('horse');
});

test('open-access lets everyone do everything', () => {
  const [shop] = defineClusters(
    parseManifests(
      'x',
      'apiVersion: holdfast.dev/v1alpha1\nkind: MemoryCluster\nmetadata: {name: shop}\nspec: {}\n',
    ),
  );
  expect(shop.users).toMatchObject([{ name: 'default', on: true, noPassword: true }]);
});

test('the encryption key comes from its Secret and never appears in an error', () => {
  const encrypted = (key: string, name = 'disk-key'): string =>
    [
      'apiVersion: holdfast.dev/v1alpha1\nkind: MemoryCluster\nmetadata: {name: shop}',
      'spec: {storage: {encryption: {secretName: disk-key}}}\n---',
      `apiVersion: v1\nkind: Secret\nmetadata: {name: ${name}}\nstringData: {key: "${key}"}\n`,
    ].join('\n');
  const line = `2026-01 ${'ab'.repeat(32)}`;
  const [shop] = defineClusters(parseManifests('x', encrypted(line)));
  expect(shop.encryptionKey).toBe(line);
  expect(shop.inactive).toEqual([]);
  expect(problems(encrypted(line, 'other')).join()).toMatch(/disk-key .*\[SecretNotFound\]/);
  const wrong = problems(encrypted(line.slice(0, -1))).join();
  expect(wrong).toMatch(/\[SecretInvalid\]/);
  expect(wrong).not.toContain('abab');
});

test("a Snapshot uses its own backup location or its cluster's, with credentials from Secrets", () => {
  const withSnapshot = (spec: string): string =>
    [
      'apiVersion: holdfast.dev/v1alpha1\nkind: MemoryCluster\nmetadata: {name: shop}',
      'spec: {backups: {volumeClaim: {name: backups}}}\n---',
      'apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {name: backups}\n---',
      'apiVersion: v1\nkind: Secret\nmetadata: {name: keys}',
      'stringData: {AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: secret}\n---',
      `apiVersion: holdfast.dev/v1alpha1\nkind: Snapshot\nmetadata: {name: monday}\nspec: ${spec}\n`,
    ].join('\n');
  const keysOf = (text: string) => {
    const { snapshots, secrets } = parseManifests('x', text);
    const [{ spec }] = snapshots.values();
    return resolveLocation(spec.backups, secrets, (problem) => expect.fail(problem)).keys;
  };
  expect(problems(withSnapshot('{clusterName: shop, rdb: true}'))).toEqual([]);
  const bucket = (secretName: string): string =>
    withSnapshot(`{clusterName: shop, backups: {s3: {bucket: b, secretName: ${secretName}}}}`);
  expect(keysOf(bucket('keys'))).toEqual({
    AWS_ACCESS_KEY_ID: 'id',
    AWS_SECRET_ACCESS_KEY: 'secret',
    AWS_SESSION_TOKEN: '',
  });
  expect(problems(bucket('other')).join()).toMatch(
    /Snapshot\/monday: .*other .*\[SecretNotFound\]/,
  );
  const azure = bucket('keys').replace(
    's3: {bucket: b',
    'azure: {account: shop, container: backups',
  );
  expect(problems(azure).join()).toMatch(/keys has no AZURE_STORAGE_KEY \[SecretInvalid\]/);
  const signed = azure.replace('AWS_ACCESS_KEY_ID', 'AZURE_STORAGE_SAS_TOKEN');
  expect(keysOf(signed)).toEqual({
    AZURE_STORAGE_KEY: '',
    AZURE_STORAGE_SAS_TOKEN: 'id',
  });
  expect(problems(withSnapshot('{clusterName: none}'))).toEqual([
    'Snapshot/monday: spec.clusterName: there is no MemoryCluster none',
  ]);
  expect(problems(withSnapshot('{copyOf: sunday, backups: {volumeClaim: {name: other}}}'))).toEqual(
    ['Snapshot/monday: spec.copyOf: sunday is not a Snapshot of a cluster in the manifests'],
  );
});

test('a cluster is restored only from a Snapshot of an earlier cluster', () => {
  const object = (kind: string, name: string, spec: object) => ({
    apiVersion: 'holdfast.dev/v1alpha1',
    kind,
    metadata: { name },
    spec,
  });
  const withLast = (spec: object): string =>
    JSON.stringify({
      kind: 'List',
      items: [
        object('MemoryCluster', 'shop', { snapshotName: 'monday' }),
        object('MemoryCluster', 'test', { snapshotName: 'copy' }),
        object('MemoryCluster', 'blog', spec),
        object('Snapshot', 'monday', { clusterName: 'shop' }),
        object('Snapshot', 'copy', {
          copyOf: 'monday',
          backups: { volumeClaim: { name: 'other' } },
        }),
      ],
    });
  const { manifests, unrestored } = selfContained(
    parseManifests('x', withLast({ snapshotName: 'gone' })),
  );
  expect(unrestored).toEqual(['shop', 'blog']);
  expect([...manifests.clusters.values()].map(({ spec }) => spec.snapshotName)).toEqual([
    '',
    'copy',
    '',
  ]);
  expect(problems(withLast({ restoreFrom: { snapshotName: 'gone' } })).join()).toMatch(
    /blog: .*gone is not a Snapshot of an earlier/,
  );
});

test('an error names file, line, object, field, value and rule', () => {
  const wrong = CLUSTER.replace('spec: {aclName', 'spec: {numShards: 0, aclName');
  expect(problems(wrong)).toEqual([
    'shop.yaml:5: MemoryCluster/shop: spec.numShards must be at least 1 (is 0) [minimum]',
  ]);
});

test.each([
  ['too long a name', ['name: shop', `name: ${'a'.repeat(41)}`], /metadata\.name .*\[N1 Name\]/],
  ['an unknown field', ['{aclName', '{shards: 3, aclName'], /spec\.shards is not a known field/],
  [
    'an unknown ACL',
    ['{aclName: my-app-acl}', '{aclName: other}'],
    /no ACL other .*\[AclNotFound\]/,
  ],
  ['an unknown user', ['[app-user,', '[app-user, bob,'], /ACL\/my-app-acl: .*no User bob/],
  ['a missing Secret', ['name: app-user-password, key', 'name: gone, key'], /\[SecretNotFound\]/],
  ['an unknown parameter', ['{aclName', '{parameters: {no-such: "1"}, aclName'], /no-such/],
  [
    'too little memory',
    ['{aclName', '{resources: {limits: {memory: 10Mi}}, aclName'],
    /\[MemoryTooSmall\]/,
  ],
  ['a missing key', ['key: password', 'key: pw'], /\[SecretKeyMissing\]/],
  ['a short password', ['correct-horse-battery', 'short'], /\[PasswordLength\]/],
  ['a bad access string', ['on ~* +@all', 'on ~* +@nonsense'], /\[AccessStringInvalid\]/],
  ['an unknown kind', ['kind: Secret', 'kind: ConfigMap'], /local mode does not support ConfigMap/],
  ['no kind', ['kind: Secret', ''], /it has no kind/],
  ['broken YAML', ['stringData: {', 'stringData: {{'], /shop\.yaml:\d+: not YAML/],
])('%s is a clear error', (_case, [from, to], expected) => {
  const found = problems(CLUSTER.replace(from, to));
  expect(found.join('\n')).toMatch(expected);
});

test('the error for an object that is defined twice names both definitions', () => {
  expect(problems(`${CLUSTER}---${CLUSTER.split('---')[0]}`)).toContain(
    'shop.yaml:26: MemoryCluster/shop is defined already in shop.yaml:2',
  );
});

test('a file that does not exist is an error that names it', () => {
  expect(() => loadManifests(['/no/such.yaml'])).toThrow('/no/such.yaml');
});

test('manifests without a cluster are an error', () => {
  expect(problems(CLUSTER.split('---').slice(1).join('---'))).toEqual([
    'the manifests define no MemoryCluster',
  ]);
});
