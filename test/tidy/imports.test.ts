/**
 * The table of modules (docs/internals/code-map.md) as a test: which modules each module may import, and which modules
 * are pure.
 * A pure module takes no `node:*` module, no package, and no clock, timer, randomness, console or process.
 */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { expect, test } from 'vitest';

interface Module {
  readonly pure: boolean;
  /** Modules, `node:*` modules and npm packages, by prefix. */
  readonly may: readonly string[];
}

const root = join(import.meta.dirname, '..', '..');
const PURE_OPERATOR = ['#base', '#api', '#operator/topology', '#operator/resources'];
const PURE_NODE_FOR_OPERATOR = ['#node/config', '#node/acl', '#node/resp', '#node/cluster'];

const MODULES: Record<string, Module> = {
  'src/base': { pure: true, may: [] },
  'src/node/resp': { pure: true, may: ['#base'] },
  'src/node/data': { pure: true, may: ['#base'] },
  'src/node/json': { pure: true, may: ['#base'] },
  'src/node/keyspace': { pure: true, may: ['#base', '#node/data', '#node/json'] },
  'src/node/rdb': { pure: true, may: ['#base', '#node/resp', '#node/data', '#node/json'] },
  'src/node/acl': { pure: true, may: ['#base'] },
  'src/node/config': { pure: true, may: ['#base'] },
  'src/node/lua': { pure: true, may: ['#base', '#node/resp'] },
  'src/node/pubsub': { pure: true, may: ['#base', '#node/resp'] },
  'src/node/search': {
    pure: true,
    may: [
      '#base',
      '#node/resp',
      '#node/data',
      '#node/json',
      '#node/keyspace',
      '#node/vectors',
      'porter2',
    ],
  },
  'src/node/commands': {
    pure: true,
    may: [
      '#base',
      '#node/resp',
      '#node/data',
      '#node/json',
      '#node/keyspace',
      '#node/acl',
      '#node/pubsub',
      '#node/rdb',
      '#node/lua',
      '#node/search',
    ],
  },
  'src/node/session': {
    pure: true,
    may: [
      '#base',
      '#node/resp',
      '#node/acl',
      '#node/keyspace',
      '#node/pubsub',
      '#node/commands',
      '#node/lua',
      '#node/search',
    ],
  },
  'src/node/snapshot': { pure: true, may: ['#base', '#node/data', '#node/keyspace'] },
  'src/node/raft': { pure: true, may: ['#base'] },
  'src/node/cluster': { pure: true, may: ['#base'] },
  'src/node/migration': { pure: true, may: ['#base', '#node/cluster'] },
  'src/node/feed': {
    pure: true,
    may: ['#base', '#node/acl', '#node/cluster', '#node/migration', '#node/raft', '#node/snapshot'],
  },
  'src/node/shard': {
    pure: true,
    may: [
      '#base',
      '#node/feed',
      '#node/migration',
      '#node/search',
      '#node/vectors',
      '#node/raft',
      '#node/keyspace',
      '#node/commands',
      '#node/session',
      '#node/snapshot',
      '#node/cluster',
      '#node/acl',
      '#node/config',
      '#node/resp',
    ],
  },
  'src/node/sentinel': {
    pure: true,
    may: [
      '#base',
      '#node/resp',
      '#node/pubsub',
      '#node/cluster',
      '#node/session/checks.ts',
      '#node/session/connection/client-memory.ts',
      '#node/shard/ports.ts',
    ],
  },
  'src/node/vectors': { pure: true, may: ['#base'] },
  'src/node/vector-threads': { pure: false, may: ['#base', '#node/gc', '#node/vectors', 'node:'] },
  'src/node/gc': { pure: false, may: ['node:'] },
  'src/node/log': {
    pure: false,
    may: [
      '#base',
      '#node/gc',
      '#node/shard/ports.ts',
      '#node/raft/entry.ts',
      '#node/raft/hard-state.ts',
      '#node/raft/raft.ts',
      'node:',
    ],
  },
  'src/node/net': {
    pure: false,
    may: ['#base', '#node/resp', '#node/shard/ports.ts', 'node:', 'pino'],
  },
  'src/node/auth': { pure: false, may: ['#base', '#node/acl', 'node:', 'pino'] },
  'src/node/heartbeat': {
    pure: false,
    may: ['#base', '#node/shard/ports.ts', '#node/net', 'node:'],
  },
  'src/node/io-threads': {
    pure: false,
    may: ['#base', '#node/shard/ports.ts', '#node/net', 'node:'],
  },
  'src/node/admin': {
    pure: false,
    may: [
      '#base',
      '#node/acl',
      '#node/config',
      '#node/feed',
      '#node/shard',
      'node:',
      'prom-client',
      'pino',
    ],
  },
  'src/node/main.ts': { pure: false, may: ['#base', '#node', 'node:', 'pino'] },
  'src/node/server': { pure: false, may: ['#base', '#node', 'node:', 'pino'] },
  'src/api': { pure: true, may: ['#base'] },
  'src/operator/topology': {
    pure: true,
    may: ['#base', '#api', '#admin-client/wire.ts', '#node/cluster', '#backup/catalog'],
  },
  'src/operator/resources': {
    pure: true,
    may: ['#base', '#api', '#operator/topology', '#node/config', '#node/acl', '#backup/catalog'],
  },
  'src/operator/controllers': {
    pure: false,
    may: [
      '#base',
      '#api',
      '#kube',
      '#admin-client',
      '#operator',
      ...PURE_NODE_FOR_OPERATOR,
      '#backup/catalog',
      'node:',
      'croner',
      'pino',
      'prom-client',
    ],
  },
  'src/kube': {
    pure: false,
    may: [
      '#base',
      'node:',
      '@kubernetes/client-node',
      '@dot-i/k8s-operator',
      'pino',
      'prom-client',
    ],
  },
  'src/operator/runtime': {
    pure: false,
    may: [
      '#base',
      '#kube',
      'node:',
      '@kubernetes/client-node',
      '@dot-i/k8s-operator',
      'pino',
      'prom-client',
    ],
  },
  'src/admin-client': { pure: false, may: ['#base', '#node/feed', 'node:'] },
  'src/operator/pki': { pure: false, may: ['#base', 'node:', '@peculiar/x509'] },
  'src/local': {
    pure: false,
    may: [
      ...PURE_OPERATOR,
      ...PURE_NODE_FOR_OPERATOR,
      '#admin-client',
      '#node/auth',
      '#operator/controllers',
      '#operator/pki',
      '#backup/catalog',
      '#kube/errors.ts',
      '#kube/kinds.ts',
      '#kube/object.ts',
      '#kube/store.ts',
      '#management',
      'node:',
      'yaml',
    ],
  },
  'src/backup/catalog': { pure: true, may: ['#base'] },
  'src/backup/timeline': {
    pure: true,
    may: ['#backup/catalog', '#node/feed', '#node/migration/entries.ts'],
  },
  'src/backup/archive': {
    pure: false,
    may: [
      '#backup/catalog',
      '#backup/job',
      '#backup/store',
      '#backup/timeline',
      '#node/feed',
      '#node/migration/entries.ts',
      '#node/raft/entry.ts',
      'node:',
    ],
  },
  'src/backup/archiver': {
    pure: false,
    may: [
      '#base',
      '#admin-client',
      '#backup',
      '#node/feed',
      'node:',
      'pino',
      'prom-client',
      'valibot',
    ],
  },
  'src/backup/convert': {
    pure: true,
    may: [
      '#base',
      '#node/keyspace',
      '#node/snapshot',
      '#node/rdb',
      '#node/json',
      '#node/data',
      '#node/commands/scripting/library-text.ts',
    ],
  },
  'src/backup/store': {
    pure: false,
    may: [
      '#base',
      '#backup/catalog',
      'node:',
      '@aws-sdk',
      '@azure',
      '@google-cloud',
      'google-auth-library',
    ],
  },
  'src/backup/job': {
    pure: false,
    may: [
      '#base',
      '#backup',
      '#node/snapshot',
      '#node/keyspace',
      '#node/cluster/descriptor.ts',
      '#node/config/budget.ts',
      '#node/search/catalog/catalog.ts',
      '#node/gc',
      '#admin-client',
      'node:',
    ],
  },
  'src/backup/replay': {
    pure: false,
    may: [
      '#base',
      '#backup',
      '#node/feed',
      '#node/gc',
      '#node/keyspace',
      '#node/migration',
      '#node/raft/entry.ts',
      '#node/search/catalog/catalog.ts',
      '#node/snapshot',
      'node:',
    ],
  },
  'src/backup/history': {
    pure: false,
    may: ['#base', '#backup', '#node/feed', '#node/gc', '#node/keyspace', '#node/snapshot'],
  },
  'src/backup/main.ts': { pure: false, may: ['#base', '#backup', 'node:'] },
  'src/cli': {
    pure: false,
    may: [
      '#base',
      '#backup',
      '#node/acl',
      '#api',
      '#kube',
      '#console/server',
      '#gateway',
      '#local',
      '#management',
      'node:',
      'ioredis',
      'yaml',
    ],
  },
  'src/gateway': {
    pure: false,
    may: [
      ...PURE_OPERATOR,
      '#kube',
      '#management',
      '#node/acl',
      '#node/config',
      '#node/admin/metrics/cloudwatch.ts',
      'node:',
      '@aws-sdk',
      '@smithy',
      'cborg',
      'pino',
      'prom-client',
    ],
  },
  'src/cli/format': { pure: true, may: ['#base', '#management/model'] },
  'src/management': {
    pure: false,
    may: [
      '#base',
      '#api',
      '#backup/catalog',
      '#kube',
      'node:stream',
      'node:timers',
      'node:events',
      'node:tls',
    ],
  },
  'src/management/model': {
    pure: true,
    may: ['#base', '#api', '#backup/catalog', '#kube/object.ts'],
  },
  'src/management/objects': {
    pure: false,
    may: [
      '#api',
      '#kube',
      '#management',
      '#node/acl',
      '#node/config',
      '#operator/resources/memory.ts',
      '#operator/resources/password.ts',
      'yaml',
    ],
  },
  'src/console/protocol': { pure: true, may: ['#api', '#kube/object.ts', '#management/model'] },
  'src/console/testing': { pure: false, may: [] },
  'src/console/ui': {
    pure: false,
    may: [
      '#base',
      '#api',
      '#kube/object.ts',
      '#management/model',
      '#console/protocol',
      '@mantine',
      '@radix-ui/react-icons',
      '@tanstack/react-query',
      'diff',
      'get-nonce',
      'react',
      'react-dom',
      'uplot',
      'wouter',
      'yaml',
    ],
  },
  'src/management/data': {
    pure: false,
    may: ['#base', '#api', '#kube', '#management', '#node/resp', 'node:'],
  },
  'src/console/server': {
    pure: false,
    may: [
      '#base',
      '#api',
      '#kube',
      '#management',
      '#console/protocol',
      'node:',
      'hono',
      '@hono/node-server',
      'valibot',
    ],
  },
  'src/monitoring/alerts': { pure: true, may: [] },
  'src/monitoring/dashboards': { pure: true, may: ['#base'] },
  'src/operator/main.ts': {
    pure: false,
    may: ['#base', '#api', '#kube', '#operator', 'node:', 'pino', 'prom-client'],
  },
};

/** Files that write a pure module's generated output. They may do I/O although they are in that module. */
const GENERATORS = new Set([
  'src/monitoring/alerts/generate.ts',
  'src/api/generate.ts',
  'src/node/config/generate.ts',
  'src/monitoring/dashboards/generate.ts',
]);

const IMPURE =
  /\b(?:Date\.now|new Date\(\)|performance\.|Math\.random|console\.|process\.|setTimeout|setInterval|setImmediate|queueMicrotask|Buffer\b|crypto\.)/;

test('every file belongs to a module and imports only what its module may', () => {
  const broken: string[] = [];
  for (const file of sources()) {
    const module = moduleOf(file);
    if (module === null) {
      broken.push(`${file} is in no module`);
      continue;
    }
    const { may } = MODULES[module];
    for (const specifier of imports(file)) {
      if (specifier.startsWith('./') && !specifier.includes('..')) continue;
      if (isTest(file) && (specifier === 'vitest' || specifier === 'fast-check')) continue;
      if (isTest(file) && !MODULES[module].pure) continue;
      if (isTest(file) && specifier.startsWith('node:')) continue;
      if (isTest(file) && isPureModuleOfSameSide(specifier, module)) continue;
      if (GENERATORS.has(file) && (specifier.startsWith('node:') || specifier === 'yaml')) continue;
      if (specifier.startsWith(`#${module.slice('src/'.length)}/`)) continue;
      if (may.some((allowed) => matches(specifier, allowed))) continue;
      broken.push(`${file} may not import ${specifier}`);
    }
  }
  expect(broken).toEqual([]);
});

test('pure modules take no clock, timer, randomness, console, process or Buffer', () => {
  const broken: string[] = [];
  for (const file of sources()) {
    const module = moduleOf(file);
    if (module === null || !MODULES[module].pure || isTest(file) || GENERATORS.has(file)) continue;
    const code = withoutComments(readFileSync(join(root, file), 'utf8'));
    const found = IMPURE.exec(code);
    if (found) broken.push(`${file}: ${found[0]}`);
  }
  expect(broken).toEqual([]);
});

test('no file is named utils, helpers, common or types', () => {
  const utilityFiles = sources().filter((file) =>
    /\/(?:utils?|helpers?|common|types)\.ts$/.test(file),
  );
  expect(utilityFiles).toEqual([]);
});

test('no folder outside commands has more than 21 source files', () => {
  const files = sources().filter((file) => !/\.test\.ts$|^src\/node\/commands\//.test(file));
  const folders = [...Map.groupBy(files, (file) => dirname(file))];
  expect(folders.filter(([, inside]) => inside.length > 21).map(([folder]) => folder)).toEqual([]);
});

test('the import finder sees an import in every form', () => {
  expect(
    specifiers(`import a from 'x';\nexport { b } from "#y/z.ts";\nawait import('node:fs')`),
  ).toEqual(['x', '#y/z.ts', 'node:fs']);
  expect(withoutComments("a // b\n/* c */ d 'x // y'")).toBe("a \n d 'x // y'");
});

function moduleOf(file: string): string | null {
  const parts = file.split(sep);
  for (const length of [3, 2]) {
    const module = parts.slice(0, length).join('/');
    if (module in MODULES) return module;
  }
  return null;
}

function matches(specifier: string, allowed: string): boolean {
  if (allowed === 'node:') return specifier.startsWith('node:');
  if (allowed.endsWith('.ts')) return specifier === allowed;
  return specifier === allowed || specifier.startsWith(`${allowed}/`);
}

/** Tests of a pure module may use other pure modules on the same side: the node, or the control plane. */
function isPureModuleOfSameSide(specifier: string, module: string): boolean {
  const other = moduleOf(`src/${specifier.slice(1)}`);
  if (other === null || !MODULES[other].pure) return false;
  return other.startsWith('src/node/') === module.startsWith('src/node/');
}

function isTest(file: string): boolean {
  return file.endsWith('.test.ts') || file.includes('/testing/');
}

function sources(): string[] {
  const files: string[] = [];
  const visit = (folder: string): void => {
    for (const name of readdirSync(folder)) {
      const path = join(folder, name);
      if (statSync(path).isDirectory()) visit(path);
      else if (/\.tsx?$/.test(name)) files.push(relative(root, path));
    }
  };
  visit(join(root, 'src'));
  return files;
}

function imports(file: string): string[] {
  return specifiers(withoutComments(readFileSync(join(root, file), 'utf8')));
}

function specifiers(code: string): string[] {
  const pattern = /(?:\bfrom\s*|\bimport\s*\(?\s*)(['"])([#@.\w][^'"\n]*)\1/g;
  return [...code.matchAll(pattern)].map((match) => match[2]);
}

function withoutComments(code: string): string {
  return code.replace(
    /('(?:[^'\\\n]|\\.)*'|"(?:[^"\\\n]|\\.)*"|`(?:[^`\\]|\\.)*`)|\/\/[^\n]*|\/\*[\s\S]*?\*\//g,
    (_, string?: string) => string ?? '',
  );
}
