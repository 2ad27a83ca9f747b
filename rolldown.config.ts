/**
 * Configures `npm run build`, which bundles the programs into dist/ as JavaScript for the npm package and the image.
 * Node does not strip types below `node_modules`, and it loads a few large files in less than half the time of several
 * hundred small ones.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { BuildOptions, Plugin } from 'rolldown';
import { withConstantFunctions } from './tools/build/constant-functions.ts';
import { pathPattern, requireModules } from './tools/build/hot-modules.ts';
import { withPlainFields } from './tools/build/plain-fields.ts';

/**
 * The member program shares no chunk with the others, because V8 looks up an imported binding at each use instead of
 * treating it as a constant.
 */
const MEMBER = 'node/main';

/** The modules that every command passes through. The build rewrites their classes to use plain fields. */
const HOT_MODULES = [
  'base',
  'engine/commands',
  'engine/geo',
  'engine/lua',
  'engine/search',
  'engine/vectors',
  'node/raft',
  'node/session',
  'node/shard',
  'protocol/log',
  'protocol/resp',
  'storage/data',
  'storage/feed',
  'storage/json',
  'storage/keyspace',
  'storage/snapshot',
];

/** Entry points that keep their path in dist/, because they or files next to them are located by path. */
const PROGRAMS = [
  'backup/archiver/main',
  'backup/main',
  'cli/main',
  'gateway/main',
  'node/admin/probe-worker',
  'node/net/io-threads/io-worker',
  'node/net/heartbeat/heartbeat-worker',
  'node/server/vector-threads/link-worker',
  'operator/main',
  'replicator/main',
  'local/exit-with-parent',
];

/** Only tests may build without the WebAssembly programs. A package or an image must contain them. */
type WasmNeed = 'required' | 'optional';

/** Files that are copied unchanged. */
const ASSETS = ['engine/lua/lua.wasm', 'engine/lua/LICENSES.txt', 'engine/vectors/vectors.wasm'];
/** Copied if this system could build it. The Dockerfile and the release check that it exists. */
const NATIVE_MODULE = 'node/io/native/io.node';

/**
 * The build includes this package. As a dependency, it would install client-node 0.20 and its vulnerable
 * dependencies, because npm applies `overrides` only to the root project. Its own imports stay external, so `async`
 * and `gaxios` are dependencies of Holdfast.
 */
export const INCLUDED_PACKAGE = '@dot-i/k8s-operator';

/**
 * The build copies the parts of these packages that a member uses into its program. Loading them as modules costs every
 * member several MiB of memory.
 */
const MEMBER_PACKAGES = ['valibot', '@orama/stemmers'];

/** The licenses of the packages whose code is in dist/, by their path there. */
const LICENSES = {
  'operator/k8s-operator.LICENSE': `${INCLUDED_PACKAGE}/LICENSE`,
  'node/valibot.LICENSE': 'valibot/LICENSE.md',
  'node/stemmers.LICENSE': '@orama/stemmers/LICENSE.md',
};

/** The package.json of dist/, which resolves `#node/main.ts` to the same program as in the sources. */
const PACKAGE = {
  type: 'module',
  imports: {
    '#backup/*.ts': './backup/*.js',
    '#console/static/*': './console/static/*',
    '#engine/*.wasm': './engine/*.wasm',
    '#local/*.ts': './local/*.js',
    '#node/*.node': './node/*.node',
    '#node/*.ts': './node/*.js',
    '#operator/*.ts': './operator/*.js',
    '#replicator/*.ts': './replicator/*.js',
  },
};

/**
 * Returns an escape that is valid in a string, a template or a regular expression. Non-ASCII characters appear nowhere
 * else in the programs.
 */
function escape(unit: string): string {
  return `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

/**
 * Escapes non-ASCII characters. V8 keeps a program's source in memory, and uses two bytes for every character if any
 * character needs two.
 */
const narrowText: Plugin = {
  name: 'one byte for each character',
  generateBundle(_, bundle) {
    for (const file of Object.values(bundle)) {
      if (file.type === 'chunk') file.code = file.code.replace(/[^\0-\x7f]/g, escape);
    }
  },
};

const plainFields: Plugin = {
  name: 'plain fields',
  transform: {
    filter: { id: pathPattern(HOT_MODULES), code: /\bclass\b/ },
    handler: (code, id) => withPlainFields(id, code),
  },
};

const constantFunctions: Plugin = {
  name: 'constant functions',
  renderChunk: (code, { fileName }) => withConstantFunctions(fileName, code),
};

const assets = (wasm: WasmNeed): Plugin => ({
  name: 'assets',
  generateBundle() {
    for (const fileName of [...ASSETS, NATIVE_MODULE]) {
      const path = join(import.meta.dirname, 'src', fileName);
      const isOptional = wasm === 'optional' || fileName === NATIVE_MODULE;
      if (isOptional && !existsSync(path)) continue;
      this.emitFile({ type: 'asset', fileName, source: readFileSync(path) });
    }
    for (const [fileName, path] of Object.entries(LICENSES)) {
      const license = readFileSync(join(import.meta.dirname, 'node_modules', path));
      this.emitFile({ type: 'asset', fileName, source: license });
    }
    const source = `${JSON.stringify(PACKAGE, null, 2)}\n`;
    this.emitFile({ type: 'asset', fileName: 'package.json', source });
  },
});

/** Returns the builds that write all programs into `dir`. They must run in this order. */
export function buildsInto(dir: string, wasm: WasmNeed = 'required'): BuildOptions[] {
  const of = (names: readonly string[], included: readonly string[]): BuildOptions => ({
    input: Object.fromEntries(names.map((name) => [name, `src/${name}.ts`])),
    cwd: import.meta.dirname,
    platform: 'node',
    checks: { bundlerTimings: false },
    external: (id) =>
      /^[^.#/]/.test(id) && !included.some((name) => `${id}/`.startsWith(`${name}/`)),
  });
  return [
    {
      ...of(PROGRAMS, [INCLUDED_PACKAGE]),
      output: { dir, cleanDir: true, chunkFileNames: 'shared/[name].js', comments: false },
      plugins: [plainFields, narrowText, assets(wasm)],
    },
    {
      ...of([MEMBER], MEMBER_PACKAGES),
      output: { dir, comments: false },
      plugins: [requireModules(HOT_MODULES), plainFields, constantFunctions, narrowText],
    },
  ];
}

export default buildsInto('dist');
