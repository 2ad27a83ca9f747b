/**
 * `npm run release`: builds every file of a release into .cache/release. It publishes nothing.
 * docs/internals/releasing.md describes the files and the options.
 */
import { createHash } from 'node:crypto';
import {
  copyFileSync,
  createReadStream,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { parseArgs } from 'node:util';
import { parseDocument } from 'yaml';
import { packageChart, renderInstallFile } from './manifests.ts';
import { ROOT, run } from './run.ts';
import { renderSbom } from './sbom.ts';
import { readVersion } from './version.ts';

const FOLDER = join(ROOT, '.cache/release');
const USAGE =
  'usage: npm run release -- --repository IMAGE_REPOSITORY --url DOWNLOAD_URL [--tag vVERSION] [--platforms LIST]';

function buildImage(version: string, platforms: string): void {
  // A new name for each run, because buildah appends to a manifest list that already exists.
  const list = `holdfast-release:${process.pid}`;
  const label = `--label=org.opencontainers.image.version=${version}`;
  run('buildah', 'build', `--platform=${platforms}`, `--manifest=${list}`, label, '.');
  try {
    const archive = join(FOLDER, `holdfast-${version}-image.tar`);
    run('buildah', 'manifest', 'push', '--all', list, `oci-archive:${archive}`);
  } finally {
    run('buildah', 'manifest', 'rm', list);
  }
}

function buildKrewFiles(version: string, url: string): void {
  run('sh', 'bin/krew', join(FOLDER, `holdfast-${version}-npm.tgz`));
  const archive = `holdfast-${version}-krew.tar.gz`;
  copyFileSync(join(ROOT, '.cache/krew/holdfast.tar.gz'), join(FOLDER, archive));
  const manifest = parseDocument(readFileSync(join(ROOT, '.cache/krew/holdfast.yaml'), 'utf8'));
  manifest.setIn(['spec', 'platforms', 0, 'uri'], `${url.replace(/\/$/, '')}/${archive}`);
  writeFileSync(join(FOLDER, 'krew.yaml'), manifest.toString());
}

/** npm and Helm would give their archives the same name. */
function buildPackage(version: string): void {
  const folder = join(ROOT, '.cache');
  run('node', 'tools/build/native/main.ts', '--required');
  run('npm', 'pack', '--loglevel=error', `--pack-destination=${folder}`);
  copyFileSync(
    join(folder, `holdfast-${version}.tgz`),
    join(FOLDER, `holdfast-${version}-npm.tgz`),
  );
}

async function writeChecksums(): Promise<void> {
  let lines = '';
  for (const name of readdirSync(FOLDER).toSorted()) {
    const hash = createHash('sha256');
    await pipeline(createReadStream(join(FOLDER, name)), hash);
    lines += `${hash.digest('hex')}  ${name}\n`;
  }
  writeFileSync(join(FOLDER, 'SHA256SUMS'), lines);
}

async function main(): Promise<void> {
  const { repository, url, tag, platforms } = parseArgs({
    options: {
      repository: { type: 'string' },
      url: { type: 'string' },
      tag: { type: 'string' },
      platforms: { type: 'string', default: 'linux/amd64,linux/arm64' },
    },
  }).values;
  if (!repository || !url) throw new Error(USAGE);
  const version = readVersion(ROOT);
  if (tag !== undefined && tag !== `v${version}`) {
    throw new Error(`the tag is ${tag}, but the project's version is ${version}`);
  }
  rmSync(FOLDER, { recursive: true, force: true });
  mkdirSync(FOLDER, { recursive: true });
  packageChart(repository, FOLDER);
  writeFileSync(join(FOLDER, 'install.yaml'), renderInstallFile(repository, version));
  buildPackage(version);
  writeFileSync(join(FOLDER, 'sbom.cdx.json'), renderSbom());
  buildKrewFiles(version, url);
  buildImage(version, platforms);
  await writeChecksums();
  process.stdout.write(`Holdfast ${version} is in ${FOLDER}\n`);
}

try {
  await main();
} catch (error) {
  process.stderr.write(`release: ${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = 1;
}
