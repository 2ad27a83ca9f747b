/** Compares Holdfast versions. A prerelease such as `1.0.0-rc.1` is older than `1.0.0`. */

/** The oldest version of a member that the other programs work with. */
export const BASELINE_VERSION = '0.3.0';

/** Returns a negative number if `one` is older than `other`, 0 if they are equal, and a positive number otherwise. */
export function compareVersions(one: string, other: string): number {
  const [[release, early], [otherRelease, otherEarly]] = [one, other].map(parts);
  const numbers = release.split('.').map(Number);
  const otherNumbers = otherRelease.split('.').map(Number);
  for (const [at, number] of numbers.entries()) {
    const difference = number - (otherNumbers[at] ?? 0);
    if (difference !== 0) return difference;
  }
  if (early === '' || otherEarly === '') return Number(early === '') - Number(otherEarly === '');
  return early.localeCompare(otherEarly, 'en', { numeric: true });
}

function parts(version: string): readonly [string, string] {
  const [release = ''] = /^[\d.]+/.exec(version) ?? [];
  const rest = version.slice(release.length).split('+')[0];
  return [release, rest];
}
