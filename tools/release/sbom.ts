/**
 * Builds the software bill of materials, in CycloneDX format. It lists the npm packages that Holdfast needs at run time
 * and the third-party code in its built programs. It does not list Node or the Debian packages of the image.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { INCLUDED_PACKAGE } from '../../rolldown.config.ts';
import { ROOT, run } from './run.ts';

const LUA = {
  type: 'library',
  name: 'lua',
  version: '5.1.5',
  description:
    'The Lua interpreter and libraries of Redis 7.0.15, with the patches in src/engine/lua/shim',
  licenses: [{ license: { id: 'MIT' } }],
};

/** Requires the built package. */
export function renderSbom(): string {
  const options = [
    '--sbom-format=cyclonedx',
    '--package-lock-only',
    '--omit=dev',
    '--omit=optional',
  ];
  const sbom = JSON.parse(run('npm', 'sbom', ...options)) as {
    metadata: { component: { name: string } };
    components: object[];
  };
  // npm uses the name of the project's folder.
  sbom.metadata.component.name = 'holdfast';
  const manifest = readFileSync(
    join(ROOT, 'node_modules', INCLUDED_PACKAGE, 'package.json'),
    'utf8',
  );
  const { version, license } = JSON.parse(manifest) as { version: string; license: string };
  sbom.components.push(LUA, npmComponent(INCLUDED_PACKAGE, version, license), ...pageComponents());
  return `${JSON.stringify(sbom, null, 2)}\n`;
}

/** Returns the packages in the console's page, from the headings of the license file that Vite writes. */
function pageComponents(): object[] {
  const text = readFileSync(join(ROOT, 'dist/console/static/LICENSES.txt'), 'utf8');
  return [...text.matchAll(/^## (\S+) - (\S+) \((.+)\)$/gm)].map(([, name, version, license]) =>
    npmComponent(name, version, license),
  );
}

function npmComponent(name: string, version: string, license: string): object {
  const purl = `pkg:npm/${name.replace('@', '%40')}@${version}`;
  return { type: 'library', name, version, purl, licenses: [{ license: { id: license } }] };
}
