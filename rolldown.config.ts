/**
 * `npm run build`: writes the programs to dist/ as JavaScript, which is what the package and the image run. Node strips
 * no types below `node_modules`, and loads a few large files in less than half the time of some hundred small ones.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { BuildOptions, Plugin } from 'rolldown';
import { withConstantFunctions } from './tools/build/constant-functions.ts';
import { pathPattern, requireModules } from './tools/build/hot-modules.ts';
import { withPlainFields } from './tools/build/plain-fields.ts';

/** Shares no file with others: what comes from another module is looked up at each use, and is no constant to V8. */
const MEMBER = 'node/main';

/** The modules that every command passes through. Their classes get plain fields. */
const HOT_MODULES = [
  'base',
  'node/commands',
  'node/data',
  'node/keyspace',
  'node/lua',
  'node/raft',
  'node/resp',
  'node/session',
  'node/shard',
  'node/snapshot',
];

/** Files that keep their place, because something finds them or their neighbours by it. */
const PROGRAMS = [
  'backup/main',
  'cli/main',
  'node/admin/probe-worker',
  'node/io-threads/io-worker',
  'node/heartbeat/heartbeat-worker',
  'operator/main',
  'local/exit-with-parent',
];

/** Must run before a package is loaded: a file of its own does, while what stands in the same file runs after it. */
const BEFORE_PACKAGES = ['operator/pki/reflection'];

/** Files that are taken over as they are. */
const ASSETS = ['node/lua/lua.wasm', 'node/lua/LICENSES.txt'];

/** Lets `#node/main.ts` name the same program as in the sources. */
const PACKAGE = {
  type: 'module',
  imports: {
    '#backup/*.ts': './backup/*.js',
    '#local/*.ts': './local/*.js',
    '#node/*.ts': './node/*.js',
    '#node/*.wasm': './node/*.wasm',
    '#operator/*.ts': './operator/*.js',
  },
};

/** As it may stand in a string, a template or a regular expression; programs have such characters nowhere else. */
function escape(unit: string): string {
  return `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

/** V8 keeps the text of a program for good, with two bytes for each character if one of them needs them. */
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

const assets: Plugin = {
  name: 'assets',
  generateBundle() {
    for (const fileName of ASSETS) {
      const source = readFileSync(join(import.meta.dirname, 'src', fileName));
      this.emitFile({ type: 'asset', fileName, source });
    }
    const source = `${JSON.stringify(PACKAGE, null, 2)}\n`;
    this.emitFile({ type: 'asset', fileName: 'package.json', source });
  },
};

/** The builds that write all programs into the folder `dir`, to be run in this order. */
export function buildsInto(dir: string): BuildOptions[] {
  const of = (names: readonly string[]): BuildOptions => ({
    input: Object.fromEntries(names.map((name) => [name, `src/${name}.ts`])),
    cwd: import.meta.dirname,
    platform: 'node',
    checks: { bundlerTimings: false },
    external: /^[^.#/]/,
  });
  return [
    {
      ...of([...PROGRAMS, ...BEFORE_PACKAGES]),
      output: { dir, cleanDir: true, chunkFileNames: 'shared/[name].js', comments: false },
      plugins: [plainFields, narrowText, assets],
    },
    {
      ...of([MEMBER]),
      output: { dir, comments: false },
      plugins: [requireModules(HOT_MODULES), plainFields, constantFunctions, narrowText],
    },
  ];
}

export default buildsInto('dist');
