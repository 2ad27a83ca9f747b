/** Refuses a conversion that would omit data, unless its task names each kind of that data. */
import type { Omission } from '#backup/convert/rdb/content.ts';
import { BackupJobError } from './errors.ts';

/** @param field the field of the Kubernetes resource that has the effect of `--omit`. */
export function refuseOmissions(
  conversion: 'restore' | 'export',
  field: string,
  omissions: readonly Omission[],
  allowed: readonly string[] = [],
): void {
  const refused = omissions.filter(({ kind }) => !allowed.includes(kind));
  if (refused.length === 0) return;
  const kinds = [...new Set([...allowed, ...refused.map(({ kind }) => kind)])];
  const descriptions = refused.slice(0, 5).map(({ description }) => description);
  if (refused.length > descriptions.length) descriptions.push('other data');
  throw new BackupJobError(
    'UnsupportedSource',
    `the ${conversion} would omit ${descriptions.join('; ')}. To accept that, ` +
      `add --omit ${kinds.join(',')}, or set ${field} to [${kinds.join(', ')}]`,
  );
}
