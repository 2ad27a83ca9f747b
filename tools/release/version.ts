/** Reads the version of a release, which the package, its lock file and the chart must all declare. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';

const DECLARATIONS = [
  ['package.json', 'version'],
  ['package-lock.json', 'version'],
  ['charts/holdfast/Chart.yaml', 'version'],
  ['charts/holdfast/Chart.yaml', 'appVersion'],
] as const;

/** Returns the version of the project in `root`. Throws if the declarations differ. */
export function readVersion(root: string): string {
  const found = DECLARATIONS.map(([file, field]) => {
    const text = readFileSync(join(root, file), 'utf8');
    const fields = (file.endsWith('.json') ? JSON.parse(text) : parse(text)) as Record<
      string,
      unknown
    >;
    return { where: `${field} in ${file}`, version: String(fields[field]) };
  });
  const [first] = found;
  const other = found.find(({ version }) => version !== first.version);
  if (other === undefined) return first.version;
  throw new Error(
    `${other.where} is ${other.version}, but ${first.where} is ${first.version}; make them equal`,
  );
}
