/** Keeps the quick tier and the scripts in bin/ working on macOS, which has BSD utilities, LibreSSL and no /proc. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { LOCAL_GROUPS } from '../tiers/groups.ts';

const ROOT = join(import.meta.dirname, '..', '..');
const QUICK_TESTS = LOCAL_GROUPS.filter(({ name }) => name.startsWith('quick:')).flatMap(
  ({ include, exclude }) => globSync(include, { cwd: ROOT, exclude }),
);

/** A call that starts a program by name, other than Git. Node is started as `process.execPath`. */
const OTHER_PROGRAM = /\b(?:spawn|spawnSync|execFile|execFileSync|execSync)\)?\(\s*['`](?!git')/;
const LINUX_PATH = /['`]\/(?:proc|sys|dev\/(?:shm|full))\b/;
/** Programs, options and syntax that POSIX and macOS lack. */
const NOT_PORTABLE =
  /\b(?:sed -[a-zA-Z]*[ir]|grep -[a-zA-Z]*P|stat -c|date -d|xargs -r|sort -V|-printf|sha\d+sum|md5sum|nproc|timeout \d|tac|openssl|flock|(?:cp|ln|mkdir|mktemp|mv|rm|tar|touch) (?:-\w+ )*--\w)|\[\[ |<<<|\/proc\//;

function matching(files: readonly string[], pattern: RegExp): string[] {
  return files.flatMap((file) => {
    const code = readFileSync(join(ROOT, file), 'utf8').replaceAll(/^\s*#.*/gm, '');
    const found = pattern.exec(code);
    return found === null ? [] : [`${file}: ${found[0]}`];
  });
}

test('quick tests start only Node and Git, and read no path that only Linux has', () => {
  expect(QUICK_TESTS).toContain('src/control/pki/certificate.test.ts');
  expect(matching(QUICK_TESTS, OTHER_PROGRAM)).toEqual([]);
  expect(matching(QUICK_TESTS, LINUX_PATH)).toEqual([]);
});

test('the scripts that users run need no GNU utilities and no bash', () => {
  const scripts = ['bin/holdfast', 'bin/krew', 'bin/setup', 'package.json'];
  expect(matching(scripts, NOT_PORTABLE)).toEqual([]);
});
