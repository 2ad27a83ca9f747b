/** Checks that the generated pages are current, and that they are complete when compared with other sources. */
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { KINDS } from '#api/kinds.ts';
import { REDIS_COMMANDS } from '#protocol/acl/redis-commands.ts';
import { ROUTES } from '#node/admin/routes.ts';
import { admittedCommands } from '#engine/commands/table.ts';
import { renderAdminApi } from './admin-api.ts';
import { PAGES, read } from './generate.ts';
import { renderHelmValues, VALUES_FILE } from './helm-values.ts';
import { describePattern } from './patterns.ts';
import { pagePathOf } from './resources.ts';

/** Returns the cells of all table rows, with their pipes unescaped. */
function rowsIn(markdown: string): string[][] {
  return (markdown.match(/^\|.*\|$/gm) ?? []).map((line) =>
    line
      .split(/(?<!\\)\|/)
      .slice(1, -1)
      .map((cell) => cell.trim().replaceAll('\\|', '|')),
  );
}

/** Returns the code in the first cell of each row. */
function namesIn(markdown: string): string[] {
  return rowsIn(markdown).flatMap(([cell]) => /^`(.*)`$/.exec(cell)?.[1] ?? []);
}

test.each(Object.keys(PAGES))('%s is up to date (npm run generate)', (path) => {
  expect(read(path)).toBe(PAGES[path]());
});

test.each([
  ...Object.keys(PAGES),
  ...['options', 'conditions', 'metrics', 'operator-metrics'].map((n) => `docs/reference/${n}.md`),
])('%s has no broken table and no text that would be read as HTML', (path) => {
  const tables = read(path).match(/(^\|.*\n)+/gm) ?? [];
  expect(tables).not.toEqual([]);
  for (const rows of tables.map(rowsIn)) {
    expect(rows.filter((row) => row.length !== rows[0].length)).toEqual([]);
    const texts = rows.flat().map((cell) => cell.replaceAll(/`[^`]+`/g, ''));
    expect(texts.filter((text) => /(?<!\\)<[a-z]/i.test(text))).toEqual([]);
  }
});

describe('custom resources', () => {
  interface OpenApi {
    readonly properties?: Readonly<Record<string, OpenApi>>;
    readonly items?: OpenApi;
  }
  interface Crd {
    readonly spec: { versions: { schema: { openAPIV3Schema: OpenApi } }[] };
  }

  function pathsIn(path: string, { properties = {}, items }: OpenApi): string[] {
    if (items !== undefined) return pathsIn(`${path}[]`, items);
    return Object.entries(properties).flatMap(([name, schema]) => [
      `${path}.${name}`,
      ...pathsIn(`${path}.${name}`, schema),
    ]);
  }

  test.each(Object.values(KINDS))('every field in the CRD of $kind is listed', (definition) => {
    const crd = parse(read(`crds/holdfast.dev_${definition.plural}.yaml`)) as Crd;
    const { properties = {} } = crd.spec.versions[0].schema.openAPIV3Schema;
    const paths = ['spec', 'status'].flatMap((part) => pathsIn(part, properties[part]));
    const markdown = read(`docs/reference/${pagePathOf(definition)}`);
    const listed = namesIn(markdown).filter((name) => name !== 'metadata.name');
    const references = markdown.matchAll(/^\| `(\S+)` .* It has the fields of `(\S+)`/gm);
    const implied = [...references].flatMap(([, path, original]) =>
      listed
        .filter((one) => one.startsWith(`${original}.`))
        .map((one) => one.replace(original, path)),
    );
    expect(new Set([...listed, ...implied])).toEqual(new Set(paths));
  });

  test('a field shows its type, default, limits and immutability', () => {
    const markdown = read('docs/reference/resources/memorycluster.md');
    const [field, rule] = rowsIn(markdown).filter(([name]) => name === '`spec.port`');
    expect(field.slice(1, 4)).toEqual([
      'integer',
      '`6379`',
      '1024 to 65535; [changes are restricted](#immutable-fields)',
    ]);
    expect(rule[1]).toBe('port cannot be changed');
  });

  test('a pattern without a description is rejected', () => {
    expect(() => describePattern('^x+$')).toThrow('describe ^x+$');
  });
});

describe('commands', () => {
  const [supported, unsupported] = read('docs/reference/commands.md').split('## Unsupported');
  const syntaxes = namesIn(supported);
  const isListed = (name: string): boolean =>
    syntaxes.some((syntax) => `${syntax} `.startsWith(`${name.toUpperCase().replace('|', ' ')} `));

  test('every command and subcommand in the table is listed', () => {
    const names = admittedCommands(false, '7.3').flatMap(({ name, subcommands = [] }) => [
      name,
      ...subcommands.map((subcommand) => `${name}|${subcommand.name}`),
    ]);
    expect(names.filter((name) => !isListed(name))).toEqual([]);
  });

  test('every Redis command is listed either as supported or as unsupported', () => {
    const missing = [...unsupported.matchAll(/^- `(.+)`$/gm)].map(([, name]) =>
      name.toLowerCase().replace(' ', '|'),
    );
    const wrong = REDIS_COMMANDS.filter(
      ({ name, container }) =>
        isListed(name) === missing.some((n) => n === name || n === container),
    );
    expect(wrong).toEqual([]);
    expect(missing).toEqual(expect.arrayContaining(['config|resetstat', 'debug', 'replicaof']));
  });

  test('a command that requires arguments documents them', () => {
    const specs = admittedCommands(false, '7.3').flatMap((spec) =>
      (spec.subcommands ?? [spec]).map((one) => ({ ...one, words: one === spec ? 1 : 2 })),
    );
    const bare = specs.filter((one) => Math.abs(one.arity) > one.words && !one.arguments?.length);
    expect(bare.map(({ name }) => name)).toEqual([]);
  });

  test.each([
    'MSET key value [key value ...]',
    'EXPIRE key seconds [NX | XX | GT | LT]',
    'LMPOP numkeys key [key ...] <LEFT | RIGHT> [COUNT count]',
    'ZUNION numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX>] [WITHSCORES]',
    'SORT_RO key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA]',
  ])('the syntax is that of the Redis documentation: %s', (syntax) => {
    expect(syntaxes).toContain(syntax);
  });
});

describe('Helm values', () => {
  function leavesOf(path: string, value: unknown): string[] {
    const isMap = typeof value === 'object' && value !== null && !Array.isArray(value);
    const entries = isMap ? Object.entries(value) : [];
    if (entries.length === 0) return [path];
    return entries.flatMap(([key, child]) => leavesOf(`${path}/${key}`, child));
  }

  test('the listed defaults add up to values.yaml', () => {
    const listed = rowsIn(read('docs/reference/helm-values.md'))
      .filter(([, fallback]) => fallback.startsWith('`'))
      .flatMap(([name, fallback]) => {
        const keys = name.slice(1, -1).split(/(?<!\\)\./);
        return leavesOf(`/${keys.join('/').replaceAll('\\', '')}`, parse(fallback.slice(1, -1)));
      });
    expect(listed).toEqual(leavesOf('', parse(read(VALUES_FILE))));
  });

  test('each value gets the comment above it', () => {
    const yaml = '# Group.\na:\n  # First\n  # line.\n  b.c: ""\n  # Second.\n  d: {e: "2"}\n';
    expect(rowsIn(renderHelmValues(yaml)).slice(2)).toEqual([
      ['`a`', '', 'Group.'],
      ['`a.b\\.c`', '`""`', 'First line.'],
      ['`a.d`', '`{e: "2"}`', 'Second.'],
    ]);
  });

  test.each([
    ['a', 'a: 1\n'],
    ['a.b', '# Group.\na:\n  b: 1\n'],
    ['a.c', '# Group.\na:\n  # First.\n  b: 1\n  c: 2\n'],
  ])('%s is rejected because it has no comment', (path, yaml) => {
    expect(() => renderHelmValues(yaml)).toThrow(`add a comment above ${path}`);
  });
});

describe('admin API', () => {
  test('every route is listed with its callers', () => {
    const rows = rowsIn(read('docs/internals/admin-api.md'));
    const callers = new Map(rows.map(([route, cell]) => [route, cell]));
    const routes = Object.entries(ROUTES).flatMap(([path, methods]) =>
      Object.keys(methods).map((method) => `\`${method} ${path}\``),
    );
    expect(routes.filter((route) => !callers.has(route))).toEqual([]);
    expect(callers.get('`GET /v1/log`')).toBe('operator, backup job');
    expect(callers.get('`GET /v1/snapshots`')).toBe('operator, backup job');
    expect(callers.get('`POST /v1/recover`')).toBe('operator');
  });

  test('a route without a description, or a description without a route, is rejected', () => {
    const { '/v1/status': status, ...others } = ROUTES;
    expect(() => renderAdminApi({ ...ROUTES, '/v1/new': status })).toThrow('GET /v1/new');
    expect(() => renderAdminApi(others)).toThrow('GET /v1/status');
  });
});
