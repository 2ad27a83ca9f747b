/**
 * The table of rooms (docs/internals/code-map.md) as a test: who may import whom, and which rooms are pure.
 * A pure room takes no `node:*` module, no package, and no clock, timer, randomness, console or process.
 */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { expect, test } from 'vitest';

interface Room {
  readonly pure: boolean;
  /** Rooms, `node:*` modules and npm packages, by prefix. */
  readonly may: readonly string[];
}

const root = join(import.meta.dirname, '..', '..');
const PURE_OPERATOR = ['#base', '#operator/api', '#operator/topology', '#operator/resources'];
const PURE_NODE_FOR_OPERATOR = ['#node/config', '#node/acl', '#node/resp', '#node/cluster'];

const ROOMS: Record<string, Room> = {
  'src/base': { pure: true, may: [] },
  'src/node/resp': { pure: true, may: ['#base'] },
  'src/node/data': { pure: true, may: ['#base'] },
  'src/node/keyspace': { pure: true, may: ['#base', '#node/data'] },
  'src/node/rdb': { pure: true, may: ['#base', '#node/resp', '#node/data'] },
  'src/node/acl': { pure: true, may: ['#base'] },
  'src/node/config': { pure: true, may: ['#base'] },
  'src/node/lua': { pure: true, may: ['#base', '#node/resp'] },
  'src/node/pubsub': { pure: true, may: ['#base', '#node/resp'] },
  'src/node/commands': {
    pure: true,
    may: [
      '#base',
      '#node/resp',
      '#node/data',
      '#node/keyspace',
      '#node/acl',
      '#node/pubsub',
      '#node/rdb',
      '#node/lua',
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
    ],
  },
  'src/node/snapshot': { pure: true, may: ['#base', '#node/data', '#node/keyspace'] },
  'src/node/raft': { pure: true, may: ['#base'] },
  'src/node/cluster': { pure: true, may: ['#base'] },
  'src/node/moves': { pure: true, may: ['#base', '#node/cluster'] },
  'src/node/shard': {
    pure: true,
    may: [
      '#base',
      '#node/moves',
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
      '#node/session/client-memory.ts',
      '#node/shard/ports.ts',
    ],
  },
  'src/node/log': {
    pure: false,
    may: [
      '#base',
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
  'src/node/pulse': {
    pure: false,
    may: ['#base', '#node/shard/ports.ts', '#node/net', 'node:'],
  },
  'src/node/porters': {
    pure: false,
    may: ['#base', '#node/shard/ports.ts', '#node/net', 'node:'],
  },
  'src/node/admin': {
    pure: false,
    may: ['#base', '#node/config', '#node/shard', 'node:', 'prom-client', 'pino'],
  },
  'src/node/main.ts': { pure: false, may: ['#base', '#node', 'node:', 'pino'] },
  'src/node/node.ts': { pure: false, may: ['#base', '#node', 'node:', 'pino'] },
  'src/node/lua-program.ts': {
    pure: false,
    may: ['#node/session/host.ts', '#node/garbage-watch.ts', 'node:', 'pino'],
  },
  'src/node/garbage-watch.ts': { pure: false, may: ['node:'] },
  'src/node/garbage-watch.test.ts': { pure: false, may: ['#node/garbage-watch.ts'] },
  'src/node/loop.ts': { pure: false, may: ['#base', '#node/shard'] },
  'src/node/neighbours.ts': { pure: false, may: ['#base', '#node', 'node:', 'pino'] },
  'src/node/seed.ts': { pure: false, may: ['#base', '#node', 'node:'] },
  'src/node/sentinel-port.ts': { pure: false, may: ['#base', '#node', 'node:', 'pino'] },
  'src/node/storage.ts': { pure: false, may: ['#base', '#node', 'node:', 'pino'] },
  'src/operator/api': { pure: true, may: ['#base'] },
  'src/operator/topology': {
    pure: true,
    may: ['#base', '#operator/api', '#operator/nodeclient/wire.ts', '#node/cluster'],
  },
  'src/operator/resources': {
    pure: true,
    may: [
      '#base',
      '#operator/api',
      '#operator/topology',
      '#node/config',
      '#node/acl',
      '#backup/catalogue',
    ],
  },
  'src/operator/controllers': {
    pure: false,
    may: [
      '#base',
      '#operator',
      ...PURE_NODE_FOR_OPERATOR,
      '#backup/catalogue',
      'node:',
      'pino',
      'prom-client',
    ],
  },
  'src/operator/kube': {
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
  'src/operator/nodeclient': { pure: false, may: ['#base', 'node:'] },
  'src/operator/pki': { pure: false, may: ['#base', 'node:', '@peculiar/x509'] },
  'src/operator/local': {
    pure: false,
    may: [
      ...PURE_OPERATOR,
      ...PURE_NODE_FOR_OPERATOR,
      '#operator/nodeclient',
      '#operator/pki',
      '#backup/catalogue',
      'node:',
      'yaml',
    ],
  },
  'src/backup/catalogue': { pure: true, may: ['#base'] },
  'src/backup/convert': {
    pure: true,
    may: [
      '#base',
      '#node/keyspace',
      '#node/snapshot',
      '#node/rdb',
      '#node/data',
      '#node/commands/scripting/library-text.ts',
    ],
  },
  'src/backup/store': { pure: false, may: ['#base', '#backup/catalogue', 'node:', '@aws-sdk'] },
  'src/backup/courier': {
    pure: false,
    may: [
      '#base',
      '#backup',
      '#node/snapshot',
      '#node/keyspace',
      '#node/cluster/descriptor.ts',
      '#node/config/budget.ts',
      '#operator/nodeclient',
      'node:',
    ],
  },
  'src/backup/main.ts': { pure: false, may: ['#base', '#backup', 'node:'] },
  'src/cli': {
    pure: false,
    may: [
      '#base',
      '#backup',
      '#node/acl',
      '#operator/api',
      '#operator/kube',
      '#operator/local',
      '#operator/resources/names.ts',
      'node:',
      'ioredis',
      'yaml',
    ],
  },
  'src/cli/words': {
    pure: true,
    may: ['#base', '#operator/api', '#operator/kube/object.ts', '#operator/resources/names.ts'],
  },
  'src/build': { pure: false, may: ['rolldown'] },
  'src/alerts': { pure: true, may: [] },
  'src/dashboards': { pure: true, may: ['#base'] },
  'src/operator/main.ts': {
    pure: false,
    may: ['#base', '#operator', 'node:', 'pino', 'prom-client'],
  },
};

const pureRooms = new Set(Object.keys(ROOMS).filter((room) => ROOMS[room].pure));

/** Files that write a pure room's generated output: shells that stand in the room they belong to. */
const GENERATORS = new Set([
  'src/alerts/generate.ts',
  'src/operator/api/generate.ts',
  'src/node/config/generate.ts',
  'src/node/lua/build.ts',
  'src/node/lua/sources.ts',
  'src/dashboards/generate.ts',
]);

const IMPURE =
  /\b(?:Date\.now|new Date\(\)|performance\.|Math\.random|console\.|process\.|setTimeout|setInterval|setImmediate|queueMicrotask|Buffer\b|crypto\.)/;

test('every file belongs to a room and imports only what its room may', () => {
  const broken: string[] = [];
  for (const file of sources()) {
    const room = roomOf(file);
    if (room === null) {
      broken.push(`${file} is in no room`);
      continue;
    }
    const { may } = ROOMS[room];
    for (const specifier of imports(file)) {
      if (specifier.startsWith('./') && !specifier.includes('..')) continue;
      if (isTest(file) && (specifier === 'vitest' || specifier === 'fast-check')) continue;
      if (isTest(file) && !ROOMS[room].pure) continue;
      if (isTest(file) && specifier.startsWith('node:')) continue;
      if (isTest(file) && isPureRoomOfSameHalf(specifier, room)) continue;
      if (GENERATORS.has(file) && (specifier.startsWith('node:') || specifier === 'yaml')) continue;
      if (specifier.startsWith(`#${room.slice('src/'.length)}/`)) continue;
      if (may.some((allowed) => matches(specifier, allowed))) continue;
      broken.push(`${file} may not import ${specifier}`);
    }
  }
  expect(broken).toEqual([]);
});

test('pure rooms take no clock, timer, randomness, console, process or Buffer', () => {
  const broken: string[] = [];
  for (const file of sources()) {
    const room = roomOf(file);
    if (room === null || !ROOMS[room].pure || isTest(file) || GENERATORS.has(file)) continue;
    const code = withoutComments(readFileSync(join(root, file), 'utf8'));
    const found = IMPURE.exec(code);
    if (found) broken.push(`${file}: ${found[0]}`);
  }
  expect(broken).toEqual([]);
});

test('no drawers: no file is named utils, helpers, common or types', () => {
  const drawers = sources().filter((file) => /\/(?:utils?|helpers?|common|types)\.ts$/.test(file));
  expect(drawers).toEqual([]);
});

test('the room finder sees an import in every form', () => {
  expect(
    specifiers(`import a from 'x';\nexport { b } from "#y/z.ts";\nawait import('node:fs')`),
  ).toEqual(['x', '#y/z.ts', 'node:fs']);
  expect(withoutComments("a // b\n/* c */ d 'x // y'")).toBe("a \n d 'x // y'");
});

function roomOf(file: string): string | null {
  const parts = file.split(sep);
  for (const length of [3, 2]) {
    const room = parts.slice(0, length).join('/');
    if (room in ROOMS) return room;
  }
  return null;
}

function matches(specifier: string, allowed: string): boolean {
  if (allowed === 'node:') return specifier.startsWith('node:');
  if (allowed.endsWith('.ts')) return specifier === allowed;
  return specifier === allowed || specifier.startsWith(`${allowed}/`);
}

/** Tests of a pure room may build what they need of its half's other pure rooms. */
function isPureRoomOfSameHalf(specifier: string, room: string): boolean {
  const other = /^#((?:node|operator)\/\w+)\//.exec(specifier)?.[1] ?? '';
  const half = room.split('/').slice(0, 2).join('/');
  return `src/${other}`.startsWith(`${half}/`) && pureRooms.has(`src/${other}`);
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
      else if (name.endsWith('.ts')) files.push(relative(root, path));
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
