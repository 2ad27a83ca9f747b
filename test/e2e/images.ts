/**
 * Names the two images of an e2e run: Holdfast and the test clients. Each tag is a digest of the image's sources, so a
 * run rebuilds only changed images and every test file computes the same names.
 */
import { createHash } from 'node:crypto';
import { cpSync, mkdtempSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, relative } from 'node:path';

const ROOT = join(import.meta.dirname, '..', '..');
const CLIENTS_FOLDER = join(import.meta.dirname, 'clients');
/** Programs that the tests of test/wire run as well. */
const PROGRAM_FOLDERS = ['python', 'javascript'].map((name) => join(ROOT, 'test', 'wire', name));
export const PROJECT_FOLDER = ROOT;

/** Returns the Holdfast image name. If `E2E_IMAGE` names an existing image, no image is built. */
export function holdfastImage(): string {
  const given = process.env['E2E_IMAGE'] ?? '';
  if (given !== '') return given;
  const files = [
    'Dockerfile',
    'package.json',
    'package-lock.json',
    'rolldown.config.ts',
    'src',
    'tools',
  ];
  return `holdfast:e2e-${digest(files.map((name) => join(ROOT, name)))}`;
}

/** Returns the fully qualified name of the same image, which Kubernetes treats as an image change. */
export function imageByAnotherName(): string {
  const image = holdfastImage();
  return image.includes('/') ? image : `docker.io/library/${image}`;
}

export function clientsImage(): string {
  const given = process.env['E2E_CLIENTS_IMAGE'] ?? '';
  return given === ''
    ? `holdfast-clients:e2e-${digest([CLIENTS_FOLDER, ...PROGRAM_FOLDERS])}`
    : given;
}

/** Creates the build context of the clients image and returns its path. */
export function makeClientsFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-clients-'));
  cpSync(CLIENTS_FOLDER, folder, { recursive: true });
  for (const programs of PROGRAM_FOLDERS) {
    cpSync(programs, join(folder, basename(programs)), { recursive: true });
  }
  return folder;
}

function digest(paths: readonly string[]): string {
  const hash = createHash('sha256');
  const visit = (path: string): void => {
    if (statSync(path).isDirectory()) {
      for (const name of readdirSync(path).toSorted()) visit(join(path, name));
    } else if (!path.endsWith('.test.ts')) {
      hash.update(relative(ROOT, path)).update('\0').update(readFileSync(path)).update('\0');
    }
  };
  for (const path of paths) visit(path);
  return hash.digest('hex').slice(0, 12);
}
