/**
 * Fetches the C sources of the Lua interpreter and libraries in Redis 7.0.15. Each file is verified by its own SHA-256,
 * so the origin and the other contents of the archive do not matter.
 */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { gunzipSync } from 'node:zlib';
import { download, proxyVariables, SILENCE_SECONDS } from './download.ts';

const RELEASE = '7.0.15';
const UPSTREAM = `https://download.redis.io/releases/redis-${RELEASE}.tar.gz`;
const APT_LISTS = '/etc/apt';
const APT_TIMEOUT_MS = 60_000;
const BLOCK_BYTES = 512;

/** SHA-256 checksums by file name. */
export type Sums = ReadonlyMap<string, string>;

export function sha256(bytes: Uint8Array | string): string {
  return createHash('sha256').update(bytes).digest('hex');
}

/** Returns the text of the files in `wanted`. Downloads are stored in `folder`. */
export async function findSources(wanted: Sums, folder: string): Promise<Map<string, string>> {
  const given = process.env['HOLDFAST_REDIS_SOURCE'];
  const origins: readonly (readonly [string, () => Promise<Uint8Array>])[] =
    given === undefined
      ? [
          ['apt', () => fromApt(folder)],
          [UPSTREAM, () => download(UPSTREAM)],
        ]
      : [[given, () => (/^https?:/.test(given) ? download(given) : readArchive(given))]];
  const failures: string[] = [];
  for (const [origin, fetchArchive] of origins) {
    try {
      return pick(wanted, unpack(await fetchArchive()));
    } catch (error) {
      failures.push(`${origin}: ${error instanceof Error ? error.message.trim() : String(error)}`);
    }
  }
  throw new Error(
    `Could not fetch Redis ${RELEASE}, which contains the Lua sources. ${failures.join('\n')}\n` +
      'Set HOLDFAST_REDIS_SOURCE to the path or URL of its .tar.gz.',
  );
}

function pick(wanted: Sums, found: ReadonlyMap<string, Uint8Array>): Map<string, string> {
  const picked = new Map<string, string>();
  for (const [name, sum] of wanted) {
    const bytes = found.get(name);
    if (bytes === undefined) throw new Error(`deps/lua/src/${name} is missing`);
    if (sha256(bytes) !== sum) throw new Error(`deps/lua/src/${name} has the wrong checksum`);
    picked.set(name, Buffer.from(bytes).toString('latin1'));
  }
  return picked;
}

/** The files of deps/lua/src in a .tar.gz. */
function unpack(archive: Uint8Array): Map<string, Uint8Array> {
  const tar = gunzipSync(archive);
  const files = new Map<string, Uint8Array>();
  for (let at = 0; at + BLOCK_BYTES <= tar.length && tar[at] !== 0;) {
    const path = tar.toString('latin1', at, at + 100).replace(/\0.*$/s, '');
    const length = Number.parseInt(tar.toString('latin1', at + 124, at + 136), 8);
    at += BLOCK_BYTES;
    const name = /(?:^|\/)deps\/lua\/src\/([^/]+)$/.exec(path)?.[1];
    if (name !== undefined) files.set(name, tar.subarray(at, at + length));
    at += Math.ceil(length / BLOCK_BYTES) * BLOCK_BYTES;
  }
  return files;
}

async function readArchive(path: string): Promise<Uint8Array> {
  return readFileSync(path);
}

/**
 * Downloads the upstream archive of Debian's source package `redis`. All security releases share this archive, because
 * their patches are in a separate file. Uses the machine's apt sources with private lists and settings, so the system
 * is not modified.
 */
async function fromApt(folder: string): Promise<Uint8Array> {
  if (!existsSync(APT_LISTS)) throw new Error('not available on this system');
  const parts = join(folder, 'sources');
  const lists = join(folder, 'lists');
  mkdirSync(parts);
  mkdirSync(join(lists, 'partial'), { recursive: true });
  for (const name of aptLists()) {
    const text = readFileSync(join(APT_LISTS, name), 'utf8');
    const sources = text.replace(/^Types:.*$/gm, 'Types: deb-src').replace(/^deb\s/gm, 'deb-src ');
    writeFileSync(join(parts, name.replace('sources.list.d/', '')), sources);
  }
  const options = [
    `Dir::Etc::sourcelist=/dev/null`,
    `Dir::Etc::sourceparts=${parts}`,
    `Dir::State::Lists=${lists}`,
    `Dir::Cache=${folder}`,
    'APT::Sandbox::User=',
    'Acquire::Retries=0',
    `Acquire::http::Timeout=${SILENCE_SECONDS}`,
    `Acquire::https::Timeout=${SILENCE_SECONDS}`,
  ].flatMap((option) => ['-o', option]);
  const env = { ...process.env, ...proxyVariables() };
  const run = (program: string, ...args: string[]): Promise<{ stdout: string }> =>
    promisify(execFile)(program, [...options, ...args], {
      cwd: folder,
      env,
      timeout: APT_TIMEOUT_MS,
    });
  // The update fails if any repository does, even one that is not needed.
  await run('apt-get', '-qq', 'update').catch(() => undefined);
  const { stdout } = await run('apt-cache', 'showsrc', 'redis');
  const versions = [...stdout.matchAll(/^Version: (.+)$/gm)].map(([, version]) => version);
  const version = versions.find((each) => each.includes(`:${RELEASE}-`));
  if (version === undefined) {
    throw new Error(`redis ${RELEASE} is not available (found: ${versions.join(', ') || 'none'})`);
  }
  await run('apt-get', '-qq', '--download-only', 'source', `redis=${version}`);
  const archive = readdirSync(folder).find((name) => name.endsWith('.orig.tar.gz'));
  if (archive === undefined) throw new Error('the source package has no .orig.tar.gz');
  return readFileSync(join(folder, archive));
}

function aptLists(): string[] {
  const more = join(APT_LISTS, 'sources.list.d');
  const names = existsSync(more) ? readdirSync(more).map((name) => `sources.list.d/${name}`) : [];
  const all = ['sources.list', ...names].filter((name) => existsSync(join(APT_LISTS, name)));
  return all.filter((name) => /\.(?:list|sources)$/.test(name));
}
