/** Copies a cluster's spec for a restored cluster, without the fields that must not be shared between the two. */
import { fieldAt, isRecord } from '#kube/object.ts';

const NOT_INHERITED = [
  // The source's initial data. With adopted volumes, the backup would not be read at all.
  'snapshotName',
  'restoreFrom',
  'storage.adoptClusterId',
  'follow',
  // The new cluster would never start.
  'paused',
  'suspend',
  // Names and addresses that belong to the source.
  'description',
  'finalSnapshotName',
  'tls.secretName',
  'tls.extraNames',
  'service.labels',
  'service.annotations',
  'external',
];

export interface Inheritance {
  readonly spec: Readonly<Record<string, unknown>>;
  /** The fields that were set in the source but not copied. */
  readonly leftOut: readonly string[];
}

/** @param replaced further fields to omit */
export function inheritance(from: unknown, replaced: readonly string[] = []): Inheritance {
  const spec = isRecord(from) ? structuredClone(from) : {};
  const leftOut: string[] = [];
  for (const field of [...NOT_INHERITED, ...replaced]) {
    const path = field.split('.');
    const name = path.pop() ?? '';
    const holder = fieldAt(spec, ...path);
    if (!isRecord(holder)) continue;
    if (isSet(holder[name])) leftOut.push(field);
    delete holder[name];
  }
  return { spec, leftOut };
}

function isSet(value: unknown): boolean {
  return value instanceof Object ? Object.keys(value).length > 0 : Boolean(value);
}
